// Estimates what a query would cost without evaluating it, by running its leaves on a few of their series. A leaf is a
// selector with the work that is done for each of its series, such as a range function.
import type { Leaf } from './leaf/leaf.ts'
import type { Plan } from './plan/node.ts'

/** Series of each selector that are read for an estimate. */
const sampledMax = 50

/** All leaves of a plan, changed to return only statistics. */
export function sampledLeaves(plan: Plan): readonly Leaf[] {
  return standaloneLeaves(plan).map((leaf) => ({ ...leaf, sampledMax, wantsVector: false, aggregates: [] }))
}

/**
 * All leaves of a plan. Arguments that only an evaluation would give are set to 0.5, because they do not change what is
 * read.
 */
export function standaloneLeaves({ leaves }: Plan): readonly Leaf[] {
  return leaves.map(({ leaf, params }) => {
    const { work, grid } = leaf
    if (work.kind !== 'range' || params.length === 0) return leaf
    const halves = params.map(() => new Float64Array(grid.steps).fill(0.5))
    return { ...leaf, work: { ...work, call: { ...work.call, params: halves } } }
  })
}
