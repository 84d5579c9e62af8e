// Requests the data of a panel, while it is in view, and again as time passes.
import { useMemo } from 'preact/hooks'
import type { PanelData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { isTransient, messageOf, gapsIn, type RequestHeaders } from '../../server/api.ts'
import { type Loaded, useLoadState } from '../../server/load.ts'
import { useReportedAnswer } from '../editor-slots.ts'
import type { Frame } from '../frames.ts'
import type { Item } from '../fields.ts'
import { headersOfPanel } from '../panel-headers.ts'
import { requestsOf, type PanelRequest, type Shown } from '../queries.ts'
import { responseOf } from '../requests.ts'
import { timesFor } from '../variables/state.ts'
import { inSettings, namesIn, type Scope } from '../variables/variables.ts'

export type PanelAnswer = Readonly<{
  requests: readonly PanelRequest[]
  /** The results as tables. */
  frames: readonly Frame[]
  /** The frames before the panel's transformations. */
  untransformed?: readonly Frame[]
  /** The columns of the frames, each with its display settings. */
  items: readonly Item[]
  /** The errors of the queries that failed. */
  problems: readonly string[]
  /** The server's warnings that data is missing. */
  gaps: readonly string[]
  /** Whether there are more series than a panel shows. */
  isCut: boolean
}>
/** `time` is the range as the user chose it, which a refresh does not change. */
export type PanelInput = Readonly<{
  panel: PanelData
  /** The time range in ms, which moves with each refresh. */
  shown: Shown
  time: string
  widthPx: number
  scrapeMs: number
  /** The values of the variables by name. */
  scope: Scope
  /** They name the dashboard. */
  headers: RequestHeaders
}>

/** An arbitrary fixed range. Expressions made with it change with the user's choices, but not with the time. */
const fixedRange: Shown = { startMs: 0, endMs: 3_600_000, isRelative: false }

/** @param isInView panels that are not in view send no queries. */
export function usePanelAnswer(
  { panel, shown, time, widthPx, scrapeMs, scope, headers }: PanelInput,
  isInView: boolean,
): Loaded<PanelAnswer> {
  const requestsFor = (range: Shown, width: number) =>
    requestsOf(panel, range, width, scrapeMs, { ...scope, ...timesFor(range) })
  const requests = requestsFor(shown, widthPx)
  // The answer also depends on these settings, which change when the dashboard is edited
  const settings = useMemo(
    () =>
      JSON.stringify([panel.kind, panel.queries, panel.transformations, panel.field, panel.overrides, panel.options]),
    [panel],
  )

  const load = async (signal: AbortSignal): Promise<PanelAnswer> => {
    const responses = Promise.allSettled(requests.map((one) => responseOf(one, signal, headersOfPanel(headers, panel))))
    const [results, { preparedFrames }] = await Promise.all([responses, import('./prepare.ts')])
    signal.throwIfAborted()

    const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
    // While the server cannot be reached, the previous data stays
    if (failures.some(isTransient)) throw failures.find(isTransient)

    const answers = results.flatMap((result, i) =>
      result.status === 'fulfilled' ? [{ request: requests[i]!, ...result.value }] : [],
    )
    return {
      ...(await preparedFrames(panel, answers)),
      requests,
      isCut: answers.some(({ warnings }) => warnings.some((text) => text.includes('truncated'))),
      gaps: [...new Set(answers.flatMap(({ warnings }) => gapsIn(warnings)))],
      problems: [...new Set(failures.map(messageOf))],
    }
  }

  const loaded = useLoadState(`${time} ${settings}`, load, {
    // The previous answer stays visible during a load only if the subject is the same
    subject: JSON.stringify(requestsFor(fixedRange, 100).map(({ expr }) => expr)),
    // A change of the tick refreshes the answer
    tick: JSON.stringify(
      requests.map(({ expr, legend, kind, startMs, endMs, stepMs }) => [expr, legend, kind, startMs, endMs, stepMs]),
    ),
    isPaused: !isInView,
  })
  // Passes the data to the dashboard editor, if this panel is selected there
  useReportedAnswer(panel.path, loaded.answer)
  return loaded
}

/** The panel with the values of variables in its transformations and in the settings of its fields. */
export function usePanelWithValues(panel: PanelData, scope: Scope): PanelData {
  const names = useMemo(
    () => [...new Set(namesIn(JSON.stringify([panel.transformations, panel.field, panel.overrides])))],
    [panel],
  )
  // Only a change of the variables that these settings use makes a new panel object
  const values = JSON.stringify(
    inSettings(
      names.map((name) => `$${name}`),
      scope,
    ),
  )
  return useMemo(() => {
    const { transformations, field, overrides } = panel
    return names.length === 0 ? panel : { ...panel, ...inSettings({ transformations, field, overrides }, scope) }
  }, [panel, values])
}
