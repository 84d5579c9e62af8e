// Results of queries as tests want them: of several shards in one thread, and as JSON.
import { JsonBytes } from '../../../src/core/model/json-bytes.ts'
import { Evaluation, packLeafResult, runLeaf, unpackLeafResult } from '../../../src/promql/engine.ts'
import { queryValueSteps } from '../../../src/promql/result-json.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'

/**
 * What a coordinator does with shards: each source has its own series, and leaf results are packed as for another
 * thread.
 */
export function runQuerySharded(plan, sources, budget) {
  const evaluation = new Evaluation(plan, budget)
  for (const stage of plan.stages)
    for (const index of stage) {
      const leaf = evaluation.leaf(index)
      evaluation.provide(
        index,
        sources.map((source) => unpackLeafResult(packLeafResult(runLeaf(leaf, source, budget)).message)),
      )
    }
  return evaluation.result()
}

/** `{"resultType":…,"result":…}`. */
export function encodeQueryValue(value, asColumns = false) {
  const out = new JsonBytes()
  finishSteps(queryValueSteps(value, out, null, asColumns))
  return out.copy()
}
