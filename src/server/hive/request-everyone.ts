// Status pages show the whole hive: every node answers with the targets, metadata and rule groups of all nodes.
// Answers are streamed in pieces, so that their size is not limited.
import { targetKey } from '../../api/prometheus/target-selection.ts'
import { appendAll } from '../../base/append-all.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { compareText, labelsKey } from '../../model/labels.ts'
import type { Bus, BusMessage } from '../../../cluster/ports.ts'
import { channels, statusSubject, type Channel } from '../../../protocols/bus/control.ts'
import { encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import type { ActiveTarget, RuleGroupStatus, TargetCount, TargetMetadata } from '../../../protocols/bus/status.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'

/** Asks only this node. */
export type RequestOwn = <Q, A>(channel: Channel<Q, A>, request: Q) => Promise<A>
/** Asks all nodes. `onMissing` gets the name of each member whose part the response lacks. */
export type RequestAll = <Q, A>(channel: Channel<Q, A>, request: Q, onMissing?: OnMissing) => Promise<A>
type OnMissing = (node: string, isAlive: boolean) => void
export type EveryoneDependencies = Readonly<{ bus: Bus; membership: NodeMembership; request: RequestOwn; logger: Logger }>

/** Well below the default `max_payload` of NATS, 1 MiB. The metadata of one target can take tens of kilobytes. */
const pieceBytesMax = 128 << 10

/** Merges the responses of all nodes. */
type Combine = (responses: readonly (readonly unknown[])[]) => readonly unknown[]
const together: Readonly<Record<string, Combine>> = {
  [channels.activeTargets.name]: targetsOfAll,
  [channels.targetCounts.name]: countsOfAll,
  [channels.scrapeNow.name]: targetsOfAll,
  [channels.ruleGroups.name]: groupsOfAll,
  [channels.evaluateNow.name]: groupsOfAll,
  [channels.pauseTargets.name]: targetsOfAll,
  [channels.pauseGroup.name]: groupsOfAll,
  [channels.routes.name]: (responses) => responses.flat(),
  [channels.flushGroup.name]: (responses) => responses.flat(),
  [channels.pauses.name]: (responses) => responses.flat(),
  [channels.metadata.name]: (responses) => (responses as TargetMetadata[][]).flat(),
  [channels.writtenMetadata.name]: (responses) => responses.flat(),
  [channels.jobMetadata.name]: (responses) => responses.flat(),
  [channels.shardReplicas.name]: (responses) => responses.flat(),
  [channels.historyWork.name]: (responses) => responses.flat(),
}

/** While a target moves to another node, two nodes have it: the most recent scrape is used. */
function targetsOfAll(responses: Parameters<Combine>[0]): ActiveTarget[] {
  return newest((responses as ActiveTarget[][]).flat(), targetKey, ({ lastScrapeMs }) => lastScrapeMs).sort(
    (a, b) => compareText(a.scrapePool, b.scrapePool) || compareText(a.scrapeUrl, b.scrapeUrl),
  )
}

function countsOfAll(responses: Parameters<Combine>[0]): TargetCount[] {
  const { true: sums = [], false: single = [] } = Object.groupBy((responses as TargetCount[][]).flat(), ({ moving }) => String(!moving))
  return sums.concat(
    newest(
      single,
      ({ moving }) => moving!.key,
      ({ moving }) => moving!.lastScrapeMs,
    ),
  )
}

function groupsOfAll(responses: Parameters<Combine>[0]): RuleGroupStatus[] {
  return newest(
    (responses as RuleGroupStatus[][]).flatMap(keyed),
    ({ key }) => key,
    ({ group }) => group.lastEvaluationMs,
  )
    .map(({ group }) => group)
    .sort((a, b) => compareText(a.file, b.file) || compareText(a.name, b.name))
}

/**
 * Adds keys that are the same on all nodes, where rule files may be in different directories.
 * Files with the same name are in the same order on all nodes.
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
 * Answers the requests of other nodes, and returns a function that asks all nodes if a request concerns their common work. If a live node
 * does not answer, this is logged, and its part is missing.
 */
export function requestEveryone({
  bus,
  membership,
  request,
  logger,
}: EveryoneDependencies): Readonly<{ request: RequestAll; close(): void }> {
  const endings = Object.values(channels)
    .filter(({ name }) => name in together)
    .map((channel) =>
      bus.subscribe(statusSubject(membership.number, channel.name), ({ body }, reply) => {
        const respond = async (): Promise<void> => {
          const items = (await request(channel as Channel<unknown, readonly unknown[]>, body)) as readonly unknown[]
          for (const piece of piecesOf(items)) {
            if (!reply.wanted) break
            reply.send({ body: piece })
            await reply.room()
          }
          reply.end()
        }
        respond().catch((thrown: unknown) => reply.fail(thrown))
      }),
    )
  const requestOther = async <Q, A>(
    node: number,
    { name: channel, deadlineMs }: Channel<Q, A>,
    request: Q,
    onFailure: () => void,
  ): Promise<readonly unknown[]> => {
    const items: unknown[] = []
    try {
      const pieces: AsyncIterable<BusMessage> = bus.stream(statusSubject(node, channel), { body: request }, deadlineMs)
      for await (const { body } of pieces) appendAll(items, body as readonly unknown[])
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      const name = membership.table.nodes.find(({ number }) => number === node)?.name
      logger.warn({ node: name, question: channel, err: messageOf(thrown) }, 'A node does not respond: status pages lack its part')
      onFailure()
    }
    return items
  }
  return {
    async request<Q, A>(channel: Channel<Q, A>, payload: Q, onMissing?: OnMissing): Promise<A> {
      const combine = together[channel.name]
      if (combine === undefined) return request(channel, payload)
      const members = membership.table.nodes.filter(({ number, state }) => number !== membership.number && state !== 'left')
      const others = members.filter(({ number }) => membership.isAlive(number))
      for (const member of members) if (!others.includes(member)) onMissing?.(member.name, false)
      const own = request(channel, payload) as Promise<readonly unknown[]>
      return combine(
        await Promise.all([
          own,
          ...others.map(({ number, name }) => requestOther(number, channel, payload, () => onMissing?.(name, true))),
        ]),
      ) as A
    },
    close() {
      for (const end of endings) end()
    },
  }
}
