// `promhive notify list`, `test` and `remove`.
import { noTeam } from '../../../protocols/http/targets/target-settings.ts'
import { printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import { heartbeatReceivers } from '../../alerting/alertmanager/routing/heartbeat.ts'
import { Route } from '../../alerting/alertmanager/routing/route.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { layOutColumns } from '../amtool/columns.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { channelsOf, type Channel } from './channels.ts'
import { defaultChannelsOf, receiverOfSubject, removal } from './edits.ts'
import { ServerFile } from './server-file.ts'
import { subjectOf } from './known-targets.ts'
import { divertingRoutes } from './routes.ts'
import { teamRouteOf, teamRoutesOf } from './team-routes.ts'
import type { Version } from './version.ts'

export type ChannelFlags = Readonly<{
  directory?: string
  team?: string
  for?: string
  receiver?: string
  force?: true
}>

/** Stands for the heartbeat's channel in `test` and `remove`. */
const heartbeatWord = 'heartbeat'

export function list(flags: ChannelFlags, io: ToolIo): void {
  const { current, commandPrefix } = new ServerFile(flags.directory, io)
  const channels = channelsOf(current.config)
  const heartbeats = heartbeatReceivers(current.config.route)
  if (channels.length > 0) io.print(table(channels, current.config))
  if (channels.every(({ receiver }) => heartbeats.has(receiver)))
    io.print(`Nobody is notified. To add a channel: ${commandPrefix} notify add`)
}

function table(channels: readonly Channel[], config: AlertmanagerConfig): string {
  const rows = channels.map(({ name, destination, receiver }) => [
    name,
    destination,
    receiver,
    alertsOf(receiver, config),
  ])
  const lines = [['NAME', 'THROUGH', 'RECEIVER', 'ALERTS'], ...rows].map((row) => row.map(oneLine).join('\t'))
  return layOutColumns(lines.join('\n'))
}

/** Which alerts a receiver gets, in a few words. */
function alertsOf(receiver: string, { route: top }: AlertmanagerConfig): string {
  if (heartbeatReceivers(top).has(receiver)) return `the ${heartbeatWord}`
  const teamRoute = teamRoutesOf(top).find((one) => one.receiver === receiver)
  if (teamRoute !== undefined) return `of the team ${teamRoute.team}`

  const subject = receiver.slice(receiverOfSubject('').length)
  const hasOtherRoutes = divertingRoutes(top).length > 0
  const matchersOf = (route: Route): Route['matchers'] => [
    ...(route.parent ? matchersOf(route.parent) : []),
    ...route.matchers,
  ]

  const selections = [...new Route(top).all()]
    .filter((route) => route.receiver === receiver && route.parent?.receiver !== receiver)
    .map(matchersOf)
    .map((matchers) => (matchers.length > 0 ? printMatchers(matchers) : hasOtherRoutes ? 'the others' : 'all'))
  if (selections.length === 1 && receiver === receiverOfSubject(subject)) return `of ${subject}`
  return selections.join(' or ') || 'none'
}

/** The receivers to which the flags limit a command; null for all. */
function chosenReceivers(flags: ChannelFlags, version: Version): readonly string[] | null {
  if (flags.for !== undefined) return [receiverOfSubject(subjectOf(flags.for.trim()))]
  if (flags.team === undefined) return flags.receiver === undefined ? null : [flags.receiver]

  const top = version.config.route
  if (flags.team === noTeam) return [top.receiver!, ...defaultChannelsOf(version).map(({ receiver }) => receiver)]
  const teamRoute = teamRouteOf(top, flags.team)
  if (teamRoute !== undefined) return [teamRoute.receiver]
  throw new PromhiveError(
    'NOT_FOUND',
    `the team ${flags.team} has no channel: \`promhive notify list\` shows all teams`,
  )
}

/** @param name also the kind of channels, such as `slack`, or `heartbeat`. Without one, all channels match. */
function findChannels(name: string | undefined, flags: ChannelFlags, { current, path }: ServerFile): Channel[] {
  const receivers = chosenReceivers(flags, current)
  const heartbeats = heartbeatReceivers(current.config.route)
  const hasName = (channel: Channel): boolean =>
    name === heartbeatWord
      ? heartbeats.has(channel.receiver)
      : name === undefined || [channel.name.toLowerCase(), channel.kind].includes(name.toLowerCase())
  const channels = channelsOf(current.config).filter(
    (one) => hasName(one) && (receivers?.includes(one.receiver) ?? true),
  )
  if (channels.length > 0) return channels

  // The name is not repeated, because the user may have given a secret URL
  const which = name === undefined ? 'any channel' : 'this channel'
  const where = receivers === null ? path : `the receiver ${receivers[0]}`
  throw new PromhiveError('NOT_FOUND', `cannot find ${which} in ${where}: \`promhive notify list\` shows the names`)
}

export async function test(name: string | undefined, flags: ChannelFlags, io: ToolIo): Promise<ExitCode> {
  const file = new ServerFile(flags.directory, io)
  const { current } = file

  // A request to the heartbeat would hide for a while that the server is down, so it is sent only if asked for by name
  const heartbeats = heartbeatReceivers(current.config.route)
  const isNamed = (channel: Channel): boolean =>
    name === heartbeatWord || name === channel.name || flags.receiver === channel.receiver
  const channels = findChannels(name, flags, file).filter((one) => isNamed(one) || !heartbeats.has(one.receiver))
  if (channels.length === 0) throw new PromhiveError('NOT_FOUND', 'cannot find any such channel except the heartbeat')

  let exitCode: ExitCode = exitCodes.success
  const entries = Map.groupBy(channels, ({ receiver, integration, index }) =>
    JSON.stringify([receiver, integration, index]),
  )
  for (const [channel] of entries.values()) {
    const { receiver, integration, index, otherAddresses } = channel!
    io.print(oneLine(`Sending a test notification to ${[channel!.name, ...otherAddresses].join(', ')} …`))
    const outcome = await file.sendTest(current.config, receiver, `${integration}[${index}]`)
    if (outcome !== 'passed') exitCode = exitCodes.failure
  }
  return exitCode
}

export async function remove(name: string, flags: ChannelFlags, io: ToolIo): Promise<ExitCode> {
  const file = new ServerFile(flags.directory, io)
  const { current, path } = file
  const channels = findChannels(name, flags, file)
  // Of equal entries in one receiver, the last is removed
  const channel = channels.at(-1)!
  if (channels.some((other) => other.identity !== channel.identity || other.receiver !== channel.receiver)) {
    const advice = 'Several channels match. Give the whole name of one, or --team, --for or --receiver:'
    throw new PromhiveError('BAD_REQUEST', `${advice}\n${table(channels, current.config)}`)
  }

  const { edits, isLast } = removal(current, channel)
  // The heartbeat keeps its route and its rule. Without the route, a server that still has the rule would notify people
  if (isLast && !flags.force && name !== heartbeatWord)
    throw new PromhiveError(
      'BAD_REQUEST',
      `${channel.name} is the last channel of the receiver ${channel.receiver}, whose alerts would reach nobody. Add another one first, or give --force`,
    )
  file.save(file.edit(current, edits))
  io.print(oneLine(`Removed ${channel.name} from the receiver ${channel.receiver} in ${path}.`))
  if (name === heartbeatWord) io.print('Turn off the check at its service, or that will notify you.')
  const teamRoute = teamRoutesOf(current.config.route).find(({ receiver }) => receiver === channel.receiver)
  const wasOnlyChannel = channelsOf(current.config).filter(({ receiver }) => receiver === channel.receiver).length === 1
  if (teamRoute !== undefined && wasOnlyChannel && !isLast)
    io.print(oneLine(`The alerts of the team ${teamRoute.team} now go to the default channels.`))
  if (channels.length > 1) io.print('That receiver has the same channel once more.')
  return file.activate()
}
