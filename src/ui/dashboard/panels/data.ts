// Requests the data of a panel, while it is in view, and again as time passes.
import { useMemo } from 'preact/hooks'
import type { PanelData } from '../../../../protocols/http/dashboards.ts'
import { isPassing, messageOf, gapsIn } from '../../server/api.ts'
import { type Loaded, useLoadState } from '../../server/load.ts'
import { useReportedAnswer } from '../editor-slots.ts'
import { framesOf, type Frame } from '../frames.ts'
import { itemsOf, type Item } from '../fields.ts'
import { settlePatterns } from '../patterns/patterns.ts'
import { requestsOf, type PanelRequest, type Shown } from '../queries.ts'
import { responseOf, type QueryResponse } from '../requests.ts'
import { timesFor } from '../variables/state.ts'
import type { Scope } from '../variables/variables.ts'

export type PanelAnswer = Readonly<{
  requests: readonly PanelRequest[]
  frames: readonly Frame[]
  /** The frames before the panel's transformations. */
  untransformed?: readonly Frame[]
  items: readonly Item[]
  problems: readonly string[]
  /** The server's warnings that data is missing. */
  gaps: readonly string[]
  /** Whether there are more series than a panel shows. */
  isCut: boolean
}>
/** `time` is the range as the user chose it, which a refresh does not change. */
export type PanelInput = Readonly<{ panel: PanelData; shown: Shown; time: string; widthPx: number; scrapeMs: number; scope: Scope }>

/** With a constant range, expressions differ only by what the user has chosen, such as the machine. */
const anyRange: Shown = { startMs: 0, endMs: 3_600_000, isRelative: false }

/** @param isInView panels that are not in view send no queries. */
export function usePanelAnswer({ panel, shown, time, widthPx, scrapeMs, scope }: PanelInput, isInView: boolean): Loaded<PanelAnswer> {
  const requestsFor = (range: Shown, width: number) => requestsOf(panel, range, width, scrapeMs, { ...scope, ...timesFor(range) })
  const requests = requestsFor(shown, widthPx)
  // An answer depends on these settings, too, and they change with the file
  const settings = useMemo(
    () => JSON.stringify([panel.kind, panel.queries, panel.transformations, panel.field, panel.overrides, panel.options]),
    [panel],
  )
  const load = async (signal: AbortSignal): Promise<PanelAnswer> => {
    const results = await Promise.allSettled(requests.map((one) => responseOf(one, signal)))
    signal.throwIfAborted()
    const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
    // While the server cannot be reached, the previous data stays
    if (failures.some(isPassing)) throw failures.find(isPassing)
    return { ...(await prepared(panel, requests, results)), problems: [...new Set(failures.map(messageOf))] }
  }
  const loaded = useLoadState(`${time} ${settings}`, load, {
    subject: JSON.stringify(requestsFor(anyRange, 100).map(({ expr }) => expr)),
    tick: JSON.stringify(requests.map(({ expr, legend, kind, startMs, endMs, stepMs }) => [expr, legend, kind, startMs, endMs, stepMs])),
    isPaused: !isInView,
  })
  useReportedAnswer(panel.path, loaded.answer)
  return loaded
}

async function prepared(
  panel: PanelData,
  requests: readonly PanelRequest[],
  results: readonly PromiseSettledResult<QueryResponse>[],
): Promise<Omit<PanelAnswer, 'problems'>> {
  const hasSeveral = requests.filter(({ query }) => query.format === 'table').length > 1
  const answers = results.flatMap((result, i) => (result.status === 'fulfilled' ? [{ request: requests[i]!, ...result.value }] : []))
  const raw = answers.flatMap(({ request, data }) => framesOf(request, data, hasSeveral))
  const isCut = answers.some(({ warnings }) => warnings.some((text) => text.includes('truncated')))
  const gaps = [...new Set(answers.flatMap(({ warnings }) => gapsIn(warnings)))]
  // Few panels have transformations, so their code is no part of the first load
  const tables = panel.transformations.length > 0 ? await import('../transformations/tables.ts') : null
  for (;;) {
    const frames = tables?.transformed(raw, panel.transformations) ?? raw
    const items = itemsOf(panel, frames)
    // A pattern that runs in the worker may not have its result yet
    if (!(await settlePatterns())) return { requests, frames, untransformed: raw, items, gaps, isCut }
  }
}
