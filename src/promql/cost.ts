// Estimates what a query would cost without evaluating it, by running its leaves on a few of their series.
import type { Leaf } from './leaf/leaf.ts'
import type { Plan } from './plan/node.ts'

/** Series of each selector that are read for an estimate. */
const sampledMax = 50

/**
 * All leaves of a plan, changed to return only statistics.
 * Arguments that only an evaluation would give are set to 0.5, because they do not change what is read.
 */
export function sampledLeaves({ leaves }: Plan): readonly Leaf[] {
  return leaves.map(({ leaf, params }) => {
    const { work, grid } = leaf
    const counting = { ...leaf, sampledMax, wantsVector: false, aggregates: [] }
    if (work.kind !== 'range' || params.length === 0) return counting
    const halves = params.map(() => new Float64Array(grid.steps).fill(0.5))
    return { ...counting, work: { ...work, call: { ...work.call, params: halves } } }
  })
}
