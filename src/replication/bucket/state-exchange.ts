// Shares what is known about the samples in the object storage bucket (HistoryState) between the nodes of a hive. The
// state has the deletions of series, and the coverage: the recorded comparison of the bucket with local blocks.
//
// No consensus is needed: deletions are only ever added, and an old coverage remains true for the blocks that it names.
// A node pulls the state when another node announces a change, and at regular intervals.
//
// A target is here a bucket together with the external labels under which a node uploads. A coverage is valid only for
// its target, whereas deletions apply to every target.
import { otherNodes } from '../../../protocols/http/node-states.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { decodeJsonText, encodeJsonText, type JsonText, type RequestSubject } from '../../../protocols/bus/subject.ts'
import { sendRequest, serve } from '../../../cluster/messaging.ts'
import type { NodeId } from '../../core/model/ids.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { HistoryState } from '../../storage/bucket/service/state.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'

export type StateExchangeDependencies = Readonly<{
  bus: Bus
  membership: Pick<Membership, 'number' | 'table'>
  state: HistoryState
}>

const deadlinesMs = { summary: 2_000, coverage: 10_000, pull: 5_000 } as const

export class StateExchange {
  /** The targets of the other nodes. `last`: each node's latest one. `all`: every one since this node's start. */
  readonly targets = { last: new Map<NodeId, string>(), all: new Set<string>() }
  readonly #deps: StateExchangeDependencies
  readonly #unsubscribers: readonly (() => void)[]

  constructor(deps: StateExchangeDependencies) {
    const { state } = deps
    const { number } = deps.membership
    this.#deps = deps
    this.#unsubscribers = [
      this.#serve(subjects.historySummary(number), async (checksum) => ({
        target: state.target,
        revision: state.coverage.revision,
        deletions: checksum === this.#deletionsChecksum() ? [] : state.deletions,
      })),
      this.#serve(subjects.historyCoverage(number), async () => ({ target: state.target, coverage: state.coverage })),
      this.#serve(subjects.historyPull(number), async (announcer) => {
        await this.pull([announcer])
        return null
      }),
    ]
  }

  /**
   * Adopts the deletions and any newer coverage of other nodes. Skips nodes that do not respond. Throws if the disk
   * fails.
   */
  async pull(nodes = this.#otherNodes()): Promise<void> {
    const { state } = this.#deps
    const checksum = this.#deletionsChecksum()
    const summaries = await Promise.all(
      nodes.map((node) => this.#request(subjects.historySummary(node), checksum, deadlinesMs.summary)),
    )

    for (const [i, summary] of summaries.entries()) {
      if (summary === null) continue
      const node = nodes[i]!
      this.targets.last.set(node, summary.target)
      this.targets.all.add(summary.target)
      // Stores the deletions that are new to this node
      await state.noteApplied(summary.deletions)

      const hasNewerCoverage = summary.target === state.target && summary.revision > state.coverage.revision
      if (!hasNewerCoverage) continue
      const newer = await this.#request(subjects.historyCoverage(node), null, deadlinesMs.coverage)
      if (newer !== null) state.record(newer.target, newer.coverage)
    }
  }

  /** Resolves when all nodes that respond have this node's state. */
  async announce(): Promise<void> {
    const { number } = this.#deps.membership
    await Promise.all(
      this.#otherNodes().map((node) => this.#request(subjects.historyPull(node), number, deadlinesMs.pull)),
    )
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribers) unsubscribe()
  }

  /** Sent with a request, so that a node with the same deletions can omit them from its response. */
  #deletionsChecksum(): number {
    return crc32c(utf8Bytes(JSON.stringify(this.#deps.state.deletions.map(({ id }) => id).sort())))
  }

  /**
   * Includes nodes that seem to be down, because a node that has just started has not yet received everyone's
   * heartbeats.
   */
  #otherNodes(): NodeId[] {
    const { table, number: localNumber } = this.#deps.membership
    return otherNodes(table, localNumber).map(({ number }) => number)
  }

  /** Null if the node is down, or has no bucket. */
  #request<Q, A>(subject: RequestSubject<Q, JsonText<A>>, request: NoInfer<Q>, deadlineMs: number): Promise<A | null> {
    return sendRequest(this.#deps.bus, subject, request, deadlineMs).then(decodeJsonText, () => null)
  }

  #serve<Q, A>(subject: RequestSubject<Q, JsonText<A>>, handler: (request: Q) => Promise<NoInfer<A>>): () => void {
    return serve(this.#deps.bus, subject, (request) => handler(request).then(encodeJsonText))
  }
}
