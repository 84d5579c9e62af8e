// Shares the history's state (state.ts) between the nodes of a hive. It needs no consensus: deletions are only ever added, and an old
// coverage is still true of the sources that it names. A node pulls when another one announces a change, and at regular intervals.
import type { Bus } from '../../../cluster/ports.ts'
import type { Coverage } from '../../history/coverage.ts'
import type { Deletion } from '../../history/deletions.ts'
import type { NodeId } from '../../model/ids.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { HistoryState } from '../../history/service/state.ts'
import { utf8Bytes } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'

export type StateExchangeDependencies = Readonly<{ bus: Bus; membership: Pick<Membership, 'number' | 'table'>; state: HistoryState }>

/** For each request, the types of its body and of its response. */
type Requests = Readonly<{
  /** Takes a checksum of the requester's deletions, and returns none if it is that of the responder's. */
  summary: [number, Readonly<{ target: string; revision: number; deletions: readonly Deletion[] }>]
  coverage: [null, Readonly<{ target: string; coverage: Coverage }>]
  pull: [NodeId, null]
}>

const deadlinesMs = { summary: 2_000, coverage: 10_000, pull: 5_000 } as const

export class StateExchange {
  /** The bucket and external labels that each other node has last reported, and all that they have reported since this one started. */
  readonly targets = { last: new Map<NodeId, string>(), all: new Set<string>() }
  readonly #deps: StateExchangeDependencies
  readonly #subscriptions: readonly (() => void)[]

  constructor(deps: StateExchangeDependencies) {
    const { state } = deps
    this.#deps = deps
    this.#subscriptions = [
      this.#serve('summary', async (check) => ({
        target: state.target,
        revision: state.coverage.revision,
        deletions: check === this.#deletionsCheck() ? [] : state.deletions,
      })),
      this.#serve('coverage', async () => ({ target: state.target, coverage: state.coverage })),
      this.#serve('pull', async (from) => (await this.pull([from]), null)),
    ]
  }

  /** Adopts what other nodes have. Those that do not respond are skipped. Throws as the disk does. */
  async pull(nodes = this.#others()): Promise<void> {
    const { state } = this.#deps
    const check = this.#deletionsCheck()
    const summaries = await Promise.all(nodes.map((node) => this.#request(node, 'summary', check)))
    for (const [i, summary] of summaries.entries()) {
      if (summary === null) continue
      this.targets.last.set(nodes[i]!, summary.target)
      this.targets.all.add(summary.target)
      await state.noteApplied(summary.deletions)
      if (summary.target !== state.target || summary.revision <= state.coverage.revision) continue
      const newer = await this.#request(nodes[i]!, 'coverage', null)
      if (newer !== null) state.record(newer.target, newer.coverage)
    }
  }

  /** Resolves when all nodes that respond have this node's state. */
  async announce(): Promise<void> {
    await Promise.all(this.#others().map((node) => this.#request(node, 'pull', this.#deps.membership.number)))
  }

  close(): void {
    for (const unsubscribe of this.#subscriptions) unsubscribe()
  }

  #deletionsCheck(): number {
    return crc32c(utf8Bytes(JSON.stringify(this.#deps.state.deletions.map(({ id }) => id).sort())))
  }

  /** Includes nodes that seem to be down, because a node that has just started has not yet heard from all. */
  #others(): NodeId[] {
    const { table, number: own } = this.#deps.membership
    return table.nodes.flatMap(({ number, state }) => (number === own || state === 'left' ? [] : [number]))
  }

  /** Null if the node is down, has no bucket, or runs an earlier release. */
  #request<Name extends keyof Requests>(node: NodeId, name: Name, body: Requests[Name][0]): Promise<Requests[Name][1] | null> {
    return this.#deps.bus.request(`history.${node}.${name}`, { body }, deadlinesMs[name]).then(
      (response) => JSON.parse(response.body as string) as Requests[Name][1],
      () => null,
    )
  }

  #serve<Name extends keyof Requests>(name: Name, handler: (body: Requests[Name][0]) => Promise<Requests[Name][1]>): () => void {
    const { bus, membership } = this.#deps
    return bus.subscribe(`history.${membership.number}.${name}`, ({ body }, reply) => {
      handler(body as Requests[Name][0]).then(
        (response) => reply.send({ body: JSON.stringify(response) }),
        (thrown: unknown) => reply.fail(thrown),
      )
    })
  }
}
