// The edits of alertmanager.yml that add and remove a channel.
import { heartbeatReceivers } from '../../alerting/alertmanager/routing/heartbeat.ts'
import { Route, type RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { printFlow, printJson } from '../../core/yaml/flow.ts'
import { printYaml, type YamlEdit, type YamlPath } from '../../core/yaml/text-edit.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { hasOwnTemplates } from '../git/moved-templates.ts'
import { receiverName, settingLines, settingsOf } from '../init/alertmanager-file.ts'
import type { Destination } from '../init/destinations.ts'
import { channelsOf, describe, isSameEntry, type Channel, type Place } from './channels.ts'
import { followersOf, loginOf, mailAccount } from './logins.ts'
import { descendantsOf, routesByMachine, routesForMatcher, withoutCopies } from './routes.ts'
import { routeForTeam, routesOfTeams, withoutTeamRoute } from './team-routes.ts'
import { indexOfReceiver, pairsAt, pathOf, type Version } from './version.ts'

/** Which alerts a new channel gets: those of the default or another receiver, a team, a machine or a site. */
export type Audience =
  | Readonly<{ kind: 'default' }>
  | Readonly<{ kind: 'receiver'; receiver: string }>
  | Readonly<{ kind: 'team'; team: string }>
  | Readonly<{ kind: 'subject'; receiver: string; matcher: string }>

export type Addition = Readonly<{
  edits: readonly YamlEdit[]
  /** Where the entry is after the edits. */
  place: Place
  /** False if the receiver has this channel already. The edits then only complete it. */
  isNew: boolean
  /** The channels of other entries that get the new password or token too. */
  followers: readonly Channel[]
}>

export const receiverOfSubject = (subject: string): string => `for-${subject}`
const pagerDutyReceiver = 'pagerduty'

/** The settings of an entry for mail that belong to the server, and not to the recipient or the message. */
const isMailServerKey = (key: string): boolean =>
  /^(from|hello|smarthost|auth_\w+|require_tls|tls_config|force_implicit_tls)$/.test(key)

export function addition(version: Version, destination: Destination, audience: Audience): Addition {
  const { integration } = destination
  const { receiver, routeEdits } = receiverFor(version, integration, audience)
  const entries = channelsOf(version.config).filter(
    (one) => one.receiver === receiver && one.integration === integration,
  )

  const identities = describe(destination).map(({ identity }) => identity)
  const existing = entries.filter(({ identity }) => identities.includes(identity))
  if (existing[0] !== undefined) {
    if (existing.length < identities.length)
      throw new PromhiveError('BAD_REQUEST', `${existing[0].name} is notified already. Give only the new addresses`)
    const shared = sharedLoginEdits(version, existing[0], destination)
    return {
      edits: [...routeEdits, ...completion(version, existing[0], destination), ...shared.edits],
      place: existing[0],
      isNew: false,
      followers: shared.channels,
    }
  }

  const receiverIndex = indexOfReceiver(version, receiver)
  const newReceiver: YamlEdit[] =
    receiverIndex < version.config.receivers.length
      ? []
      : [{ kind: 'insert', path: ['receivers'], yaml: printYaml({ name: receiver }) }]
  const yaml = entryText(version, destination, receiver)
  const entry: YamlEdit = { kind: 'insert', path: ['receivers', receiverIndex, `${integration}_configs`], yaml }
  const index = (entries.at(-1)?.index ?? -1) + 1
  const place = { receiver, integration, index }
  return { edits: [...routeEdits, ...newReceiver, entry], place, isNew: true, followers: [] }
}

/** Gives a new password or token to the entries that share the old one, unless it is for another account. */
function sharedLoginEdits(
  version: Version,
  updated: Channel,
  destination: Destination,
): Readonly<{ channels: readonly Channel[]; edits: readonly YamlEdit[] }> {
  const { smarthost, auth_username: user, http_config: http = {} } = destination.options
  const { authorization } = http as Readonly<{ authorization?: object }>
  const isOfPassword = ({ path }: YamlEdit): boolean => String(path.at(-1)).startsWith('auth_password')
  const editsOf = (channel: Channel): YamlEdit[] => {
    if (authorization !== undefined) return httpEdits(version, pathOf(version, channel), { authorization })
    const keepsAccount = loginOf(version.config, channel)!.account === mailAccount(smarthost, user)
    return keepsAccount ? completion(version, channel, destination).filter(isOfPassword) : []
  }

  const channels = followersOf(version, updated).filter((channel) => editsOf(channel).length > 0)
  const entries = new Map(channels.map((channel) => [pathOf(version, channel).join('/'), channel]))
  return { channels, edits: [...entries.values()].flatMap(editsOf) }
}

/** The receiver that gets the entry, and the routes to it that are missing. */
function receiverFor(
  version: Version,
  integration: string,
  audience: Audience,
): Readonly<{ receiver: string; routeEdits: readonly YamlEdit[] }> {
  const { route: top, receivers } = version.config
  const unlessRouted = (receiver: string, routeEdits: readonly YamlEdit[]) => {
    const isRouted = [top, ...descendantsOf(top)].some((route) => route.receiver === receiver)
    return { receiver, routeEdits: isRouted ? [] : routeEdits }
  }
  if (audience.kind === 'receiver') return { receiver: audience.receiver, routeEdits: [] }
  if (audience.kind === 'subject')
    return unlessRouted(audience.receiver, routesForMatcher(top, audience.receiver, audience.matcher))

  const needsGroupingByMachine = integration === 'pagerduty' && !isGroupedByMachine(top)
  if (audience.kind === 'team') return routeForTeam(version.config, audience.team, { needsGroupingByMachine })

  const receiver = top.receiver!
  if (dropsOnPurpose(version)) {
    const names = receivers.map(({ name }) => name).join(', ')
    const message = `the top route drops its alerts, because its receiver ${receiver} is empty. Give --receiver: one of ${names}`
    throw new PromhiveError('BAD_REQUEST', message)
  }

  // PagerDuty gets its own route, because its notification for each machine would flood the other channels
  if (!needsGroupingByMachine) return { receiver, routeEdits: [] }
  const isOwnReceiver = (name: string): boolean =>
    !receivers.some((other) => other.name === name) || withoutCopies(top, name, routesOfTeams(top)) !== null
  const name = isOwnReceiver(pagerDutyReceiver) ? pagerDutyReceiver : `${pagerDutyReceiver}-for-${receiver}`
  return unlessRouted(name, routesByMachine(top, name))
}

/** Whether the user has given the top route an empty receiver, and the channels to others. */
export function dropsOnPurpose({ config }: Version): boolean {
  const { receiver } = config.route
  const heartbeats = heartbeatReceivers(config.route)
  const channels = channelsOf(config).filter((one) => !heartbeats.has(one.receiver))
  return receiver !== receiverName && channels.length > 0 && !channels.some((one) => one.receiver === receiver)
}

/** The channels that get an alert for which there is no particular route. */
export function defaultChannelsOf({ config }: Version): Channel[] {
  const routes = new Route(config.route).match([])
  return channelsOf(config).filter((channel) => routes.some(({ receiver }) => receiver === channel.receiver))
}

const isGroupedByMachine = ({ groupBy }: RouteOptions): boolean =>
  groupBy === 'all' || groupBy?.includes('instance') === true

/** An address without a mail server gets that of its receiver, or of the first entry, or inherits that of `global`. */
function entryText(version: Version, destination: Destination, receiver: string): string {
  const { integration, options } = destination
  const settings = settingsOf(destination)
  if (integration !== 'email' || 'smarthost' in options) return settingLines(settings).join('\n')

  const addresses = channelsOf(version.config).filter(({ kind }) => kind === 'email')
  const model = addresses.find((one) => one.receiver === receiver) ?? addresses[0]
  if (model === undefined) return settingLines(settings).join('\n')

  // These are copied as written, so that a reference to a file or a variable stays one. But an entry before the model
  // gets its own secret, because it would become the owner of a shared one
  const precedesModel = indexOfReceiver(version, receiver) < indexOfReceiver(version, model.receiver)
  const serverLines = pairsAt(precedesModel ? version.textWithSecrets : version.text, pathOf(version, model))
    .filter(({ key }) => isMailServerKey(key.text) && !(key.text in options))
    .map(({ key, value }) => `${key.text}: ${printFlow(value)}`)
  const { send_resolved, to, ...others } = settings
  return [...settingLines({ send_resolved, to }), ...serverLines, ...settingLines(others)].join('\n')
}

export const hasMailServer = (version: Version): boolean =>
  channelsOf(version.config).some(({ kind }) => kind === 'email') ||
  pairsAt(version.text, ['global']).some(({ key }) => key.text === 'smtp_smarthost')

/** Gives an existing entry the mail server or the token that the user has named, and the texts that it lacks. */
function completion(version: Version, channel: Channel, destination: Destination): YamlEdit[] {
  const path = pathOf(version, channel)
  const written = new Map(pairsAt(version.textWithSecrets, path).map(({ key, value }) => [key.text, value]))
  const isLogin = (key: string): boolean => isMailServerKey(key) || key === 'http_config'
  const addsTexts = !hasOwnTemplates(version.config)

  const edits: YamlEdit[] = []
  for (const [key, value] of Object.entries(settingsOf(destination))) {
    const isGiven = key in destination.options
    if (isGiven ? !isLogin(key) : written.has(key) || !addsTexts) continue
    if (key === 'http_config') {
      appendAll(edits, httpEdits(version, path, value as object))
      continue
    }
    const lines = settingLines({ [key]: value })
    const old = written.get(key)
    const parsed = parseYaml(lines.join('\n'), '').root
    if (old !== undefined && printFlow(parsed) === `{${printJson(key)}: ${printFlow(old)}}`) continue
    const yaml = typeof value === 'object' ? settingLines(value!).join('\n') : lines.join('\n').slice(`${key}: `.length)
    edits.push({ kind: 'set', path: [...path, key], yaml })
  }

  // The login of the old mail server must not be sent to the new one, nor its certificate be trusted for that
  const { smarthost } = destination.options
  const oldServer = written.get('smarthost')
  const isOtherServer = oldServer !== undefined && printFlow(oldServer) !== printJson(smarthost ?? '')
  const outdatedKey = isOtherServer ? /^(auth_|require_tls|tls_config|force_implicit_tls)/ : /^(auth_|require_tls)/
  const isOutdated = (key: string): boolean =>
    smarthost !== undefined && outdatedKey.test(key) && !(key in destination.options)
  for (const key of [...written.keys()].filter(isOutdated)) edits.push({ kind: 'remove', path: [...path, key] })
  return edits
}

/** Changes settings in the `http_config` of an entry, and keeps the others: a new token keeps the proxy. */
export function httpEdits(version: Version, entryPath: YamlPath, settings: object): YamlEdit[] {
  const path = [...entryPath, 'http_config']
  const written = new Map(pairsAt(version.textWithSecrets, path).map(({ key, value }) => [key.text, printFlow(value)]))
  if (written.size === 0) return [{ kind: 'set', path, yaml: settingLines(settings).join('\n') }]

  const edits: YamlEdit[] = []
  for (const [key, value] of Object.entries(settings) as [string, string | object][]) {
    const yaml = typeof value === 'object' ? settingLines(value).join('\n') : printJson(value)
    if (written.get(key) !== printFlow(parseYaml(yaml, '').root))
      edits.push({ kind: 'set', path: [...path, key], yaml })
  }
  for (const key of Object.keys(settings).flatMap((name) => replacedHttpKeys[name] ?? []))
    if (written.has(key)) edits.push({ kind: 'remove', path: [...path, key] })
  return edits
}

/** The settings that exclude one that a command writes. */
const replacedHttpKeys: Readonly<Record<string, readonly string[]>> = {
  proxy_url: ['proxy_from_environment'],
  authorization: ['basic_auth', 'oauth2', 'bearer_token', 'bearer_token_file'],
}

/** @returns `isLast`: whether the alerts of its receiver then reach nobody. */
export function removal(version: Version, channel: Channel): Readonly<{ edits: YamlEdit[]; isLast: boolean }> {
  const path = pathOf(version, channel)
  if (channel.otherAddresses.length > 0) {
    const yaml = printJson(channel.otherAddresses.join(', '))
    return { edits: [{ kind: 'set', path: [...path, 'to'], yaml }], isLast: false }
  }

  const { receiver, integration } = channel
  const others = channelsOf(version.config).filter((one) => one.receiver === receiver && !isSameEntry(one, channel))
  if (others.length === 0) {
    const top = version.config.route
    const receiverEdit: YamlEdit = { kind: 'remove', path: path.slice(0, 2) }
    const defaults = defaultChannelsOf(version)
    const teamEdits = withoutTeamRoute(top, receiver)
    if (teamEdits !== null) return { edits: [...teamEdits, receiverEdit], isLast: defaults.length === 0 }
    const copyEdits = withoutCopies(top, receiver, routesOfTeams(top))
    // PagerDuty has a route of its own even if it is the only default channel
    const isOnlyDefault = defaults.length === 1 && defaults[0]!.receiver === receiver
    if (copyEdits !== null) return { edits: [...copyEdits, receiverEdit], isLast: isOnlyDefault }
  }

  const isOnlyEntry = !others.some((one) => one.integration === integration)
  return { edits: [{ kind: 'remove', path: isOnlyEntry ? path.slice(0, -1) : path }], isLast: others.length === 0 }
}
