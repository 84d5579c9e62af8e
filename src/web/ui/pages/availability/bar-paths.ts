// The shapes of a target's daily bars. All days share one SVG path for each state, so a long list has few elements.
import type { Durations, TargetAvailability } from '../../../../../protocols/http/availability/reports.ts'

/** In the order in which a bar stacks them, from the top. */
export const barStates = ['down', 'maintenance', 'unknown', 'up'] as const
export type BarState = (typeof barStates)[number]
type Amounts = Readonly<Record<BarState, number>>

/** In units of the SVG. */
export const dayWidth = 10
export const fullHeight = 100
const gap = 2
/** Days with downtime are taller, so that they stand out without colour, too. */
const usualHeight = 72
/** One failed check must be visible. */
const troubleHeightMin = 36

const amountsOf = ({ downMs, maintenanceMs, unknownMs, upMs }: Durations): Amounts => ({
  down: downMs,
  maintenance: maintenanceMs,
  unknown: unknownMs,
  up: upMs,
})

/** Times, or the runs of a cron job. A day without a run is drawn like an unknown one. */
function amountsByDay({ days, runs }: Pick<TargetAvailability, 'days' | 'runs'>): Amounts[] {
  if (runs === null) return days.map(amountsOf)
  return runs.days.map(({ onTime, late, failed }) => ({
    down: late + failed,
    maintenance: 0,
    unknown: onTime + late + failed === 0 ? 1 : 0,
    up: onTime,
  }))
}

/** The height of each part of a bar. */
export function partHeights(amounts: Amounts): Amounts {
  const total = barStates.reduce((sum, state) => sum + amounts[state], 0)
  if (total === 0) return { ...amounts, unknown: usualHeight }

  const baseOf = (amount: number): number => (amount > 0 ? troubleHeightMin : 0)
  const downBase = baseOf(amounts.down)
  const maintenanceBase = baseOf(amounts.maintenance)
  const rest = (amounts.down > 0 ? fullHeight : usualHeight) - downBase - maintenanceBase
  const partOf = (amount: number): number => Math.round((rest * amount) / total)
  return {
    down: downBase + partOf(amounts.down),
    maintenance: maintenanceBase + partOf(amounts.maintenance),
    unknown: partOf(amounts.unknown),
    up: partOf(amounts.up),
  }
}

export function barPaths(target: Pick<TargetAvailability, 'days' | 'runs'>): Readonly<Record<BarState, string>> {
  const paths = { down: '', maintenance: '', unknown: '', up: '' }
  const barWidth = dayWidth - gap
  for (const [day, amounts] of amountsByDay(target).entries()) {
    const heights = partHeights(amounts)
    let bottom = fullHeight
    for (const state of barStates.toReversed()) {
      if (heights[state] === 0) continue
      paths[state] += `M${day * dayWidth + gap / 2} ${bottom}v-${heights[state]}h${barWidth}V${bottom}z`
      bottom -= heights[state]
    }
  }
  return paths
}
