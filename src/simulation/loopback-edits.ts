// Simulates edits of scrape jobs whose targets are on loopback. One job is added, changed, renamed and removed, on each
// node at different times, and so in any order. A second job is never edited. Checks that only one node scrapes each of
// them, and that no edit makes a target seem down.
// A third job is edited like the first, and names a random node in the label `__promhive_node__`. Only that node may
// scrape it.
import { nodeLabelName } from '../../cluster/placement/work-item.ts'
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import { Cancel } from '../core/base/cancel.ts'
import type { Rng } from '../core/base/rng.ts'
import { intervalMs } from './configuration.ts'
import { nodeNames } from './faults.ts'
import type { DiscoveredGroup, HiveWorld } from './hive-world.ts'
import type { HivePlan } from './plan.ts'

// The targets of the second, the first and the third job
export const unedited = 'localhost:9100'
export const edited = 'localhost:9187'
export const labelled = 'localhost:9121'
/** A blackbox exporter, through which one version of the first job probes its target. */
const prober = 'localhost:9115'

const original: DiscoveredGroup = { targets: [edited], labels: { job: 'db' } }
/** The versions of the first job, as groups of HTTP service discovery. The empty one removes the job. */
const versions: readonly (readonly DiscoveredGroup[])[] = [
  [],
  [original],
  [{ targets: [edited], labels: { job: 'renamed' } }],
  [{ targets: [edited], labels: { job: 'db', team: 'new' } }],
  [{ targets: [edited], labels: { job: 'db', __metrics_path__: '/new' } }],
  [{ targets: [prober], labels: { job: 'db', instance: edited, __param_target: `http://${edited}` } }],
]
/**
 * The versions of the third job's other labels. Some have an `instance` that names a node, which `__promhive_node__`
 * must override.
 */
const labelledVersions: readonly Readonly<Record<string, string>>[] = [
  { job: 'cache' },
  { job: 'cache', team: 'new' },
  ...nodeNames.map((node) => ({ job: 'cache', instance: `${node}:9121` })),
]
/** The longest pause between two edits on a node. It is longer than nodes take to confirm that their targets differ. */
const pauseMsMax = 90_000
/** The time that all nodes get to discover and scrape the last version. */
const settleMs = 30_000

/** Schedules the edits and their checks. `report` gets the description of each violation. */
export function editLoopbackJobs(
  world: HiveWorld,
  rng: Rng,
  { faults, endMs }: Pick<HivePlan, 'faults' | 'endMs'>,
  report: (promise: string) => void,
): void {
  const lastEditMs = endMs - settleMs
  const namedNode = nodeNames[rng.below(nodeNames.length)]!
  const labelledGroup = (version: number): DiscoveredGroup => ({
    targets: [labelled],
    labels: { ...labelledVersions[version], [nodeLabelName]: namedNode },
  })

  for (const node of nodeNames) {
    const edit = (atMs: number, groups: readonly DiscoveredGroup[]): void =>
      void world.clock.after(atMs, () => world.loopbackJobs.set(node, [{ targets: [unedited] }, ...groups]))
    for (let atMs = 0; atMs < lastEditMs; atMs += rng.below(pauseMsMax))
      edit(atMs, [...versions[rng.below(versions.length)]!, labelledGroup(rng.below(labelledVersions.length))])
    edit(lastEditMs, [original, labelledGroup(0)])
  }

  watchLabelled(world, namedNode, report)
  const cutOffMs = watchScrapers(world, report)
  const lossyMs = lossyTimes(world, faults)
  world.clock.after(endMs - intervalMs, () => void checkOutages(world, endMs, [...cutOffMs, ...lossyMs], report))
}

/**
 * Returns a growing list of the times at which requests failed at random. Such failures may hit only one of the jobs.
 */
function lossyTimes(world: HiveWorld, faults: HivePlan['faults']): readonly number[] {
  const times: number[] = []
  for (const { atMs, forMs } of faults.filter(({ kind }) => kind === 'requests fail and are slow'))
    for (let sinceMs = 0; sinceMs < forMs; sinceMs += intervalMs)
      world.clock.after(atMs + sinceMs, () => void times.push(world.clock.nowMs()))
  return times
}

function watchLabelled(world: HiveWorld, namedNode: string, report: (promise: string) => void): void {
  world.network.serve(labelled, ({ from }) => {
    const membership = world.node(from)?.membership
    const name = membership && nodeOf(membership.table, membership.number)?.name
    // A replacement may have its number appended to the name
    const isNamed = name === undefined || name === namedNode || name.startsWith(`${namedNode}-`)
    if (!isNamed) report(`${from} scrapes ${labelled}, whose label names ${namedNode}`)
    return { status: 200 }
  })
}

/**
 * Checks that each loopback job is always scraped by the same node. Compares node numbers within each hive, because a
 * clone continues its node, and a second hive has its own first node.
 * @returns a growing list of the times at which a node scraped although another one had taken over its work.
 */
function watchScrapers(world: HiveWorld, report: (promise: string) => void): readonly number[] {
  const cutOffMs: number[] = []
  const firstScrapers = new Map<string, number>()
  for (const address of [unedited, edited, prober])
    world.network.serve(address, ({ from }) => {
      const membership = world.node(from)?.membership
      if (membership === undefined) return { status: 200 }

      const key = `${address === unedited ? unedited : edited} in hive ${membership.table.hive}`
      const first = firstScrapers.get(key) ?? membership.number
      firstScrapers.set(key, first)
      if (first !== membership.number) report(`${from} scrapes ${key}, which node ${first} has scraped before`)

      const isCutOff = world.nodes.some((node) => node.membership.isTakenOver(membership.number))
      if (isCutOff && address === unedited) cutOffMs.push(world.clock.nowMs())
      return { status: 200 }
    })
  return cutOffMs
}

/**
 * Both jobs scrape the same machine, so the edited job may be recorded as down only while the unedited one is.
 * @param excludedMs times that are not checked. They include those at which the machine was cut off: the other nodes
 * then record both jobs as down, and the machine's own samples later replace these only where the labels are equal.
 */
async function checkOutages(
  world: HiveWorld,
  runMs: number,
  excludedMs: readonly number[],
  report: (promise: string) => void,
): Promise<void> {
  // `last_over_time` avoids the lookback, in which a series continues after its writer has crashed
  const editedIsDown = `last_over_time(up{instance="${edited}"}[${intervalMs}ms]) == 0`
  const machineIsDown = `min_over_time(up{instance="${unedited}"}[${5 * intervalMs}ms] offset -${2 * intervalMs}ms) == 0`
  const isExcluded = excludedMs.map((atMs) => `abs(vector(time() * 1000) - ${atMs}) <= ${3 * intervalMs}`)
  const onlyEditedIsDown = [editedIsDown, machineIsDown, ...isExcluded].join(' unless on () ')
  const query = `count_over_time((${onlyEditedIsDown})[${runMs}ms:${intervalMs}ms])`

  const queries = world.nodes[0]?.roles.queries
  const result = await queries?.ruleQuery(query, world.clock.nowMs() - 2 * intervalMs, new Cancel()).catch(() => null)
  if ((result?.labels.length ?? 0) > 0) report(`${edited} was down after an edit, although its machine worked`)
}
