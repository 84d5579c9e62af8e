// `promhive notify add`. The test notification is sent with the edited configuration, before that is saved.
import { noTeam } from '../../../protocols/http/targets/target-settings.ts'
import { printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import { isHeartbeatRoute } from '../../alerting/alertmanager/routing/heartbeat.ts'
import type { RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { spellingHint } from '../../core/schema/problem.ts'
import { isTeamName } from '../../server/targets/argument.ts'
import { receiverNamed } from '../amtool/routes.ts'
import { askUntilSent, printProblems, type TestOutcome } from '../init/destination-test.ts'
import {
  destinationsOf,
  InvalidDestination,
  secretFilesIn,
  type Destination,
  type DestinationFlags,
} from '../init/destinations.ts'
import { terminalDialog } from '../init/dialog.ts'
import { isOnThisMachine, passwordInClear } from '../init/mail-server.ts'
import { decodeSecret } from '../init/password.ts'
import { proxyOf, type ProxyFlags } from '../init/proxy.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { channelsOf, describe, isSameEntry } from './channels.ts'
import {
  addition,
  defaultChannelsOf,
  dropsOnPurpose,
  hasMailServer,
  receiverOfSubject,
  type Addition,
  type Audience,
} from './edits.ts'
import { ServerFile } from './server-file.ts'
import { matcherOf, subjectOf, targetsOf } from './known-targets.ts'
import { loginFilesIn, withOtherPassword } from './logins.ts'
import type { ChannelFlags } from './notify.ts'
import { isTakenLater } from './routes.ts'
import {
  dropsAlerts,
  otherRoutesFrom,
  ownDivertingRoutes,
  precedesOwnRoutes,
  teamRouteOf,
  teamRoutesOf,
} from './team-routes.ts'
import type { Version } from './version.ts'

export type AddFlags = DestinationFlags & ProxyFlags & ChannelFlags & Readonly<{ test: boolean }>

/** The file with the new channels. `names` are those of an entry's channels. */
type Draft = Readonly<{ version: Version; additions: readonly (Addition & { names: string })[] }>

const hintsMax = 3

export async function add(flags: AddFlags, io: ToolIo): Promise<ExitCode> {
  const file = new ServerFile(flags.directory, io)
  file.ignoreInGit(secretFilesIn(flags))
  const audience = audienceOf(flags, file, io)
  // The alerts without a team, such as those about the server itself, must reach somebody too
  const isFirstChannel = defaultChannelsOf(file.current).length === 0 && !dropsOnPurpose(file.current)
  const audiences: Audience[] =
    audience.kind === 'team' && isFirstChannel ? [audience, { kind: 'default' }] : [audience]
  const readSecret = (path: string): string => decodeSecret(io.readFile(path))
  const options = {
    readSecret: file.isService || file.movesSecrets ? readSecret : undefined,
    passwordFiles: loginFilesIn(file.current),
    proxy: proxyOf(flags, readSecret, process.env),
    hasMailServer: hasMailServer(file.current),
  }

  let draft: Draft = { version: file.current, additions: [] }
  const tryDestinations = async (destinations: readonly Destination[]): Promise<TestOutcome> => {
    if (
      options.proxy !== null &&
      destinations.length > 0 &&
      destinations.every(({ integration }) => integration === 'email')
    )
      throw new InvalidDestination('mail cannot pass a proxy. Give a relay in your own network as --smtp.server')
    const attempt = draftWith(destinations, audiences, file, io)
    if (attempt === null) return 'failed'
    const outcome = flags.test ? await sendTests(attempt, file, io) : 'passed'
    if (outcome === 'passed') draft = attempt
    return outcome
  }

  const givenDestinations = destinationsOf(flags, options)
  if (givenDestinations.length === 0) {
    const noAnswerMessage = 'Nothing was changed. In a script, give a flag such as --webhook=URL: see --help'
    const dialog = terminalDialog(process.stdout, () => io.flush(), noAnswerMessage)
    await askUntilSent(tryDestinations, dialog, io, options).finally(() => dialog.close())
  } else if ((await tryDestinations(givenDestinations)) !== 'passed') {
    const advice = flags.test ? ' With --no-test, no test notification is needed.' : ''
    throw new PromhiveError('BAD_REQUEST', `Nothing was changed.${advice}`)
  }

  const isChanged = draft.version.text !== file.current.text
  if (isChanged) file.save(draft.version.text)
  for (const { names, isNew, edits, place, followers } of draft.additions) {
    const where = `the receiver ${place.receiver} in ${file.path}`
    if (isNew) io.print(oneLine(`Added ${names} to ${where}.`))
    else io.print(oneLine(edits.length > 0 ? `Updated ${names} of ${where}.` : `${names} belongs to ${where} already.`))
    for (const { name, receiver } of followers)
      io.print(oneLine(`Updated ${name} of the receiver ${receiver} too, because it shares this login.`))
  }
  if (flags['smtp.passwordFile'] !== undefined || flags['ntfy.tokenFile'] !== undefined)
    for (const note of passwordNotes(draft)) io.print(oneLine(note))
  if (!isChanged) {
    io.print('Nothing was changed.')
    return exitCodes.success
  }

  const notes =
    audience.kind === 'team'
      ? teamNotes(file, draft.version, audience.team)
      : routingNotes(file.current, draft, audience)
  for (const note of notes) io.print(oneLine(note))
  if (file.exposesSecrets) io.printError(`Warning: every user may read ${file.path}, with the secrets in it.`)
  return file.activate()
}

function audienceOf(flags: AddFlags, file: ServerFile, io: ToolIo): Audience {
  if (flags.receiver !== undefined)
    return { kind: 'receiver', receiver: receiverNamed(file.current.config.receivers, flags.receiver).name }
  if (flags.team !== undefined && flags.team !== noTeam) {
    if (!isTeamName(flags.team)) throw new PromhiveError('BAD_REQUEST', '--team needs a name of up to 100 characters')
    return { kind: 'team', team: flags.team }
  }
  if (flags.for === undefined) return { kind: 'default' }

  const subject = subjectOf(flags.for.trim())
  if (!/^[^\p{Cc}]+$/u.test(subject))
    throw new PromhiveError('BAD_REQUEST', '--for needs the name of a machine or site')
  const known = file.knownTargets()
  const targets = targetsOf(subject, known)
  if (targets.length === 0 && !flags.force) {
    const hint = hintFor(subject, new Set(known.map(({ name }) => subjectOf(name))))
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot find ${subject} in \`promhive list\`${hint ? `: ${hint}` : '.'}\nFor a target from service discovery, give --force.`,
    )
  }

  if (targets.length > 0)
    io.print(oneLine(`This is for the alerts of ${[...new Set(targets.map(({ name }) => name))].join(', ')}.`))
  return { kind: 'subject', receiver: receiverOfSubject(subject), matcher: matcherOf(subject, targets) }
}

/** The host of a site, or a name without its domain or scheme, is likelier than a typing mistake. */
function hintFor(subject: string, subjects: ReadonlySet<string>): string | undefined {
  const longer = [...subjects].filter((name) => name.includes(subject)).slice(0, hintsMax)
  return longer.length > 0 ? `did you mean ${longer.join(' or ')}?` : spellingHint(subject, subjects)
}

/** Null after printing what is wrong with a destination. */
function draftWith(
  destinations: readonly Destination[],
  audiences: readonly Audience[],
  file: ServerFile,
  io: ToolIo,
): Draft | null {
  let version = file.current
  const additions = []
  const wanted = audiences.flatMap((audience) => destinations.map((destination) => ({ destination, audience })))
  for (const { destination, audience } of wanted) {
    const planned = addition(version, destination, audience)
    const text = file.edit(version, planned.edits)
    const { config, problems } = file.load(text)
    printProblems(problems, io)
    if (config === null) return null

    if (sendsPasswordInClear(config, planned.place, destination))
      throw new InvalidDestination(
        `this relay would get the login of \`global\` in ${file.path}, but ${passwordInClear}`,
      )

    version = file.versionOf(text, config)
    const names = describe(destination).map(({ name }) => name)
    additions.push({ ...planned, names: names.join(', ') })
  }
  return { version, additions }
}

function sendsPasswordInClear(config: Version['config'], place: Addition['place'], { options }: Destination): boolean {
  if (options['require_tls'] !== false) return false
  const { smarthost, auth_username } = receiverNamed(config.receivers, place.receiver).email_configs[place.index]!
  return auth_username !== '' && !isOnThisMachine(smarthost)
}

async function sendTests({ version, additions }: Draft, file: ServerFile, io: ToolIo): Promise<TestOutcome> {
  // A channel may have been added to two receivers
  for (const { names, place } of new Map(additions.map((added) => [added.names, added])).values()) {
    io.print(oneLine(`Sending a test notification to ${names} …`))
    const outcome = await file.sendTest(version.config, place.receiver, `${place.integration}[${place.index}]`)
    if (outcome !== 'passed') return outcome
  }
  return 'passed'
}

/** Names the channels that may have an outdated password. */
function passwordNotes({ version: { config }, additions }: Draft): Set<string> {
  const others = channelsOf(config)
    .filter((channel) => additions.some(({ place }) => isSameEntry(place, channel)))
    .flatMap((channel) => withOtherPassword(config, channel))
  return new Set(
    others.map(
      ({ name, receiver }) =>
        `${name} keeps another password for this login. ` +
        `To replace it, add that channel again with --receiver=${shellWord(receiver)}`,
    ),
  )
}

const printAll = (routes: readonly RouteOptions[]): string =>
  routes.map(({ matchers }) => printMatchers(matchers)).join(', ')

function teamNotes(file: ServerFile, after: Version, team: string): string[] {
  const before = file.current
  const notes: string[] = []
  if (defaultChannelsOf(after).length === 0)
    notes.push(
      `Alerts without a route still reach nobody, because the receiver ${after.config.route.receiver} is empty.`,
    )
  else if (defaultChannelsOf(before).length === 0)
    notes.push('There was no default channel, so this one also gets the alerts that belong to no team with a channel.')

  if (teamRouteOf(before.config.route, team) !== undefined) return notes
  const top = after.config.route
  const teamRoute = teamRouteOf(top, team)!
  const earlierRoutes = top.routes.slice(0, top.routes.indexOf(teamRoute.route))
  const dropping = earlierRoutes.filter((route) => !isHeartbeatRoute(route) && dropsAlerts(after.config, route, team))
  if (dropping.length > 0) notes.push(`Your routes drop the alerts ${printAll(dropping)}, also for this team.`)
  if (precedesOwnRoutes(top, teamRoute)) notes.push('Your own routes still apply to these alerts.')
  if (hasTargets(team, file)) return notes
  return [...notes, `To give a target this team: promhive add TARGET --replace --team=${shellWord(team)}`]
}

/** False if prometheus.yml cannot be read: a separate Alertmanager has none. */
function hasTargets(team: string, file: ServerFile): boolean {
  try {
    return file.knownTargets().some((target) => target.team === team)
  } catch (thrown) {
    if (thrown instanceof PromhiveError) return false
    throw thrown
  }
}

/** What the user's own routes mean for the new channel, and the other way round. */
function routingNotes(before: Version, draft: Draft, audience: Audience): string[] {
  const top = before.config.route
  const notes: string[] = []

  const diverting = ownDivertingRoutes(top)
  if (audience.kind === 'default' && diverting.length > 0)
    notes.push(
      `Routes send the alerts ${printAll(diverting)} to other receivers. For those, repeat this with --receiver.`,
    )

  const teamReceivers = teamRoutesOf(top).map(({ receiver }) => receiver)
  const ofTeams = channelsOf(draft.version.config).filter(({ receiver }) => teamReceivers.includes(receiver))
  const formerDefaults = audience.kind === 'default' ? defaultChannelsOf(before) : []
  for (const { name } of formerDefaults.filter((one) => ofTeams.some(({ identity }) => identity === one.identity)))
    notes.push(
      `${name} gets these alerts too. To keep it only for its team: promhive notify remove ${name} --team=none`,
    )

  const hasNewFallback = otherRoutesFrom(draft.version.config.route, 0).length > otherRoutesFrom(top, 0).length + 1
  const continuing = otherRoutesFrom(top, 0).filter((route) => route.continue && !isTakenLater(route, top))
  if (hasNewFallback && continuing.length > 0)
    notes.push(
      `Of these alerts, ${top.receiver} now also gets those that match ${printAll(continuing)}, whose routes continue.`,
    )
  if (hasNewFallback) notes.push('If any of these alerts fire now, they are notified once more.')
  return notes
}
