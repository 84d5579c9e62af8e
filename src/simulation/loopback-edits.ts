// Simulates edits of scrape jobs whose targets are on loopback. Checks that only one machine scrapes each job, and that
// no edit makes a target seem down. There are three jobs:
//
//   edited     is added, changed, renamed and removed, on each node at different times, and so in any order
//   unedited   never changes
//   labelled   is edited too, and names a random node in the label `__promhive_node__`. Only that node may scrape it
import { nodeLabelName } from '../../cluster/placement/work-item.ts'
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import { Cancel } from '../core/base/cancel.ts'
import type { Rng } from '../core/base/rng.ts'
import { intervalMs } from './configuration.ts'
import { nodeNames } from './faults.ts'
import type { DiscoveredGroup, HiveWorld } from './hive-world.ts'
import type { HivePlan } from './plan.ts'

export const uneditedTarget = 'localhost:9100'
export const editedTarget = 'localhost:9187'
export const labelledTarget = 'localhost:9121'
/** A blackbox exporter, through which one version of the edited job probes its target. */
const prober = 'localhost:9115'

const original: DiscoveredGroup = { targets: [editedTarget], labels: { job: 'db' } }
/** The versions of the edited job, as groups of HTTP service discovery. The empty one removes the job. */
const versions: readonly (readonly DiscoveredGroup[])[] = [
  [],
  [original],
  [{ targets: [editedTarget], labels: { job: 'renamed' } }],
  [{ targets: [editedTarget], labels: { job: 'db', team: 'new' } }],
  [{ targets: [editedTarget], labels: { job: 'db', __metrics_path__: '/new' } }],
  [{ targets: [prober], labels: { job: 'db', instance: editedTarget, __param_target: `http://${editedTarget}` } }],
]
/**
 * The versions of the labelled job's other labels. Some have an `instance` that names a node, which `__promhive_node__`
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

/** Takes the description of a violation. */
type Report = (description: string) => void

/** Schedules the edits and their checks. */
export function editLoopbackJobs(
  world: HiveWorld,
  rng: Rng,
  { faults, endMs }: Pick<HivePlan, 'faults' | 'endMs'>,
  report: Report,
): void {
  const lastEditMs = endMs - settleMs
  const namedNode = nodeNames[rng.below(nodeNames.length)]!
  const labelledGroup = (version: number): DiscoveredGroup => ({
    targets: [labelledTarget],
    labels: { ...labelledVersions[version], [nodeLabelName]: namedNode },
  })

  for (const node of nodeNames) {
    const edit = (atMs: number, groups: readonly DiscoveredGroup[]): void =>
      void world.clock.after(atMs, () => world.loopbackJobs.set(node, [{ targets: [uneditedTarget] }, ...groups]))
    for (let atMs = 0; atMs < lastEditMs; atMs += rng.below(pauseMsMax)) {
      const editedGroups = versions[rng.below(versions.length)]!
      const labelledVersion = rng.below(labelledVersions.length)
      edit(atMs, [...editedGroups, labelledGroup(labelledVersion)])
    }
    // In the end, all nodes have the same versions
    const firstVersion = 0
    edit(lastEditMs, [original, labelledGroup(firstVersion)])
  }

  watchLabelled(world, namedNode, report)
  const cutOffMs = watchScrapers(world, report)
  const briefMs = timesOfBriefOutages(world, faults)
  world.clock.after(endMs - intervalMs, () => void checkOutages(world, endMs, [...cutOffMs, ...briefMs], report))
}

/**
 * Returns a growing list of the times at which an outage may hit only one of the jobs: requests fail at random, or the
 * machine's node has been drained, and its replacement joins within an interval.
 */
function timesOfBriefOutages(world: HiveWorld, faults: HivePlan['faults']): readonly number[] {
  const times: number[] = []
  const causes = faults.filter(({ kind }) => kind === 'requests fail and are slow' || kind === 'nodes are replaced')
  for (const { atMs, forMs } of causes)
    for (let sinceMs = 0; sinceMs < forMs; sinceMs += intervalMs)
      world.clock.after(atMs + sinceMs, () => void times.push(world.clock.nowMs()))
  return times
}

function watchLabelled(world: HiveWorld, namedNode: string, report: Report): void {
  world.network.serve(labelledTarget, ({ from }) => {
    const membership = world.node(from)?.membership
    const name = membership && nodeOf(membership.table, membership.number)?.name
    // A node that replaces another may have its number appended to the name
    const isAllowed = name === undefined || name === namedNode || name.startsWith(`${namedNode}-`)
    if (!isAllowed) report(`${from} scrapes ${labelledTarget}, whose label names ${namedNode}`)
    return { status: 200 }
  })
}

/**
 * Checks that each loopback job stays with its node, which a clone continues, or with its machine, on which a new node
 * may replace a drained one. Compares within each hive, because a second hive numbers its nodes anew.
 * @returns a growing list of the times at which a node scraped although another one had taken over its work.
 */
function watchScrapers(world: HiveWorld, report: Report): readonly number[] {
  const cutOffMs: number[] = []
  const scrapers = new Map<string, Readonly<{ node: number; machine: string }>>()
  for (const address of [uneditedTarget, editedTarget, prober])
    world.network.serve(address, ({ from }) => {
      const membership = world.node(from)?.membership
      if (membership === undefined) return { status: 200 }

      // The prober stands for the edited job
      const target = address === prober ? editedTarget : address
      const key = `${target} in hive ${membership.table.hive}`
      const scraper = { node: membership.number, machine: from }
      const previous = scrapers.get(key) ?? scraper
      if (previous.node === scraper.node || previous.machine === scraper.machine) scrapers.set(key, scraper)
      else report(`${from} scrapes ${key}, which node ${previous.node} has scraped before`)

      const isCutOff = world.nodes.some((node) => node.membership.isTakenOver(membership.number))
      if (isCutOff && address === uneditedTarget) cutOffMs.push(world.clock.nowMs())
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
  report: Report,
): Promise<void> {
  // `last_over_time` avoids the lookback, in which a series continues after its writer has crashed
  const editedIsDown = `last_over_time(up{instance="${editedTarget}"}[${intervalMs}ms]) == 0`
  // The window reaches three intervals back and two ahead
  const window = `[${5 * intervalMs}ms] offset -${2 * intervalMs}ms`
  const machineIsDown = `min_over_time(up{instance="${uneditedTarget}"}${window}) == 0`
  const exclusions = excludedMs.map((atMs) => `abs(vector(time() * 1000) - ${atMs}) <= ${3 * intervalMs}`)
  const onlyEditedIsDown = [editedIsDown, machineIsDown, ...exclusions].join(' unless on () ')
  const query = `count_over_time((${onlyEditedIsDown})[${runMs}ms:${intervalMs}ms])`

  const queries = world.nodes[0]?.roles.queries
  const result = await queries?.ruleQuery(query, world.clock.nowMs() - 2 * intervalMs, new Cancel()).catch(() => null)
  const matchingSeries = result?.labels ?? []
  if (matchingSeries.length > 0) report(`${editedTarget} was down after an edit, although its machine worked`)
}
