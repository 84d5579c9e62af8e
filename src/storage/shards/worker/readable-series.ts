// What every read of a storage worker sees: the head, the blocks, and hints, which are records that writers have sent
// directly while the log is down.
import type { SeriesSource } from '../../../core/model/samples.ts'
import { mergedSource, type SeriesPart, type SourceScope } from '../../tsdb/query/merged-source.ts'
import type { RequestContext, WorkerState } from './state.ts'

/**
 * Merges the head, the blocks and the hints into one source. `scope.hints` defaults to all current hints.
 * @param externalParts sources of series from outside this worker, such as blocks of a bucket.
 */
export function storedSeries(
  { head, blocks, hinted }: WorkerState,
  scope: SourceScope & Pick<RequestContext, 'shards'> & Readonly<{ hints?: readonly SeriesPart[] }>,
  externalParts: readonly SeriesPart[] = [],
): SeriesSource {
  return mergedSource(
    head,
    () => [...externalParts, ...blocks.parts(scope.shards), ...(scope.hints ?? hinted.parts(scope.shards))],
    scope,
  )
}
