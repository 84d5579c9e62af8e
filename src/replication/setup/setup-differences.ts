// Compares the flags and the discovered targets of two nodes. Each node publishes a summary, which has a checksum for
// each flag that must be equal on all nodes, and for the targets of each job.
import { isNamedAfter } from '../../../cluster/placement/local-targets.ts'
import { hashOf } from '../../../cluster/placement/plan-work.ts'
import type { WorkItem } from '../../../cluster/placement/work-item.ts'
import type { SetupSummary } from '../../../protocols/bus/subjects.ts'
import { quote } from '../../core/model/labels.ts'
import type { NodeSetup } from './node-setup.ts'

export const differenceKinds = ['flags', 'jobs'] as const
type DifferenceKind = (typeof differenceKinds)[number]

/** `key` changes whenever either checksum does, so that the caller can tell how long a difference has lasted. */
export type Difference = Readonly<{ key: string; kind: DifferenceKind; warning: string }>

/** Flags that change what is stored or returned. */
const equalFlags = [
  'enable-feature',
  'query.lookback-delta',
  'query.replica-label',
  'web.remote-write-receiver.replica-label',
] as const

const differenceTexts = {
  flags: (flag: string) => `Results depend on the node: start all nodes with the same --${flag}`,
  jobs: (job: string) =>
    `Nodes discover different targets for job ${quote(job)}, so each target depends on the nodes that know it, and a removed one may still be scraped. Give all nodes the same target files and discovery servers`,
}

export function summaryOf({ settings, config, discovered, membership }: NodeSetup): SetupSummary {
  const { nats, nodes } = membership.table
  // In a hive that runs NATS itself, each node puts its own name on the targets of its machine, so these always differ
  const isOfOneNode = (target: WorkItem): boolean =>
    nats !== undefined && nodes.some((node) => isNamedAfter(target, node))

  // A job's checksum is the sum of its targets' hashes, so their order does not matter
  const jobs = new Map(config().scrapeJobs.map(({ options }) => [options.jobName, 0]))
  // `>>> 0` keeps the sum within 32 bits
  for (const { job, fullKeyHash = 0 } of discovered().targets.filter((target) => !isOfOneNode(target)))
    jobs.set(job, ((jobs.get(job) ?? 0) + fullKeyHash) >>> 0)

  // The order of a flag's values does not matter either
  const flags = equalFlags.map((name) => [name, hashOf(String(settings.flags[name]).split(',').sort().join())] as const)
  // The paths of these files may differ, so only their presence is compared
  const given = [
    ['objstore.config-file', Number(settings.hasHistory)],
    ['web.access.file', Number(settings.flags['web.access.file'] !== '')],
  ] as const
  return { node: membership.number, flags: [...flags, ...given], jobs: [...jobs] }
}

/** Flags and jobs that only one of the nodes has are left out. */
export function differencesOf(kind: DifferenceKind, own: SetupSummary, other: SetupSummary): Difference[] {
  const theirs = new Map(other[kind])
  return own[kind]
    .filter(([name, checksum]) => theirs.has(name) && theirs.get(name) !== checksum)
    .map(([name, checksum]) => ({
      key: [other.node, kind, name, checksum, theirs.get(name)].join(),
      kind,
      warning: differenceTexts[kind](name),
    }))
}
