// Keeps an import of rounded values from running before Promhive receives the series. The values could not be compared
// with the exact ones that arrive later (rounding.ts), and would leave false counter resets.
import { PromhiveError } from '../../../core/base/errors.ts'
import { withMargins, type NeighbourReader } from './neighbours.ts'
import { joinRuns, mergeRuns, removeRuns, type RunDependencies } from './runs.ts'
import type { Window, WindowReader } from './windows.ts'

type Reader = Pick<WindowReader, 'readNewest'>
type Dependencies = RunDependencies & Readonly<{ readNeighbours: NeighbourReader; nowMs: number }>

/**
 * Returns a reader that throws BAD_REQUEST if the source's newest samples are rounded and recent, and Promhive has none
 * of their series. Series that ended long ago pass, because no exact sample can follow them closely.
 */
export function requiringContinuedSeries(reader: Reader, deps: Dependencies): Reader {
  let isChecked = false
  return {
    async readNewest(range) {
      const window = await reader.readNewest(range)
      if (isChecked || window.samples === 0) return window

      isChecked = true
      const isRecent = withMargins(window.range).endMs > deps.nowMs
      if (!window.isRounded || !isRecent || (await hasStoredSeries(window, deps))) return window
      throw new PromhiveError(
        'BAD_REQUEST',
        "Promhive has none of the source's newest series, so the source's rounding would cause false counter resets " +
          'when they arrive. Let Promhive receive them first, or give --force if it never will.',
      )
    },
  }
}

async function hasStoredSeries({ range, runs, series }: Window, deps: Dependencies): Promise<boolean> {
  const stored = joinRuns(await deps.readNeighbours(range), deps)
  const countSeries = (names: readonly string[]): number => mergeRuns(names, deps).reduce((count) => count + 1, 0)
  try {
    // A series that both have counts only once in their union
    return countSeries([...runs, ...stored]) < series + countSeries(stored)
  } finally {
    removeRuns(stored, deps)
  }
}
