// Gives a report the samples, targets and incidents of this server, as far as its caller may see them.
import { parseObjectivePercent } from '../../../protocols/http/availability/objectives.ts'
import type { Caller } from '../../analysis/availability/service.ts'
import { narrowingAdvice } from '../../analysis/availability/selection.ts'
import type { ConfiguredTarget, ReportSource } from '../../analysis/availability/source.ts'
import { kindOfCheck } from '../../analysis/availability/kinds.ts'
import { sitesJob } from '../../config/init-layout.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { sliceMs } from '../../core/base/slices.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { labelValue } from '../../core/model/labels.ts'
import { Scope } from '../../core/model/scope.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { settingLabels } from '../../core/model/targets/setting-labels.ts'
import { checkLabel, kindOfAddress } from '../../ingest/checks/definition.ts'
import { withoutExternalLabels } from '../../promql/external-labels.ts'
import { Read } from '../../storage/query/queryable.ts'
import { withScope } from '../../storage/query/scoped-queryable.ts'
import { runsOfSeries } from '../../storage/shards/shared/series-runs.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import { noLimit } from '../../web/api/prometheus/parameters.ts'
import type { ReadDependencies } from '../prometheus/read-backend.ts'
import { isInHive } from '../prometheus/settings.ts'
import { exporterSignals } from './exporter-signals.ts'

export type SourceDependencies = ReadDependencies &
  Readonly<{ knownTargets: () => TargetLookup; scopeLabel: () => string }>
export type SourceBackends = Pick<ApiBackend, 'series' | 'incidents'>

/** The most that one page of incidents has, and the most outages in a list. */
const incidentsMax = 1_000

const closed = ({ startMs, endMs }: HalfOpenRange) => ({ startMs, endMs: endMs - 1 })

export function openSource(deps: SourceDependencies, backends: SourceBackends, caller: Caller): ReportSource {
  const { settings, clock } = deps
  const { cancellation } = caller
  const scope = storedScopeOf(deps, caller.scope)
  const queryable = withScope(deps.queries().queryable, scope?.matchers)
  const warnings = new Set<string>()
  let pausedMs = clock.monotonicMs()

  const readAll = <T>(work: (read: Read) => Promise<T>): Promise<T> =>
    backends.series.reserving(cancellation, narrowingAdvice, async (reservation) => {
      const read = new Read(reservation)
      const result = await work(read)
      // Missing samples would look like unknown time, and so could hide an outage
      if (read.isKnownIncomplete)
        throw new PromhiveError('UNAVAILABLE', `cannot report availability: ${read.lacks.join('; ')}`)
      for (const warning of read.warnings) warnings.add(warning)
      return result
    })

  return {
    configured: configuredTargets(deps.knownTargets()).filter(({ labels }) => scope?.includes(labels) ?? true),
    exporterSignals: exporterSignals(),
    isHive: isInHive(settings.flags),
    replicaLabels: settings.flags['query.replica-label'],
    tenantLabel: deps.scopeLabel(),
    series: (matchers, range, limit) =>
      readAll((read) => queryable.series({ matchers, ...closed(range), limit }, read)),
    async liveSeries(matchers, range) {
      const request = { matchers, ...closed(range), limit: noLimit }
      return (await readAll((read) => queryable.latest(request, read))).flatMap(({ labels }) => labels)
    },
    async runs(matchers, range, samplesMax = Infinity) {
      const request = { matchers, ...closed(range), samplesMax, asRuns: true }
      const responses = await readAll((read) => queryable.samples(request, read))
      return responses.flat().map((series) => ({ labels: series.labels, runs: runsOfSeries(series) }))
    },
    async incidents(selector, range) {
      const states = ['firing', 'resolved'] as const
      const filter = { ...closed(range), selectors: [selector], receiver: '', states, isUndelivered: false }
      try {
        const page = { limit: incidentsMax, after: '' }
        return (await backends.incidents.list({ ...caller, port: 'server' }, filter, page)).data.incidents
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        warnings.add(`the incidents of these outages cannot be read: ${thrown.message}`)
        return []
      }
    },
    async pause() {
      if (cancellation.aborted) throw new PromhiveError('QUERY_CANCELED', 'the report was canceled')
      if (clock.monotonicMs() - pausedMs < sliceMs) return
      await clock.sleep(0)
      pausedMs = clock.monotonicMs()
    },
    warnings: () => [...warnings],
  }
}

/** A tenant's scope may match on an external label, which series and targets do not have. */
function storedScopeOf({ settings, loaded }: SourceDependencies, scope: Scope | null): Scope | null {
  if (scope === null || !settings.flags['query.external-labels']) return scope
  return new Scope(withoutExternalLabels(scope.matchers, loaded().config.global.externalLabels))
}

const configuredByList = new WeakMap<readonly KnownTarget[], readonly ConfiguredTarget[]>()

function configuredTargets(targets: TargetLookup): readonly ConfiguredTarget[] {
  return configuredByList.getOrInsertComputed(targets.all(), (all) => all.map(configuredTargetOf))
}

function configuredTargetOf({ labels, allLabels }: KnownTarget): ConfiguredTarget {
  const address = labelValue(allLabels, '__param_target') || labelValue(allLabels, '__address__')
  const checkKind = labelValue(allLabels, checkLabel) === '' ? null : (kindOfAddress(address) ?? 'http')
  // Other exporters also have a path /probe, so in other jobs only `probe_success` shows a blackbox exporter
  const isAddedProbe = labelValue(labels, 'job') === sitesJob && labelValue(allLabels, '__param_target') !== ''
  return {
    labels,
    address,
    kind: checkKind === null ? (isAddedProbe ? 'probe' : null) : kindOfCheck(checkKind),
    formerNames: formerNamesOf(allLabels),
    objectivePercent: parseObjectivePercent(labelValue(allLabels, settingLabels.objective)).value,
  }
}
