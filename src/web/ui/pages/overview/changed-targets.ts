// Machines and sites without data stay on the overview for an hour, unless somebody has removed or renamed them.
import { useEffect, useMemo } from 'preact/hooks'
import {
  changedTargetsPath,
  leftoverTest,
  type ChangedTargets,
  type TargetRename,
} from '../../../../../protocols/http/targets/changed-targets.ts'
import { isTenant } from '../../server/caller.ts'
import { isReliable, useApiState, type LoadedApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'
import type { MachineSample } from './machine-rows.ts'

type Rows<Row> = Readonly<{ loaded: LoadedApi<unknown>; all: readonly Row[]; renames: readonly TargetRename[] }>

const noChanges: ChangedTargets = { removed: [], renames: [] }

/**
 * Leaves out the rows of removed and renamed targets. After a restart, these may still show their last state.
 * @param rowsOf is called again only if it or the samples change.
 */
export function useWithoutLeftovers<Row extends Readonly<{ labels: LabelSet }>>(
  loaded: LoadedApi<Readonly<{ result: readonly MachineSample[] }>>,
  rowsOf: (samples: readonly MachineSample[]) => readonly Row[],
  hasNoData: (row: Row) => boolean,
): Rows<Row> {
  const samples = loaded.answer?.data.result ?? []
  const all = useMemo(() => rowsOf(samples), [loaded.answer, rowsOf])
  const changes = useApiState<ChangedTargets>(changedTargetsPath, {
    everyMs: 15_000,
    // Added targets belong to no tenant
    isEnabled: all.length > 0 && !isTenant,
  })
  // A row that has just lost its data may be due to a change that the last answer lacks
  const withoutDataCount = all.filter(hasNoData).length
  useEffect(() => {
    if (withoutDataCount > 0 && changes.answer !== null) changes.again()
  }, [withoutDataCount])

  // If the request fails, all rows stay
  const data = changes.answer?.data ?? noChanges
  const isPending = changes.isWanted && changes.state === 'loading'
  const remaining = useMemo(() => {
    const isLeftover = leftoverTest(data)
    // The rows are made anew, because a leftover would count as a namesake of its successor, and get its alerts
    const hasLeftovers = all.some(({ labels }) => isLeftover(labels))
    const rows = hasLeftovers ? rowsOf(samples.filter(({ metric }) => !isLeftover(metric))) : all
    return rows.filter((row) => !(isPending && hasNoData(row)))
  }, [all, isPending, data])

  // Until it is known which rows stay, the headline must neither warn nor give good news
  const isUnknown = changes.isWanted && !isReliable(changes) && isReliable(loaded)
  return { loaded: isUnknown ? changes : loaded, all: remaining, renames: data.renames }
}
