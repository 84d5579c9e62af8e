// Answers the API's requests about targets and rules, by asking the actors that own them.
import { parse, stringify } from 'yaml'
import { PromhiveError } from '../../core/base/errors.ts'
import { DumpMap, printYaml } from '../../core/schema/dump.ts'
import type { WrittenMetadata } from '../../../protocols/remote/written-metadata.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import type { TargetsBackend } from '../../web/api/prometheus/target-routes.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { channels, type Channel, type Pause, type RuleGroupAddress } from '../../../protocols/bus/control.ts'
import type { Loaded } from './configuration.ts'
import { countTargets, countTargetsOnce, selectTargets } from '../../web/api/prometheus/target-selection.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'

export type ControlDependencies = Readonly<{
  clock: Clock
  loaded: () => Loaded
  metadata: WrittenMetadata
  /** Whether other nodes can be asked for the metadata that they have received by remote write and OTLP. */
  isMetadataShared: () => boolean
  /** Whether all nodes can send counts of their targets, and metadata by job. */
  allCountTargets: () => boolean
  /** Sends a request to this node's actors, or in a hive to all nodes. Adds to `warnings` if some do not respond. */
  request: <Q, A>(channel: Channel<Q, A>, request: Q, warnings?: Set<string>) => Promise<A>
}>

export function rulesBackend(deps: ControlDependencies): ApiBackend['rules'] {
  // For a group that was saved by API, Grafana expects the namespace in the field `file`. This handles the groups
  // without a tenant, and scoped-backend.ts does the same for a tenant's own. `fileOf` is the reverse mapping
  const shownFile = ({ saved, file }: Pick<RuleGroup, 'saved' | 'file'>): string =>
    saved?.tenant === '' ? saved.namespace : file
  const fileOf = ({ name, file }: RuleGroupAddress): string =>
    deps.loaded().groups.find((group) => group.name === name && shownFile(group) === file)?.file ?? file
  return {
    groups: async (warnings) => {
      const running = await deps.request(channels.ruleGroups, null, warnings)
      // A group that moves to another node runs nowhere for some seconds, although its alerts still fire
      if (warnings?.size === 0 && lacksGroups(running, deps.loaded().groups))
        warnings.add(
          'partial response: some rule groups are starting or moving to another node, so their alerts are missing',
        )
      return running.map((group) => ({ ...group, file: shownFile(group) }))
    },
    evaluateNow: (address) => deps.request(channels.evaluateNow, { ...address, file: fileOf(address) }),
    pause: (address, forMs) =>
      deps.request(
        channels.pauseGroup,
        orderAt(deps.clock, { kind: 'group', of: address.name, one: fileOf(address) }, forMs),
      ),
  }
}

/** Whether a configured group is not running. Compares counts by name, because file paths may differ between nodes. */
function lacksGroups(running: readonly Pick<RuleGroup, 'name'>[], configured: readonly RuleGroup[]): boolean {
  const found = Map.groupBy(running, ({ name }) => name)
  return Map.groupBy(configured, ({ name }) => name)
    .entries()
    .some(([name, { length }]) => (found.get(name)?.length ?? 0) < length)
}

/** An order to pause. `of` names a scrape pool or rule group, and `one` is a target's URL or the group's file. */
function orderAt(clock: Clock, what: Pick<Pause, 'kind' | 'of' | 'one'>, forMs: number): Pause {
  const orderedMs = Math.round(clock.nowMs())
  return { ...what, untilMs: orderedMs + forMs, orderedMs }
}

export function targetsBackend({
  request,
  loaded,
  clock,
  allCountTargets,
  metadata,
  isMetadataShared,
}: ControlDependencies): TargetsBackend {
  return {
    // The selection is applied again to the merged responses: its limits hold for all nodes together, and a node may
    // have ignored it
    active: async (selection = {}, warnings) =>
      selectTargets(await request(channels.activeTargets, selection, warnings), selection),
    counts: async (filter, warnings) =>
      allCountTargets()
        ? countTargetsOnce((counting) => request(channels.targetCounts, counting, warnings), filter)
        : countTargets(await request(channels.activeTargets, null, warnings), filter),
    dropped: (pool = '') => request(channels.droppedTargets, pool),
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
      return stringify(job)
    },
    relabelSteps: (pool, labels) => request(channels.relabelSteps, { pool, labels }),
    metadata: (metric) => request(channels.metadata, metric),
    writtenMetadata: async (metric) =>
      isMetadataShared() ? request(channels.writtenMetadata, metric) : metadata.list(metric),
    jobMetadata: (metric) => request(allCountTargets() ? channels.jobMetadata : channels.metadata, metric),
    alertmanagers: () => request(channels.alertmanagers, null),
    scrapeNow: (address) => request(channels.scrapeNow, address),
    pause: (address, forMs) =>
      request(
        channels.pauseTargets,
        orderAt(clock, { kind: 'target', of: address.scrapePool, one: address.scrapeUrl }, forMs),
      ),
  }
}

/** Parses only one job of a printed configuration, which may have thousands. */
function printedJob(yaml: string, name: string): unknown {
  const head = printYaml([new DumpMap([['job_name', name]])])
  // A long name is wrapped onto lines with more indentation. The second test rules out a job whose name only begins
  // like this one
  const item = yaml.split(/\n(?=\S)/).find((lines) => lines.startsWith(head) && lines[head.length + 2] !== ' ')
  return item === undefined ? undefined : (parse(`${item}\n`) as unknown[])[0]
}
