// Finds the objective that a check had at the end of a period, and says how it has done against it.
import {
  availabilityPercent,
  type Durations,
  type TargetObjective,
} from '../../../protocols/http/availability/reports.ts'
import {
  objectiveMetrics,
  objectiveWindowMs,
  percentOfRatio,
  remainingBudget,
} from '../../../protocols/http/availability/objectives.ts'
import { labelsKey, metricNameLabel } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import type { ReportSource } from './source.ts'
import { marginMs } from './states.ts'
import { withoutName, type Target } from './targets.ts'

export type ObjectiveLookup = Readonly<{ isEmpty: boolean; percentOf: (target: Target) => number | null }>

/** A period from before a check had an objective is measured against its present one. */
export async function readObjectives(source: ReportSource, endMs: number, nowMs: number): Promise<ObjectiveLookup> {
  const series = await source.runs([equals(metricNameLabel, objectiveMetrics.ofCheck)], {
    startMs: endMs - marginMs,
    endMs,
  })
  // The last value is a staleness marker if the objective was removed, or the series belongs to a former name
  const ratios = new Map(
    series
      .map(({ labels, runs }) => [labelsKey(withoutName(labels)), runs.values.at(-1)!] as const)
      .filter(([, ratio]) => ratio > 0 && ratio < 1),
  )

  return {
    isEmpty: ratios.size === 0 && source.configured.every(({ objectivePercent }) => objectivePercent === null),
    percentOf({ configured, series }) {
      // A change of the setting shows at once, before the next check stores it
      if (configured !== null && endMs >= nowMs) return configured.objectivePercent
      const ratio = series
        .filter((entry) => entry.startMs < endMs && endMs <= entry.endMs)
        .map(({ labels }) => ratios.get(labelsKey(labels)))
        .find((found) => found !== undefined)
      return ratio === undefined ? (configured?.objectivePercent ?? null) : percentOfRatio(ratio)
    },
  }
}

export function objectiveOf(percent: number, inPeriod: Durations, inWindow: Durations): TargetObjective {
  const figure = availabilityPercent(inPeriod)
  const { upMs, downMs } = inWindow
  return {
    percent,
    windowMs: objectiveWindowMs,
    isMet: figure === null ? null : figure >= percent,
    remainingBudget: remainingBudget(percent, { good: upMs, bad: downMs }, (upMs + downMs) / objectiveWindowMs),
  }
}
