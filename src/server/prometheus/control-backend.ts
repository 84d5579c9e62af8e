// Answers the API's requests about targets and rules, by asking the actors that own them.
import { PromhiveError } from '../../core/base/errors.ts'
import { DumpMap, printYaml } from '../../core/schema/dump.ts'
import type { WrittenMetadata } from '../../../protocols/remote/written-metadata.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import type { TargetsBackend } from '../../web/api/prometheus/target-routes.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { channels, type Channel, type Pause, type RuleGroupAddress } from '../../../protocols/bus/control.ts'
import type { Loaded } from './configuration.ts'
import { countTargetsOnce, selectTargets } from '../../web/api/prometheus/target-selection.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { recentlyRemoved } from '../targets/tombstones.ts'

export type ControlDependencies = Readonly<{
  clock: Clock
  loaded: () => Loaded
  metadata: WrittenMetadata
  isHive: boolean
  /** Sends a request to this node's actors, or in a hive to all nodes. Adds to `warnings` if some do not respond. */
  request: <Q, A>(channel: Channel<Q, A>, request: Q, warnings?: Set<string>) => Promise<A>
}>

/** In a request for metadata, this stands in place of a metric's name. */
export const allMetrics = ''
const allPools = ''

/**
 * The `file` of a group in responses. For a group that was saved by API, Grafana expects its namespace there. This
 * handles the groups without a tenant, and scoped-backend.ts does the same for the groups of a tenant.
 */
function shownFile({ saved, file }: Pick<RuleGroup, 'saved' | 'file'>): string {
  const isSavedWithoutTenant = saved?.tenant === ''
  return isSavedWithoutTenant ? saved.namespace : file
}

export function rulesBackend(deps: ControlDependencies): ApiBackend['rules'] {
  // The reverse of `shownFile`, for the address that a client sends
  const actualFile = ({ name, file }: RuleGroupAddress): string =>
    deps.loaded().groups.find((group) => group.name === name && shownFile(group) === file)?.file ?? file
  return {
    groups: async (warnings, selection) => {
      const running = await deps.request(channels.ruleGroups, selection ?? null, warnings)
      // A group that moves to another node runs nowhere for some seconds, although its alerts still fire
      if (warnings?.size === 0 && lacksGroups(running, deps.loaded().groups))
        warnings.add(
          'partial response: some rule groups are starting or moving to another node, so their alerts are missing',
        )
      return running.map((group) => ({ ...group, file: shownFile(group) }))
    },
    evaluateNow: (address) => deps.request(channels.evaluateNow, { ...address, file: actualFile(address) }),
    pause: (address, forMs) => {
      const group = { kind: 'group', of: address.name, one: actualFile(address) } as const
      return pause(deps, channels.pauseGroup, group, forMs)
    },
  }
}

/** Whether a configured group is not running. Compares counts by name, because file paths may differ between nodes. */
function lacksGroups(running: readonly Pick<RuleGroup, 'name'>[], configured: readonly RuleGroup[]): boolean {
  const runningByName = Map.groupBy(running, ({ name }) => name)
  // The group of a service is not listed while it is dormant
  const expected = configured.filter(({ needsMetric }) => needsMetric === undefined)
  for (const [name, configuredGroups] of Map.groupBy(expected, ({ name }) => name)) {
    const runningCount = runningByName.get(name)?.length ?? 0
    if (runningCount < configuredGroups.length) return true
  }
  return false
}

/**
 * Pauses targets or rule groups, and returns their new status. If none is found, no pause is ordered: it would hit one
 * that appears later, or one on a node that cannot be asked now. The end of a pause is always ordered.
 * @param subject `of` names a scrape pool or rule group, and `one` is a target's URL or the group's file.
 */
async function pause<Status>(
  { clock, request }: Pick<ControlDependencies, 'clock' | 'request'>,
  channel: Channel<Pause, readonly Status[]>,
  subject: Pick<Pause, 'kind' | 'of' | 'one'>,
  forMs: number,
): Promise<readonly Status[]> {
  // An order from 1970 finds the same targets or groups, but has expired, so no node keeps it
  const lookup = { ...subject, untilMs: 0, orderedMs: 0 }
  if (forMs > 0 && (await request(channel, lookup)).length === 0) return []

  const orderedMs = Math.round(clock.nowMs())
  return request(channel, { ...subject, untilMs: orderedMs + forMs, orderedMs })
}

export function targetsBackend({ request, loaded, clock, metadata, isHive }: ControlDependencies): TargetsBackend {
  return {
    // The selection is applied again to the merged responses: its limits hold for all nodes together, and a node may
    // have ignored it
    active: async (selection = {}, warnings) =>
      selectTargets(await request(channels.activeTargets, selection, warnings), selection),
    counts: async (filter, warnings) =>
      countTargetsOnce((counting) => request(channels.targetCounts, counting, warnings), filter),
    dropped: (pool = allPools) => request(channels.droppedTargets, pool),
    droppedCounts: () => request(channels.droppedCounts, null),
    scrapePools: () => request(channels.scrapePools, null),
    discoveryTroubles: () => request(channels.discoveryTroubles, null),
    scrapePoolConfig(pool) {
      // Jobs from `scrape_config_files` are not part of the printed configuration, and have a text of their own
      const included = loaded().config.includedJobYaml.get(pool)
      if (included !== undefined) return included
      const job = printedJob(loaded().config.yaml, pool)
      if (job === undefined)
        throw new PromhiveError('NOT_FOUND', `unable to find a scrape config with the name ${JSON.stringify(pool)}`)
      return job
    },
    relabelSteps: (pool, labels) => request(channels.relabelSteps, { pool, labels }),
    removed: async (instances) => recentlyRemoved(instances, loaded().config.file, clock.nowMs()),
    metadata: (metric) => request(channels.metadata, metric),
    writtenMetadata: async (metric) => (isHive ? request(channels.writtenMetadata, metric) : metadata.list(metric)),
    jobMetadata: (metric) => request(channels.jobMetadata, metric),
    alertmanagers: () => request(channels.alertmanagers, null),
    scrapeNow: (address) => request(channels.scrapeNow, address),
    pause: (address, forMs) => {
      const target = { kind: 'target', of: address.scrapePool, one: address.scrapeUrl } as const
      return pause({ clock, request }, channels.pauseTargets, target, forMs)
    },
  }
}

/** Cuts one job out of a printed configuration, which may have thousands. */
function printedJob(yaml: string, name: string): string | undefined {
  // The text `- job_name: NAME`, with its line break
  const nameLines = printYaml([new DumpMap([['job_name', name]])])
  // A long name is wrapped onto lines that have more indentation than the job's fields
  const fieldIndent = 2
  const hasLongerName = (item: string): boolean => item[nameLines.length + fieldIndent] === ' '

  const unindentedItems = yaml.split(/\n(?=\S)/)
  const jobText = unindentedItems.find((item) => item.startsWith(nameLines) && !hasLongerName(item))
  // Turns the item of the list into a document
  return jobText && `${jobText.replace(/\n$/, '').replace(/(^|\n)[- ] /g, '$1')}\n`
}
