// Collects the appends that a query must not see (src/storage/shared/isolation.ts). In a hive, every node writes, so each query requests a
// list of unfinished appends from every node. A list that was published in advance would hide samples that have been acknowledged since.
// The responses also say how far the logs have come, which gives the query a read index without another request.
import { hasLeft } from '../../../protocols/http/node-states.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { allRead, recordFormats } from '../../../protocols/bus/older-members.ts'
import type { AppendReport, HiddenAppends } from '../../../protocols/bus/append-report.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { sendRequest, serve } from '../../../cluster/messaging.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { ReadIndex, Visibility } from '../../storage/shared/isolation.ts'
import type { SeriesHolders } from '../../storage/shared/operations.ts'

type Hive = Readonly<{ bus: Bus; membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'isPartitioned'> }>

const deadlineMs = 500
/** How long a node that has not responded is skipped, so that not every query waits for the deadline. */
const skipMs = 3_000

/** Serves the other nodes until the bus is closed. The returned function never rejects. @param hive null for a lone node. */
export function isolationSource(
  own: () => HiddenAppends,
  clock: Clock,
  hive: Hive | null,
  holders?: SeriesHolders,
): () => Promise<Visibility> {
  if (hive === null) return async () => ({ isolation: [own()] })
  const { bus, membership } = hive
  const report = (): AppendReport => ({ ...own(), progress: holders?.progress?.() })
  serve(bus, subjects.appends(membership.number), report)
  const skippedUntilMs = new Map<number, number>()
  const request = async (node: number): Promise<AppendReport | null> => {
    if (node === membership.number || !membership.isAlive(node) || clock.monotonicMs() < (skippedUntilMs.get(node) ?? 0)) return null
    try {
      return await sendRequest(bus, subjects.appends(node), null, deadlineMs)
    } catch {
      skippedUntilMs.set(node, clock.monotonicMs() + skipMs)
      return null
    }
  }
  return async () => {
    const { table, isPartitioned } = membership
    // Older nodes ignore isolation, so disable it until all are upgraded
    if (!allRead(table, recordFormats.isolation)) return { isolation: [] }
    if (isPartitioned) return { isolation: [own()] }
    const reports = new Map(await Promise.all(table.nodes.map(async ({ number }) => [number, await request(number)] as const)))
    reports.set(membership.number, report())
    const isolation = [...reports.values()].filter((one) => one !== null).map(({ progress: _, ...hidden }) => hidden)
    return { isolation, index: readIndex(table, reports) }
  }
}

/** Returns undefined unless all members have reported their progress, and agree on the table. */
function readIndex(
  { revision, nodes, rows }: Membership['table'],
  reports: ReadonlyMap<number, AppendReport | null>,
): ReadIndex | undefined {
  const offsets = rows.map(() => 0)
  const leaders: number[] = []
  for (const node of nodes) {
    const { number } = node
    if (hasLeft(node) && reports.get(number) === null) continue
    const progress = reports.get(number)?.progress
    if (progress?.revision !== revision) return undefined
    progress.offsets.forEach((offset, shard) => (offsets[shard] = Math.max(offsets[shard]!, offset)))
    for (const shard of progress.led) leaders[shard] = number
  }
  return { revision, offsets, leaders }
}
