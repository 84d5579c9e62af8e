// The label `__promhive_node__` names the node that scrapes a local target, such as localhost:9100. This file copies
// that choice into the table (`localInstances`), so that nodes that do not see the label choose the same machine. Such
// nodes have not loaded the label yet. Because of this record, a target also keeps its machine when the label is
// removed.
//
// A record is a pair of the hash of a target's labels and the number of its node.
import { localInstancesMax, withRecords } from '../../cluster/placement/local-records.ts'
import { nodeNamed, type Machines } from '../../cluster/placement/local-targets.ts'
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import type { ClusterTable, LocalInstance } from '../../protocols/bus/cluster-table.ts'
import type { LocalTable } from './local-table.ts'
import { heartbeatEveryMs } from './timers.ts'

const keyOf = ({ hash, node }: LocalInstance): string => `${hash} ${node}`

export class LabelRecords {
  readonly #localTable: Pick<LocalTable, 'change'>
  /**
   * The keys of the records that this node has already written or found in the table. Each of them replaces another
   * record only once, so that two nodes with different labels do not overwrite each other's records for ever.
   */
  #writtenKeys: ReadonlySet<string> = new Set()
  #isWriting = false

  constructor(localTable: Pick<LocalTable, 'change'>) {
    this.#localTable = localTable
  }

  /** Writes the records that the labels of these targets call for. If the write fails, the next call tries again. */
  async poll(table: ClusterTable, { nodes }: Machines, targets: readonly WorkItem[]): Promise<void> {
    if (this.#isWriting) return

    const wanted = targets.flatMap(({ local, nodeLabel, labelsHash }) => {
      const isLocalTarget = local !== undefined
      if (!isLocalTarget || nodeLabel === undefined) return []
      const node = nodeNamed(nodes, nodeLabel)
      return node === undefined ? [] : [{ hash: labelsHash!, node: node.number }]
    })

    this.#isWriting = true
    try {
      const computeChange = (newest: ClusterTable): Partial<ClusterTable> | null => this.#withWanted(newest, wanted)
      if (computeChange(table) !== null) await this.#localTable.change(computeChange, heartbeatEveryMs)
      this.#writtenKeys = new Set(wanted.map(keyOf))
    } catch {
      // NATS is unavailable, or this process may no longer act as a member
    } finally {
      this.#isWriting = false
    }
  }

  /** The change of the table that adds or replaces the wanted records; null if none is needed or fits. */
  #withWanted({ localInstances = [] }: ClusterTable, wanted: readonly LocalInstance[]): Partial<ClusterTable> | null {
    const nodeByHash = new Map(localInstances.map(({ hash, node }) => [hash, node]))
    const room = Math.max(0, localInstancesMax - localInstances.length)

    const added = wanted.filter(({ hash }) => !nodeByHash.has(hash)).slice(0, room)
    const conflicting = wanted.filter(({ hash, node }) => nodeByHash.has(hash) && nodeByHash.get(hash) !== node)
    const replacing = conflicting.filter((record) => !this.#writtenKeys.has(keyOf(record)))
    const changes = [...added, ...replacing]
    return changes.length === 0 ? null : { localInstances: withRecords(localInstances, changes) }
  }
}
