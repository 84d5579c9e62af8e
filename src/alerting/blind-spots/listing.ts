// Presents the open blind spots (faults that keep alerts from firing or being delivered) as a list and as metrics. Both
// show at most `blindSpotsPerKindMax` entries of each kind.
import type { Note, ReportedRecord } from '../../../protocols/bus/blind-spot-records.ts'
import {
  blindSpotKinds,
  blindSpotsPerKindMax,
  isServerFault,
  type BlindSpot,
  type BlindSpotKind,
  type BlindSpotNote,
} from '../../../protocols/http/blind-spots.ts'
import type { MetricFamily } from '../../core/base/metrics.ts'
import { printIsoSeconds } from '../../core/base/time/text.ts'
import {
  compareText,
  labelPairs,
  labelsFromObject,
  labelsToObject,
  labelValue,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import { blindSpotMetricName } from '../rules/selectors/needs.ts'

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

/** The notes that are shown. Those with the same text and start become one, which has their common labels. */
export function shownNotes(notes: readonly (Note & Readonly<{ kind: BlindSpotKind }>)[]): BlindSpotNote[] {
  const newestFirst = notes.toSorted((a, b) => b.sinceMs - a.sinceMs || compareText(a.message, b.message))
  const groups = [...Map.groupBy(newestFirst, ({ sinceMs, message }) => `${sinceMs} ${message}`).values()]
  return blindSpotKinds
    .flatMap((kind) => groups.filter(([first]) => first!.kind === kind).slice(0, blindSpotsPerKindMax))
    .sort(([a], [b]) => b!.sinceMs - a!.sinceMs)
    .map((group) => {
      const { kind, labels, sinceMs, message } = group[0]!
      const common = [...labelPairs(labels)].filter(([name, value]) =>
        group.every((note) => labelValue(note.labels, name) === value),
      )
      return { kind, labels: labelsToObject(common.flat()), since: new Date(sinceMs).toISOString(), message }
    })
}

export function blindSpotMetrics(records: readonly ReportedRecord[]): MetricFamily[] {
  const shown = withinLimit(records)
  const countKind = (counted: readonly ReportedRecord[], kind: string) =>
    counted.filter((record) => record.kind === kind).length
  const sampleOf = (record: ReportedRecord) => ({
    suffix: '',
    labels: withLabel(alertLabelsOf(record), 'id', record.id),
    value: 1,
  })
  return [
    {
      name: blindSpotMetricName,
      help: 'Is 1 for each blind spot that is no fault of the server, by kind, id and subject. Senders that fell silent together have the same label since.',
      kind: 'gauge',
      samples: shown.filter(({ kind }) => !isServerFault(kind)).map(sampleOf),
    },
    // Users' rules on the first metric have a text for each of its kinds, which would be wrong for these
    {
      name: 'promhive_server_fault',
      help: 'Is 1 for each blind spot that is a fault of the server itself, by kind, id and subject.',
      kind: 'gauge',
      samples: shown.filter(({ kind }) => isServerFault(kind)).map(sampleOf),
    },
    {
      name: 'promhive_blind_spots_omitted',
      help: 'Number of blind spots of each kind beyond the limit of the list and of its metrics.',
      kind: 'gauge',
      samples: blindSpotKinds.map((kind) => ({
        suffix: '',
        labels: ['kind', kind],
        value: countKind(records, kind) - countKind(shown, kind),
      })),
    },
  ]
}

/**
 * What tells alerts apart. The entry's own labels are left out: a dead site would be hundreds of alerts, and in the
 * metrics `job` and `instance` would collide with those of the scrape.
 */
export function alertLabelsOf({ kind, sinceMs, report }: ReportedRecord): Labels {
  // `since` makes each outage a new alert. Otherwise a second site would not notify while the same jobs of a first site
  // are still silent.
  const since = kind === 'silent-sender' ? printIsoSeconds(sinceMs) : undefined
  return labelsFromObject({ kind, subject: report.subject, ...(since && { since }) })
}
