// Changes the table's records of which node scrapes which local targets, such as localhost:9100. local-targets.ts reads
// them. A record is a hash and a node.
//
// Normally the hash is that of the label `instance`, so that the record outlasts edits of jobs and other labels. A
// record with the hash of all of a target's labels overrides it for that target. Such records come from release 0.8,
// from `promhive cluster assign` (local-assignment.ts), or from the label `__promhive_node__`
// (actors/membership/label-records.ts).
import type { LocalInstance } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { instanceHashOf } from './local-targets.ts'
import type { WorkItem } from './work-item.ts'

/** The most records, which keeps the table small. */
export const localInstancesMax = 1_000

type Records = readonly LocalInstance[]

/**
 * Records a node for those of its targets that have no record yet. Returns null if there is nothing to add, or no room.
 * Records outlast their targets, which other nodes may still have. They are dropped only to make room.
 */
export function withScraped(records: Records, node: NodeId, scraped: readonly WorkItem[]): Records | null {
  const hashesInUse = new Set(scraped.flatMap((target) => [instanceHashOf(target), target.labelsHash!]))
  const wantedHashes = new Set(scraped.map(instanceHashOf))
  const recordedHashes = new Set(records.map(({ hash }) => hash))
  const added = Array.from(wantedHashes.difference(recordedHashes), (hash) => ({ hash, node }))

  const hasRoom = records.length + added.length <= localInstancesMax
  // To make room, the node drops its own records that none of its targets uses
  const remainingRecords = hasRoom
    ? records
    : records.filter((record) => record.node !== node || hashesInUse.has(record.hash))
  const freePlaces = Math.max(0, localInstancesMax - remainingRecords.length)
  const fittingRecords = added.slice(0, freePlaces)
  return fittingRecords.length > 0 ? [...remainingRecords, ...fittingRecords] : null
}

/** Adds records. They replace those with the same hashes. */
export function withRecords(records: Records, added: Records): Records {
  const byHash = new Map([...records, ...added].map((record) => [record.hash, record]))
  return [...byHash.values()]
}
