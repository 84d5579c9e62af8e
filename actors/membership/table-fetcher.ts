// Keeps the table of a slow node current. Its reads from NATS may all time out. It would then keep its work, and keep
// claiming shards in its heartbeats, which keeps the new leaders from acknowledging records. So it also polls the other
// nodes by HTTP, whose responses contain their table.
import type { FindOthers } from './lost-table.ts'
import type { Membership } from './membership.ts'

type LocalNode = Pick<Membership, 'table' | 'isAlive' | 'revisionOf'>

export class TableFetcher {
  readonly #localNode: LocalNode
  readonly #isSlow: () => boolean
  #isFetching = false

  constructor(localNode: LocalNode, isSlow: () => boolean) {
    this.#localNode = localNode
    this.#isSlow = isSlow
  }

  /** To be called with every heartbeat. */
  async poll(findOthers: FindOthers | null): Promise<void> {
    if (this.#isFetching || !this.#isSlow()) return
    const node = this.#localNode
    const { nodes, revision } = node.table
    const isTableOutdated = nodes.some(({ number }) => node.isAlive(number) && node.revisionOf(number) > revision)
    if (!isTableOutdated) return

    this.#isFetching = true
    await findOthers?.().catch(() => {})
    this.#isFetching = false
  }
}
