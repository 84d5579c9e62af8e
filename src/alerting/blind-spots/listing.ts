// Presents the open blind spots (faults that keep alerts from firing or being delivered) as a list and as metrics. Both
// show at most `blindSpotsPerKindMax` entries of each kind.
import type { ReportedRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { blindSpotKinds, blindSpotsPerKindMax, type BlindSpot } from '../../../protocols/http/blind-spots.ts'
import type { MetricFamily } from '../../core/base/metrics.ts'
import { compareText, labelsFromObject, labelsToObject, labelValue, type Labels } from '../../core/model/labels.ts'
import type { RuleGroup } from '../rules/options.ts'
import { blindSpotMetricName, vanishedMetricsName } from '../rules/selectors/needs.ts'

/** Names of the user's alerting rules that already cover blind spots; undefined where there is none. */
export type ExistingAlerts = Readonly<{
  /** A rule on the metric of the blind spots themselves. */
  list: string | undefined
  /** A rule on `up == 0`. */
  up: string | undefined
  /** A rule on the metric that reports vanished metrics. */
  'vanished-metric': string | undefined
  /** The rules of the form `absent(up{job="…"})`, by job. */
  byAbsentJob: ReadonlyMap<string, string>
}>

/** Matches `absent(up{job="…"})`, also with `== 1` inside, and captures the job. */
const absentJob = /^\s*absent\(up\{job="([^"]+)"\}(\s*==\s*1)?\)\s*$/
/**
 * Matches `up == 0`, also with `{job!="…"}`. A rule that selects some jobs, or counts their targets, does not match,
 * because it may not fire for the target in question.
 */
const anyTargetDown = /^\s*up(\{job!="[^"]*"\})?\s*==\s*0\s*$/

export function existingAlerts(groups: readonly RuleGroup[]): ExistingAlerts {
  // The rules of tenants do not notify the operator
  const alerts = groups
    .flatMap(({ owner, rules }) => (owner === undefined ? rules : []))
    .filter(({ kind }) => kind === 'alert')
  const findAlertName = (pattern: RegExp): string | undefined => alerts.find(({ expr }) => pattern.test(expr))?.name
  return {
    list: findAlertName(new RegExp(`\\b${blindSpotMetricName}\\b`)),
    'vanished-metric': findAlertName(new RegExp(`\\b${vanishedMetricsName}\\b`)),
    up: findAlertName(anyTargetDown),
    byAbsentJob: new Map(
      alerts.flatMap(({ name, expr }) => {
        const [, job] = absentJob.exec(expr) ?? []
        return job === undefined ? [] : [[job, name] as const]
      }),
    ),
  }
}

/** The entries that are shown, in their order. */
export function withinLimit(records: readonly ReportedRecord[]): ReportedRecord[] {
  const byKind = Map.groupBy(records.toSorted(oldestFirst), ({ kind }) => kind)
  return blindSpotKinds.flatMap((kind) => fairShare(byKind.get(kind) ?? []).sort(oldestFirst))
}

const oldestFirst = (a: ReportedRecord, b: ReportedRecord): number => a.sinceMs - b.sinceMs || compareText(a.id, b.id)

/**
 * Chooses the entries within the limit. Entries with the same subject and start make one alert. This takes one entry
 * from each alert in turn, the newest first, so that the many entries of a dead site cannot hide the next fault.
 * @param records oldest first.
 */
function fairShare(records: readonly ReportedRecord[]): ReportedRecord[] {
  const alerts = Map.groupBy(records, ({ sinceMs, report }) => `${sinceMs} ${report.subject}`)
  const newestFirst = [...alerts.values()].reverse()
  const turns = newestFirst.flatMap((alertRecords) => alertRecords.map((record, turn) => ({ record, turn })))
  turns.sort((a, b) => a.turn - b.turn)
  return turns.slice(0, blindSpotsPerKindMax).map(({ record }) => record)
}

export function entryOf({ id, kind, labels, sinceMs, report }: ReportedRecord): BlindSpot {
  return { id, kind, labels: labelsToObject(labels), since: new Date(sinceMs).toISOString(), message: report.message }
}

export function blindSpotMetrics(records: readonly ReportedRecord[], alerts: ExistingAlerts): MetricFamily[] {
  const shown = withinLimit(records)
  const countKind = (counted: readonly ReportedRecord[], kind: string) =>
    counted.filter((record) => record.kind === kind).length
  return [
    {
      name: blindSpotMetricName,
      help: 'Is 1 for each blind spot, by kind, id and subject. Senders that fell silent together have the same label since. covered_by names another alerting rule that reports the entry, and rule the dead rule that its alert must name.',
      kind: 'gauge',
      samples: shown.map((record) => ({ suffix: '', labels: metricLabels(record, alerts), value: 1 })),
    },
    {
      name: 'promhive_blind_spots_omitted',
      help: 'Number of blind spots of each kind beyond the limit of the list and of promhive_blind_spot.',
      kind: 'gauge',
      samples: blindSpotKinds.map((kind) => ({
        suffix: '',
        labels: ['kind', kind],
        value: countKind(records, kind) - countKind(shown, kind),
      })),
    },
  ]
}

/** The name of an existing alerting rule that already reports this entry; undefined if there is none. */
function coveringAlert({ kind, labels, report }: ReportedRecord, alerts: ExistingAlerts): string | undefined {
  if (kind === 'empty-job') return alerts.byAbsentJob.get(labelValue(labels, 'job'))
  return report.alsoShownBy && alerts[report.alsoShownBy]
}

/** The entry's own labels are left out, because `job` and `instance` would collide with those of the scrape. */
function metricLabels(record: ReportedRecord, alerts: ExistingAlerts): Labels {
  const { id, kind, labels, sinceMs, report } = record
  const coveredBy = coveringAlert(record, alerts)
  // `since` makes each outage a new alert. Otherwise a second site would not notify while the same jobs of a first site
  // are still silent.
  const since = kind === 'silent-sender' ? printWholeSeconds(sinceMs) : undefined
  // The covering rule has one alert for each dead rule, and `rule` lets BlindSpot find the one for this entry
  const rule = coveredBy && labelValue(labels, 'rule')
  return labelsFromObject({
    id,
    kind,
    subject: report.subject,
    ...(since && { since }),
    ...(coveredBy && { covered_by: coveredBy }),
    ...(rule && { rule }),
  })
}

const printWholeSeconds = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '')
