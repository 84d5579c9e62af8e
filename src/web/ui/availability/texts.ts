// The figures of a report in words, for the page Availability and the panel of dashboards.
import {
  availabilityPercent,
  percentWithMaintenance,
  printPercent,
  type CronRuns,
  type Durations,
  type ReportedKind,
  type ReportedTarget,
  type TargetAvailability,
} from '../../../../protocols/http/availability/reports.ts'
import { countText, durationText, tellingLabels, timeText } from '../text.ts'

export const kindNames: Readonly<Record<ReportedKind, string>> = {
  site: 'site',
  tcp: 'port',
  tls: 'TLS port',
  ping: 'ping',
  probe: 'probe',
  cron: 'cron job',
  machine: 'machine',
  exporter: 'exporter',
}

/** Leaves out the usual scheme, to save room. */
export const shortName = ({ name }: ReportedTarget): string => name.replace(/^https:\/\//, '')

/** `2026-12-21 03:02`. */
export const minuteText = (ms: number): string => timeText(ms).slice(0, -':ss'.length)

export const runCount = ({ onTime, late, failed }: CronRuns): number => onTime + late + failed

/** `99.96 %`, or `29 of 31 on time` for a cron job. */
export function figureText({ total, runs }: TargetAvailability): string {
  if (runs === null) return printPercent(availabilityPercent(total))
  const count = runCount(runs.total)
  return count === 0 ? 'no runs' : `${countText(runs.total.onTime)} of ${countText(count)} on time`
}

/** What must stand beside the figure: the time that it leaves out, or the runs that were not on time. */
export function figureNotes({ total, runs }: TargetAvailability): string[] {
  const notes = runs === null ? maintenanceNotes(total) : missedRunNotes(runs.total)
  return total.unknownMs > 0 ? [...notes, `${durationText(total.unknownMs)} unknown`] : notes
}

const maintenanceNotes = (total: Durations): string[] =>
  total.maintenanceMs > 0
    ? [`${durationText(total.maintenanceMs)} maintenance (${printPercent(percentWithMaintenance(total))} with it)`]
    : []

const missedRunNotes = (runs: CronRuns): string[] =>
  (['failed', 'late'] as const).filter((kind) => runs[kind] > 0).map((kind) => `${countText(runs[kind])} ${kind}`)

/** The worst come first, and those without a figure last. The sort is stable, so equal ones stay in order of name. */
export function worstFirst(targets: readonly TargetAvailability[]): TargetAvailability[] {
  const noFigure = 2
  const shareOf = (good: number, all: number): number => (all === 0 ? noFigure : good / all)
  const goodShare = ({ total, runs }: TargetAvailability): number =>
    runs === null ? shareOf(total.upMs, total.upMs + total.downMs) : shareOf(runs.total.onTime, runCount(runs.total))
  return targets.toSorted((a, b) => goodShare(a) - goodShare(b))
}

/** By id, for each target that shares its name: the labels in which they differ. */
export function distinctionsOf(targets: readonly ReportedTarget[]): ReadonlyMap<string, string> {
  const namesakes = [...Map.groupBy(targets, ({ name }) => name).values()].filter((group) => group.length > 1)
  return new Map(
    namesakes.flatMap((group) => {
      const differs = (name: string): boolean => new Set(group.map(({ labels }) => labels[name])).size > 1
      const names = tellingLabels(group.map(({ labels }) => labels)).filter(differs)
      return group.map(({ id, labels }) => {
        const pairs = names.filter((name) => name in labels).map((name) => `${name}=${labels[name]}`)
        return [id, pairs.join(' ')] as const
      })
    }),
  )
}
