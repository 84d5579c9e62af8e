// Status pages show the whole hive: every node answers with the targets, metadata and rule groups of all nodes.
// Answers are streamed in pieces, so that their size is not limited.
//
// Orders, such as to scrape now, also go to all nodes, because any of them may own the target or group.
import { otherNodes } from '../../../protocols/http/node-states.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { channels, statusSubject, type Channel } from '../../../protocols/bus/control.ts'
import { encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { requestPieces, servePieces } from '../../../cluster/messaging.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { mergeCosts } from '../../storage/query/costs/cost-table.ts'
import { mergeRuleGroups, mergeTargetCounts, mergeTargets, type NodeLists } from './status-merging.ts'

/** Asks only this node. */
export type RequestOwn = <Q, A>(channel: Channel<Q, A>, request: Q) => Promise<A>
/** Asks all nodes. `onMissing` gets the name of each member whose part the response lacks. */
export type RequestAll = <Q, A>(channel: Channel<Q, A>, request: Q, onMissing?: OnMissing) => Promise<A>
/** `unresponsive`: the node counts as alive, but the request has failed. */
type OnMissing = (node: string, absence: 'down' | 'unresponsive') => void
export type EveryoneDependencies = Readonly<{
  bus: Bus
  membership: NodeMembership
  request: RequestOwn
  logger: Logger
}>

/** Well below the default `max_payload` of NATS, 1 MiB. The metadata of one target can take tens of kilobytes. */
const pieceBytesMax = 128 << 10

/** A channel whose response is a list, with the function that merges the lists of all nodes. */
type HiveChannel<Q, Item> = Readonly<{
  channel: Channel<Q, readonly Item[]>
  merge: (lists: NodeLists<Item>) => readonly Item[]
}>

/** An entry of `hiveChannels`. By default, the lists are concatenated. */
function channelEntry<Q, Item>(
  channel: Channel<Q, readonly Item[]>,
  merge = (lists: NodeLists<Item>): readonly Item[] => lists.flat(),
) {
  // The table below holds channels of different types
  return [channel.name, { channel, merge } as HiveChannel<unknown, unknown>] as const
}

/** By name: the channels on which nodes respond to each other. */
const hiveChannels = new Map([
  channelEntry(channels.activeTargets, mergeTargets),
  channelEntry(channels.targetCounts, mergeTargetCounts),
  channelEntry(channels.metadata),
  channelEntry(channels.jobMetadata),
  channelEntry(channels.writtenMetadata),
  channelEntry(channels.ruleGroups, mergeRuleGroups),
  channelEntry(channels.scrapeNow, mergeTargets),
  channelEntry(channels.evaluateNow, mergeRuleGroups),
  channelEntry(channels.pauseTargets, mergeTargets),
  channelEntry(channels.pauseGroup, mergeRuleGroups),
  channelEntry(channels.pauses),
  channelEntry(channels.routes),
  channelEntry(channels.flushGroup),
  channelEntry(channels.shardReplicas),
  channelEntry(channels.historyWork),
  channelEntry(channels.metricUse),
  channelEntry(channels.queryCosts, mergeCosts),
])

/** Divides a list into pieces whose encoding has at most `pieceBytesMax`, unless a single item is larger. */
function* splitIntoPieces(items: readonly unknown[]): Iterable<unknown[]> {
  let piece: unknown[] = []
  let bytes = 0
  for (const item of items) {
    const itemBytes = encodePeerMessage(item).length
    if (piece.length > 0 && bytes + itemBytes > pieceBytesMax) {
      yield piece
      piece = []
      bytes = 0
    }
    piece.push(item)
    bytes += itemBytes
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
  request: requestLocal,
  logger,
}: EveryoneDependencies): Readonly<{ request: RequestAll; close(): void }> {
  const unsubscribers = Array.from(hiveChannels.values(), ({ channel }) =>
    servePieces(bus, statusSubject(membership.number, channel), async (payload) =>
      splitIntoPieces(await requestLocal(channel, payload)),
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
      const hiveChannel = hiveChannels.get(channel.name)
      if (hiveChannel === undefined) return requestLocal(channel, payload)

      const localResponse = requestLocal(hiveChannel.channel, payload)
      const otherResponses: Promise<readonly unknown[]>[] = []
      for (const { number, name } of otherNodes(membership.table, membership.number)) {
        if (!membership.isAlive(number)) onMissing?.(name, 'down')
        else
          otherResponses.push(
            requestOther(number, hiveChannel.channel, payload, () => onMissing?.(name, 'unresponsive')),
          )
      }
      return hiveChannel.merge(await Promise.all([localResponse, ...otherResponses])) as A
    },
    close() {
      for (const unsubscribe of unsubscribers) unsubscribe()
    },
  }
}
