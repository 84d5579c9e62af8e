// Warns, in the log and in the hive's status, of setups in which results depend on the node that does the work. Some
// are evident from this node's own settings, such as loopback addresses. To find the others, each node publishes a
// summary with checksums of its flags and of each job's targets, and compares it with those of the other nodes.
import { currentNodes, otherNodes } from '../../../protocols/http/node-states.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { isNamedAfter } from '../../../cluster/placement/local-targets.ts'
import { hashOf } from '../../../cluster/placement/plan-work.ts'
import type { WorkItem } from '../../../cluster/placement/work-item.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { subjects, type SetupSummary } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { MetricFamily } from '../../base/metrics.ts'
import { decodeText } from '../../base/text-file.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { quote } from '../../model/labels.ts'
import { isLoopbackUrl, machineOf } from '../../model/net/url.ts'
import { every, type Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { ReceiverCheck } from './receiver-check.ts'

/** What service discovery has found on this node, including the targets that other nodes scrape. */
export type Discovered = Readonly<{
  targets: readonly WorkItem[]
  alertmanagers: readonly Readonly<{ url: string }>[]
}>
export type SetupDependencies = Readonly<{
  settings: Settings
  isBucketDirectory: boolean
  config: () => PrometheusConfig
  discovered: () => Discovered
  receivers: Pick<ReceiverCheck, 'missing' | 'pollLoopback'>
  membership: Pick<Membership, 'number' | 'table' | 'isAlive'> & { configurationOf(node: number): string | undefined }
  bus: Bus
  clock: Clock
  logger: Logger
}>

type Difference = Readonly<{ key: string; kind: 'flags' | 'jobs'; node: string; warning: string }>

const firstDiscoveryMs = 1_000
const checkEveryMs = 10_000
/**
 * Nodes discover a change at different times, so a difference counts only after it has stayed the same for this long.
 */
const graceMs = 60_000
/** Flags that change what is stored or returned. */
const equalFlags = [
  'enable-feature',
  'query.lookback-delta',
  'query.replica-label',
  'web.remote-write-receiver.replica-label',
] as const

export class SetupWarnings {
  readonly #deps: SetupDependencies
  /** The latest summary of each node, by its number. */
  readonly #summaries = new Map<number, SetupSummary>()
  readonly #cleanups: readonly (() => void)[]
  /** When each current difference was first seen, by its key. */
  #differingSinceMs = new Map<string, number>()
  #lasting: readonly Difference[] = []
  #list: readonly string[] = []

  constructor(deps: SetupDependencies) {
    this.#deps = deps
    const afterDiscovery = deps.clock.after(firstDiscoveryMs, () => this.#check())
    this.#cleanups = [
      () => afterDiscovery.cancel(),
      subscribe(deps.bus, subjects.setup, (summary) => void this.#summaries.set(summary.node, summary)),
      every(deps.clock, checkEveryMs, () => this.#check()),
    ]
    this.#check()
  }

  get list(): readonly string[] {
    return this.#list
  }

  /** The loopback addresses of receivers to which a live node cannot connect. */
  missingReceiversOf(node: number): readonly string[] {
    const { membership, receivers } = this.#deps
    if (!this.#hasSeveralMachines || !membership.isAlive(node)) return []
    return node === membership.number ? receivers.missing : (this.#summaries.get(node)?.missingReceivers ?? [])
  }

  metrics(): MetricFamily[] {
    const countOf = (kind: string): number =>
      new Set(this.#lasting.filter((one) => one.kind === kind).map(({ warning }) => warning)).size
    return [
      {
        name: 'promhive_cluster_setup_differences',
        help: 'Flags, and jobs with their discovered targets, that have differed from those of another node for a minute.',
        kind: 'gauge',
        samples: Object.keys(differenceTexts).map((kind) => ({
          suffix: '',
          labels: ['kind', kind],
          value: countOf(kind),
        })),
      },
      {
        name: 'promhive_cluster_missing_receiver',
        help: 'Is 1 for each receiver or Alertmanager on loopback to which a node cannot connect.',
        kind: 'gauge',
        samples: this.#missingReceivers.map(({ name, address }) => ({
          suffix: '',
          labels: ['member', name, 'address', address],
          value: 1,
        })),
      },
    ]
  }

  get #hasSeveralMachines(): boolean {
    return new Set(currentNodes(this.#deps.membership.table).map(({ address }) => machineOf(address))).size > 1
  }

  get #missingReceivers(): Readonly<{ name: string; address: string }>[] {
    return currentNodes(this.#deps.membership.table).flatMap(({ number, name }) =>
      this.missingReceiversOf(number).map((address) => ({ name, address })),
    )
  }

  stop(): void {
    for (const end of this.#cleanups) end()
  }

  #check(): void {
    const { bus, clock, logger, receivers } = this.#deps
    if (this.#hasSeveralMachines) void receivers.pollLoopback()

    const discovered = this.#deps.discovered()
    const own = summaryOf(this.#deps, discovered)
    try {
      publish(bus, subjects.setup, { ...own, missingReceivers: receivers.missing })
    } catch (thrown) {
      logger.debug({ err: messageOf(thrown) }, 'Cannot publish the checksums of flags and targets')
    }

    const nowMs = clock.monotonicMs()
    const differences = [...this.#differences(own)]
    this.#differingSinceMs = new Map(differences.map(({ key }) => [key, this.#differingSinceMs.get(key) ?? nowMs]))
    this.#lasting = differences.filter(({ key }) => nowMs - this.#differingSinceMs.get(key)! >= graceMs)

    const list = [...ownWarnings(this.#deps, discovered)]
    for (const [warning, same] of Map.groupBy(this.#lasting, (one) => one.warning))
      list.push(`${warning} (this node differs from ${same.map(({ node }) => node).join(', ')})`)
    for (const { name, address } of this.#missingReceivers)
      list.push(
        `The node ${name} cannot notify the receiver at ${address}. Run that server on its machine too, or use a host name`,
      )

    for (const warning of list) if (!this.#list.includes(warning)) logger.warn({}, warning)
    this.#list = list
  }

  /** The flags and jobs whose checksums differ on other live nodes. A key changes whenever either checksum does. */
  *#differences(own: SetupSummary): Iterable<Difference> {
    const { membership } = this.#deps
    for (const { number, name: node } of otherNodes(membership.table, own.node)) {
      const other = this.#summaries.get(number)
      if (other === undefined || !membership.isAlive(number)) continue

      // Targets are compared only between nodes with the same configuration. Others have a warning of their own
      const isConfiguredAlike = membership.configurationOf(number) === membership.configurationOf(own.node)
      for (const kind of isConfiguredAlike ? (['flags', 'jobs'] as const) : (['flags'] as const)) {
        const theirs = new Map(other[kind])
        for (const [name, checksum] of own[kind])
          if ((theirs.get(name) ?? checksum) !== checksum)
            yield {
              key: [number, kind, name, checksum, theirs.get(name)].join(),
              kind,
              node,
              warning: differenceTexts[kind](name),
            }
      }
    }
  }
}

export async function hasFilesystemBucket({ flags, hasHistory }: Settings, disk: Disk): Promise<boolean> {
  if (!hasHistory) return false
  const { parseObjstoreConfig } = await import('../../config/objstore/config.ts')
  const file = flags['objstore.config-file']
  return (
    parseObjstoreConfig(flags['objstore.config'] || decodeText(disk.read(file)), file).config?.kind === 'FILESYSTEM'
  )
}

const differenceTexts = {
  flags: (flag: string) => `Results depend on the node: start all nodes with the same --${flag}`,
  jobs: (job: string) =>
    `Nodes discover different targets for job ${quote(job)}, so each target depends on the nodes that know it, and a removed one may still be scraped. Give all nodes the same target files and discovery servers`,
}

/** Each node of a hive that runs NATS itself has loopback targets under its own name (managed/own-machine.ts). */
const isPinnedToNode = (target: WorkItem, { nats, nodes }: Membership['table']): boolean =>
  nats !== undefined && nodes.some((node) => isNamedAfter(target, node))

function summaryOf({ settings, config, membership }: SetupDependencies, { targets }: Discovered): SetupSummary {
  // A job's checksum is the sum of its targets' hashes, so their order does not matter
  const jobs = new Map(config().scrapeJobs.map(({ options }) => [options.jobName, 0]))
  for (const { job, fullKeyHash = 0 } of targets.filter((target) => !isPinnedToNode(target, membership.table)))
    jobs.set(job, ((jobs.get(job) ?? 0) + fullKeyHash) >>> 0)

  const flags = equalFlags.map((name) => [name, hashOf(String(settings.flags[name]).split(',').sort().join())] as const)
  // The paths of these files may differ, so only their presence is compared
  const given = [
    ['objstore.config-file', Number(settings.hasHistory)],
    ['web.access.file', Number(settings.flags['web.access.file'] !== '')],
  ] as const
  return { node: membership.number, flags: [...flags, ...given], jobs: [...jobs] }
}

function* ownWarnings(
  { settings, config, isBucketDirectory, membership }: SetupDependencies,
  discovered: Discovered,
): Iterable<string> {
  const { flags, features } = settings
  if (flags['web.enable-otlp-receiver'] && features.has('otlp-deltatocumulative'))
    yield 'Each node adds up only the OTLP deltas that it receives. Send all deltas of a series to one node, or send cumulative metrics'
  if (isBucketDirectory)
    yield 'A FILESYSTEM bucket must be the same directory on all nodes. Mount a shared file system, or use object storage'

  // The rest concerns loopback addresses. They are harmless if all nodes run on one machine, as with `npm run hive`
  if (currentNodes(membership.table).every(({ address }) => isLoopbackUrl(address))) return

  const isNamed = (target: WorkItem): boolean => membership.table.nodes.some((node) => isNamedAfter(target, node))
  const unnamed = discovered.targets.filter((target) => target.local !== undefined && !isNamed(target))
  const jobs = new Set(unnamed.map(({ job }) => `job ${quote(job)}`))
  // With the example configuration, each node scrapes only itself
  if (jobs.size > 0 && settings.example === undefined)
    yield `A target at a loopback address is scraped from only one machine. To watch the others too, use host names in ${[...jobs].join(', ')}`

  const destinations = {
    remote_write: config().remoteWrite,
    remote_read: config().remoteRead,
    alerting: discovered.alertmanagers,
  }
  const sections = Object.entries(destinations).flatMap(([section, all]) =>
    all.some(({ url }) => isLoopbackUrl(url)) ? [section] : [],
  )
  if (sections.length > 0)
    yield `A loopback address means whichever node does the work at the moment. Unless all nodes run on one machine, use host names in ${sections.join(', ')}`
}
