// One panel of /query: its expressions, time range and results.
//
// The panel's state is in the URL. `exprs` are the expressions in the URL, whose results are shown. `typed` are the
// texts in the editors. Running a query writes `typed` into the URL.
import { ChartLine, CircleStop, ListTree, Play, Table2, X } from 'lucide'
import type { ComponentProps } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { largest } from '../../../../core/base/extremes.ts'
import { callApi, messageOf } from '../../server/api.ts'
import { nowMs, useClockOffset } from '../../server/clock.ts'
import { draft, keepDraft } from '../../browser/drafts.ts'
import { useLater, useLaterIf } from '../../navigation/later.ts'
import { Button } from '../../design/button.tsx'
import { Segments } from '../../design/choices.tsx'
import { classes } from '../../design/classes.ts'
import { Problem } from '../../design/notice.tsx'
import { Expression } from '../../parts/expression.tsx'
import { noteQuery } from '../../queries/query-history.ts'
import { readResolution, stepOf } from '../../graphs/resolution.ts'
import { isOn } from '../../browser/settings.ts'
import { countText, durationText, readDuration } from '../../text.ts'
import { rangeBetween, useCarriedRange } from '../../time/range.ts'
import { InstantPicker } from '../../time/instant-picker.tsx'
import { TimePicker } from '../../time/time-picker.tsx'
import { Actions } from './query-actions.tsx'
import { useQueries, type QueryRequest } from './query-answers.ts'
import type { ExplainProps } from './query-explain.tsx'
import { GraphOptions, isStackedIn, lowestOf } from './query-options.tsx'
import { defaultRange, queriedTimes, rangeValues, readRange, type PanelValues, type Times } from './query-range.ts'
import { Start } from './query-start.tsx'
import type { DashboardVariables } from './query-variables.tsx'
import { Results } from './query-results.tsx'
import { LoadBoundary, Previous } from '../../parts/load-boundary.tsx'
import styles from './query-panel.module.css'
import { isFromHistory } from '../../navigation/address.ts'

const tabs = [
  ['graph', 'Graph', ChartLine],
  ['table', 'Table', Table2],
  ['explain', 'Explain', ListTree],
] as const
type Tab = (typeof tabs)[number][0]

const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'
/** The letter that names an expression in a panel with several. */
const letterOf = (index: number): string => letters[index % letters.length]!

type PanelProps = {
  parameters: URLSearchParams
  /** The beginning of this panel's URL parameters, such as `g0.`. */
  prefix: string
  /** Writes parameters of this panel. With `replace`, the browser's history gets no new entry. */
  set: (values: PanelValues, replace?: boolean) => void
  /** Called with the times of the results in view; null if there are none for the present request. */
  reportTimes: (times: Times | null) => void
  /** Removes the panel; null if it cannot be removed. */
  remove: (() => void) | null
}

/**
 * Parses the URL's `tab`: a name, or 0 (graph) and 1 (table) from older versions of Prometheus. The default is the
 * graph, or the table if the panel has no expression (`isEmpty`).
 */
function tabOf(text: string, isEmpty: boolean): Tab {
  if (text === '1') return 'table'
  if (text === '') return isEmpty ? 'table' : 'graph'
  return tabs.map(([tab]) => tab).find((tab) => tab === text) ?? 'graph'
}

async function formatQuery(query: string): Promise<string> {
  if (query.trim() === '') return ''
  const { data } = await callApi<string>('api/v1/format_query', { query })
  return data
}

export function Panel({ parameters, prefix, set, reportTimes, remove }: PanelProps) {
  const read = (name: string): string => parameters.get(prefix + name) ?? ''
  const exprsInUrl = parameters.getAll(`${prefix}expr`)
  // A panel always has at least one editor
  const exprs = exprsInUrl.length === 0 ? [''] : exprsInUrl
  const isEmpty = exprs.every((expr) => expr.trim() === '')
  const tab = tabOf(read('tab'), isEmpty)
  const { typed, version, editExpression, replace, submit } = useTypedExpressions(prefix, exprs)

  // Without a range in the URL, the one chosen on a previous page is carried over. Null if there is neither
  const [chosenRange, setRange] = useCarriedRange(readRange(read), (next, isReplaced) =>
    set(rangeValues(next, nowMs()), isReplaced),
  )
  const range = chosenRange ?? defaultRange
  /** Counts repeated runs of the same expressions, so that each moves a relative range to the present. */
  const [runCount, setRunCount] = useState(0)
  const clockOffsetMs = useClockOffset()
  // Memoized, because a range such as Today grows with the clock, and would start a query at each rendering. An `endMs`
  // of null means the time of the request
  const { rangeMs, endMs } = useMemo(
    () => queriedTimes(range, tab === 'graph', nowMs()),
    [range.from, range.to, tab, exprs.join(), runCount, clockOffsetMs],
  )
  const stepMs = stepOf(readResolution(read), rangeMs)
  // The range as a dashboard asks for it: aligned to the step
  const dashboardRange = useMemo(() => {
    const lastMs = Math.floor((endMs ?? nowMs()) / stepMs) * stepMs
    return { startMs: lastMs - Math.floor(rangeMs / stepMs) * stepMs, endMs: lastMs, stepMs }
  }, [rangeMs, endMs, stepMs, runCount])

  const request: QueryRequest = {
    exprs,
    isRange: tab === 'graph',
    rangeMs,
    endMs,
    stepMs,
    compareMs: readDuration(read('compare')) ?? 0,
  }
  // Sends the queries whenever `request` changes, except on the Explain tab
  const queries = useQueries(request, { isOff: tab === 'explain' })
  const isAnswered = queries.answers.length > 0 || queries.problems.length > 0
  const hasSucceeded = isAnswered && queries.problems.length === 0 && tab !== 'explain'
  const resultSummary = hasSucceeded ? answeredText(queries) : ''
  const shownAnswer = queries.isPrevious ? undefined : queries.answers[0]
  useLayoutEffect(() => {
    reportTimes(shownAnswer === undefined ? null : { startMs: shownAnswer.rangeStartMs, endMs: shownAnswer.endMs })
  }, [shownAnswer])
  const isEdited = !isEmpty && typed.some((text, i) => text.trim() !== exprs[i]?.trim())

  /** Changed expressions run by being written into the URL. Unchanged ones must be requested again explicitly. */
  const run = (): void => {
    const { submitted, isChanged } = submit()
    if (isOn('history')) for (const expr of submitted) noteQuery(expr)
    if (isChanged) return set({ expr: submitted, tab })
    setRunCount(runCount + 1)
    queries.again()
  }

  const [formatError, setFormatError] = useState('')
  const showsTree = read('show_tree') === '1'
  const format = (): void => {
    setFormatError('')
    Promise.all(typed.map(formatQuery)).then(replace, (thrown: unknown) => setFormatError(messageOf(thrown)))
  }

  return (
    <section class={classes('box', styles.panel)}>
      <form class={styles.form}>
        {typed.map((text, i) => (
          <div key={i} class={styles.row}>
            {typed.length > 1 && <b>{letterOf(i)}</b>}
            <Expression
              text={text}
              version={version}
              set={(next) => editExpression(i, next)}
              run={run}
              cancel={queries.cancel}
              wantsEditor={isEmpty || isAnswered || tab === 'explain'}
              label={typed.length > 1 ? `Expression ${letterOf(i)}` : 'Expression'}
            />
            {typed.length > 1 && (
              <Button
                kind="plain"
                icon={X}
                label={`Remove expression ${letterOf(i)}`}
                onClick={() => set({ expr: typed.toSpliced(i, 1) })}
              />
            )}
          </div>
        ))}
      </form>
      <div class={styles.controls} data-undimmed>
        <Actions exprs={typed} set={(values) => set({ tab, ...values })} {...{ showsTree, format, remove }} />
        <span class={styles.run}>
          {tab === 'graph' ? (
            <TimePicker range={range} set={setRange} />
          ) : (
            <InstantPicker range={range} endMs={endMs} set={setRange} />
          )}
          {queries.isRunning ? (
            <Button icon={CircleStop} onClick={queries.cancel} children="Cancel" />
          ) : (
            <Button kind="primary" icon={Play} onClick={run} children="Run" />
          )}
        </span>
      </div>
      <div class={styles.views}>
        <Segments label="Show as" isTabs value={tab} choose={(next) => set({ tab: next })} options={tabs} />
        <span class={styles.status} aria-live="polite">
          {queries.isRunning ? 'Running …' : resultSummary}
        </span>
        {tab === 'graph' && <GraphOptions read={read} set={set} />}
      </div>
      <Problem text={formatError} />
      {isEdited && <Previous what="expression's results. Run the new one to replace them" />}
      {queries.problems.length > 0 && <Variables {...request} set={(expr) => set({ expr, tab })} />}
      {queries.problems.map((text) => (
        <Problem key={text} text={text.replace(/^invalid parameter "query": /, '')} />
      ))}
      {queries.isPrevious && !isEdited && <Previous what="results" />}
      {tab === 'explain' ? (
        <LazyExplain exprs={exprs} timeMs={request.endMs} range={dashboardRange} />
      ) : (
        <Results
          isRange={request.isRange}
          answers={queries.answers}
          isStacked={isStackedIn(read)}
          lowest={lowestOf(read)}
          showsExemplars={read('show_exemplars') === '1'}
          zoom={(fromMs, toMs) =>
            setRange(rangeBetween(Math.floor(fromMs / 1000) * 1000, Math.ceil(toMs / 1000) * 1000))
          }
        />
      )}
      {showsTree && tab !== 'explain' && !isEmpty && (
        <>
          <h2>Query tree</h2>
          <LazyExplain exprs={exprs} timeMs={range.to === 'now' ? null : endMs} />
        </>
      )}
      {isEmpty && <Start open={(expr) => set({ expr, tab })} />}
    </section>
  )
}

/** Joins a panel's expressions to one text, which can be compared and stored. */
const separator = '\0'

/**
 * The expressions as the user has typed them, which are kept as a draft until they run.
 * @param exprs the expressions in the URL.
 */
function useTypedExpressions(prefix: string, exprs: readonly string[]) {
  const inUrl = exprs.join(separator)
  /** The key of the draft that belongs to these expressions in this panel. */
  const draftKey = `${prefix}${inUrl}`
  const [typed, setTyped] = useState<readonly string[]>(() => draft(draftKey)?.split(separator) ?? exprs)
  /** An increase makes the editors take over `typed`. */
  const [version, setVersion] = useState(0)
  /**
   * The expressions that the URL has, or will have after `submit`. When that change arrives, it must not overwrite what
   * the user has typed since.
   */
  const lastWritten = useRef(inUrl)
  /** Like `typed`, but also has keystrokes that are not rendered yet. */
  const latest = useRef(typed)
  latest.current = typed

  const editExpression = (index: number, text: string): void => {
    latest.current = latest.current.with(index, text)
    setTyped(latest.current)
    const joined = latest.current.join(separator)
    keepDraft(draftKey, joined === inUrl ? null : joined)
  }

  /** Replaces all expressions, and makes the editors show the new texts. */
  const replace = (texts: readonly string[]): void => {
    setTyped(texts)
    setVersion((count) => count + 1)
  }

  // Follows changes of the URL that `submit` did not cause. Back and forward also restore the draft for that URL
  useEffect(() => {
    if (lastWritten.current === inUrl) return
    lastWritten.current = inUrl
    const unsent = isFromHistory() ? draft(draftKey) : null
    replace(unsent?.split(separator) ?? exprs)
  }, [inUrl])

  /** Ends the draft. If the expressions have changed, the caller must write them into the URL. */
  const submit = (): Readonly<{ submitted: readonly string[]; isChanged: boolean }> => {
    const submitted = latest.current
    const joined = submitted.join(separator)
    const isChanged = joined !== inUrl
    if (isChanged) {
      lastWritten.current = joined
      keepDraft(draftKey, null)
    }
    return { submitted, isChanged }
  }
  return { typed, version, editExpression, replace, submit }
}

/** A notice about dashboard variables such as `$job` in a failed query. Its code is loaded only if there is a `$`. */
function Variables(props: ComponentProps<typeof DashboardVariables>) {
  const hasDollar = props.exprs.some((expr) => expr.includes('$'))
  const Notice = useLaterIf(hasDollar, async () => (await import('./query-variables.tsx')).DashboardVariables)
  return Notice === null ? null : <Notice {...props} />
}

function LazyExplain(props: ExplainProps) {
  const Explain = useLater(async () => (await import('./query-explain.tsx')).Explain)
  return (
    Explain !== null && (
      <LoadBoundary>
        <Explain {...props} />
      </LoadBoundary>
    )
  )
}

function answeredText({ answers }: ReturnType<typeof useQueries>): string {
  // A scalar counts as one series
  const seriesCount = answers.reduce((sum, { series, scalar }) => sum + series.length + (scalar === null ? 0 : 1), 0)
  const tookText = durationText(Math.max(0, largest(answers.map(({ tookMs }) => tookMs))))
  const [first] = answers
  const stepText = first?.isRange === true ? ` · step ${durationText(first.stepMs)}` : ''
  return `${countText(seriesCount)} series in ${tookText}${stepText}`
}
