// Requests the data of a panel, while it is in view, and again as time passes.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { PanelData } from '../../../../protocols/http/dashboards.ts'
import { againMs, isPassing } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { framesOf, type Frame } from '../frames.ts'
import { itemsOf, type Item } from '../fields.ts'
import { settlePatterns } from '../patterns/patterns.ts'
import { requestsOf, type PanelRequest, type Shown } from '../queries.ts'
import { responseOf, type QueryResponse } from '../requests.ts'
import { transformed } from '../transformations/tables.ts'
import { timesFor } from '../variables/state.ts'
import type { Scope } from '../variables/variables.ts'

export type PanelAnswer = Readonly<{
  requests: readonly PanelRequest[]
  frames: readonly Frame[]
  items: readonly Item[]
  problems: readonly string[]
  /** Whether there are more series than a panel shows. */
  isCut: boolean
}>
/** `time` is the range as the user chose it, which a refresh does not change. */
export type PanelInput = Readonly<{ panel: PanelData; shown: Shown; time: string; widthPx: number; scrapeMs: number; scope: Scope }>

/** A little more than the default query timeout. After it, a refresh replaces a pending query, whose connection may be dead. */
const pendingMsMax = 130_000

/**
 * `answer` is null until the first one. It is stale if a refresh has failed; `answeredMs` is when it arrived, 0 if never.
 * @param isInView panels that are not in view send no queries.
 */
export function usePanelAnswer(
  { panel, shown, time, widthPx, scrapeMs, scope }: PanelInput,
  isInView: boolean,
): Readonly<{ answer: PanelAnswer | null; isLoading: boolean; isStale: boolean; answeredMs: number }> {
  const [answer, setAnswer] = useState<PanelAnswer | null>(null)
  const [isLoading, setLoading] = useState(false)
  const [isStale, setStale] = useState(false)
  const answeredMs = useRef(0)
  const [tries, setTries] = useState(0)
  /** Identifies the request whose answer is shown. */
  const known = useRef('')
  const pending = useRef<Readonly<{ time: string; range: Shown }> | null>(null)
  // A refresh waits for pending queries, because a slow response would never arrive if each refresh cancelled it
  const range =
    pending.current?.time === time && Math.abs(shown.endMs - pending.current.range.endMs) <= pendingMsMax ? pending.current.range : shown
  const requests = requestsOf(panel, range, widthPx, scrapeMs, { ...scope, ...timesFor(range) })
  // An answer depends on these settings, too, and they change with the file
  const settings = useMemo(
    () => JSON.stringify([panel.kind, panel.queries, panel.transformations, panel.field, panel.overrides, panel.options]),
    [panel],
  )
  const key =
    settings +
    JSON.stringify(requests.map(({ expr, legend, kind, startMs, endMs, stepMs }) => [expr, legend, kind, startMs, endMs, stepMs]))
  useEffect(() => {
    if (!isInView || known.current === key) return setLoading(false)
    pending.current = { time, range }
    const own = new AbortController()
    setLoading(true)
    void Promise.allSettled(requests.map((one) => responseOf(one, own.signal))).then(async (results) => {
      if (own.signal.aborted) return
      const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
      if (failures.some(isPassing)) window.setTimeout(() => own.signal.aborted || setTries((count) => count + 1), againMs)
      const next = await prepared(panel, requests, results)
      if (own.signal.aborted) return
      pending.current = null
      if (!failures.some(isPassing)) known.current = key
      // While the server cannot be reached, the previous data stays
      setStale(failures.some(isPassing))
      if (!failures.some(isPassing)) answeredMs.current = nowMs()
      setAnswer((before) =>
        failures.some(isPassing) && before !== null
          ? before
          : { ...next, problems: [...new Set(failures.map((thrown) => (thrown instanceof Error ? thrown.message : String(thrown))))] },
      )
      setLoading(false)
    })
    return () => {
      pending.current = null
      own.abort()
    }
  }, [key, isInView, tries])
  return { answer, isLoading, isStale, answeredMs: answeredMs.current }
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
  for (;;) {
    const frames = transformed(raw, panel.transformations)
    const items = itemsOf(panel, frames)
    // A pattern that runs in the worker may not have its result yet
    if (!(await settlePatterns())) return { requests, frames, items, isCut }
  }
}
