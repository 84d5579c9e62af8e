// Status pages show the whole hive: every node answers with the targets, metadata and rule groups of all nodes.
// Answers are streamed in pieces, so that their size is not limited.
//
// A channel is one kind of request. Orders, such as to scrape now, also go to all nodes, because any of them may own
// the target or group.
import { otherNodes } from '../../../protocols/http/node-states.ts'
import { targetKey } from '../../api/prometheus/target-selection.ts'
import { appendAll } from '../../base/append-all.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { compareText, labelsKey } from '../../model/labels.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { channels, statusSubject, type Channel } from '../../../protocols/bus/control.ts'
import { encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import type { ActiveTarget, RuleGroupStatus, TargetCount } from '../../../protocols/bus/status.ts'
import { requestPieces, servePieces } from '../../../cluster/messaging.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'

/** Asks only this node. */
export type RequestOwn = <Q, A>(channel: Channel<Q, A>, request: Q) => Promise<A>
/** Asks all nodes. `onMissing` gets the name of each member whose part the response lacks. */
export type RequestAll = <Q, A>(channel: Channel<Q, A>, request: Q, onMissing?: OnMissing) => Promise<A>
type OnMissing = (node: string, isAlive: boolean) => void
export type EveryoneDependencies = Readonly<{
  bus: Bus
  membership: NodeMembership
  request: RequestOwn
  logger: Logger
}>

/** Well below the default `max_payload` of NATS, 1 MiB. The metadata of one target can take tens of kilobytes. */
const pieceBytesMax = 128 << 10

/** A channel whose response is a list, with the function that merges the lists of all nodes. */
type Merged<Q, Item> = Readonly<{
  channel: Channel<Q, readonly Item[]>
  merge: (lists: Lists<Item>) => readonly Item[]
}>
type Lists<Item> = readonly (readonly Item[])[]

function merged<Q, Item>(
  channel: Channel<Q, readonly Item[]>,
  merge = (lists: Lists<Item>): readonly Item[] => lists.flat(),
) {
  // The table below holds channels of different types
  return [channel.name, { channel, merge } as Merged<unknown, unknown>] as const
}

/** By name: the channels on which nodes respond to each other. */
const hiveChannels = new Map([
  merged(channels.activeTargets, targetsOfAll),
  merged(channels.targetCounts, countsOfAll),
  merged(channels.metadata),
  merged(channels.jobMetadata),
  merged(channels.writtenMetadata),
  merged(channels.ruleGroups, groupsOfAll),
  merged(channels.scrapeNow, targetsOfAll),
  merged(channels.evaluateNow, groupsOfAll),
  merged(channels.pauseTargets, targetsOfAll),
  merged(channels.pauseGroup, groupsOfAll),
  merged(channels.pauses),
  merged(channels.routes),
  merged(channels.flushGroup),
  merged(channels.shardReplicas),
  merged(channels.historyWork),
])

/** While a target moves to another node, two nodes have it: the most recent scrape is used. */
function targetsOfAll(lists: Lists<ActiveTarget>): ActiveTarget[] {
  return newest(lists.flat(), targetKey, ({ lastScrapeMs }) => lastScrapeMs).sort(
    (a, b) => compareText(a.scrapePool, b.scrapePool) || compareText(a.scrapeUrl, b.scrapeUrl),
  )
}

/**
 * A target that moves between nodes may be on both. So nodes leave it out of their sums and report it singly, with
 * `moving`. Only the newest report of each such target counts.
 */
function countsOfAll(lists: Lists<TargetCount>): TargetCount[] {
  const counts = lists.flat()
  const sums = counts.filter(({ moving }) => !moving)
  const movingTargets = newest(
    counts.filter(({ moving }) => moving),
    ({ moving }) => moving!.key,
    ({ moving }) => moving!.lastScrapeMs,
  )
  return sums.concat(movingTargets)
}

/** Several nodes may report the same rule group: the most recent evaluation is used. */
function groupsOfAll(lists: Lists<RuleGroupStatus>): RuleGroupStatus[] {
  return newest(
    lists.flatMap(keyed),
    ({ key }) => key,
    ({ group }) => group.lastEvaluationMs,
  )
    .map(({ group }) => group)
    .sort((a, b) => compareText(a.file, b.file) || compareText(a.name, b.name))
}

/**
 * Adds keys that are the same on all nodes. Directories may differ, so a key has only the names of file and group, and
 * a counter for equal names. Files with the same name are in the same order on all nodes.
 */
function keyed(groups: readonly RuleGroupStatus[]): { key: string; group: RuleGroupStatus }[] {
  const seen = new Map<string, number>()
  return groups.map((group) => {
    const name = labelsKey([group.file.slice(group.file.lastIndexOf('/') + 1), group.name])
    const nth = seen.get(name) ?? 0
    seen.set(name, nth + 1)
    return { key: `${name}\xff${nth}`, group }
  })
}

/** Keeps the newest item for each key. */
function newest<T>(items: readonly T[], keyOf: (item: T) => string, timeOf: (item: T) => number): T[] {
  const found = new Map<string, T>()
  for (const item of items) {
    const key = keyOf(item)
    const known = found.get(key)
    if (known === undefined || timeOf(item) > timeOf(known)) found.set(key, item)
  }
  return [...found.values()]
}

function* piecesOf(items: readonly unknown[]): Iterable<unknown[]> {
  let piece: unknown[] = []
  let bytes = 0
  for (const item of items) {
    const { length } = encodePeerMessage(item)
    if (piece.length > 0 && bytes + length > pieceBytesMax) {
      yield piece
      piece = []
      bytes = 0
    }
    piece.push(item)
    bytes += length
  }
  if (piece.length > 0) yield piece
}

/**
 * Answers the requests of other nodes, and returns a function that asks all nodes for the `hiveChannels`, and only this
 * node for other channels. If a live node does not answer, this is logged, and its part is missing.
 */
export function requestEveryone({
  bus,
  membership,
  request,
  logger,
}: EveryoneDependencies): Readonly<{ request: RequestAll; close(): void }> {
  const unsubscribers = Array.from(hiveChannels.values(), ({ channel }) =>
    servePieces(bus, statusSubject(membership.number, channel), async (payload) =>
      piecesOf(await request(channel, payload)),
    ),
  )

  const requestOther = async (
    node: number,
    channel: Channel<unknown, readonly unknown[]>,
    payload: unknown,
    onFailure: () => void,
  ): Promise<readonly unknown[]> => {
    const items: unknown[] = []
    try {
      await requestPieces(bus, statusSubject(node, channel), payload, channel.deadlineMs, (piece) =>
        appendAll(items, piece),
      )
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      const name = membership.table.nodes.find(({ number }) => number === node)?.name
      logger.warn(
        { node: name, question: channel.name, err: messageOf(thrown) },
        'A node does not respond: status pages are incomplete',
      )
      onFailure()
    }
    return items
  }

  return {
    async request<Q, A>(channel: Channel<Q, A>, payload: Q, onMissing?: OnMissing): Promise<A> {
      const shared = hiveChannels.get(channel.name)
      if (shared === undefined) return request(channel, payload)

      const members = otherNodes(membership.table, membership.number)
      const others = members.filter(({ number }) => membership.isAlive(number))
      for (const member of members) if (!others.includes(member)) onMissing?.(member.name, false)

      const own = request(shared.channel, payload)
      const ofOthers = others.map(({ number, name }) =>
        requestOther(number, shared.channel, payload, () => onMissing?.(name, true)),
      )
      return shared.merge(await Promise.all([own, ...ofOthers])) as A
    },
    close() {
      for (const end of unsubscribers) end()
    },
  }
}
