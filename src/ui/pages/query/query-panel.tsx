// One panel of /query: its expressions, time range and results.
import type { ComponentProps } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { callApi, messageOf } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { copyText } from '../../browser/copy.ts'
import { draft, keepDraft } from '../../browser/drafts.ts'
import { largest } from '../../graphs/extremes.ts'
import { useLater } from '../../navigation/later.ts'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { Problem } from '../../design/notice.tsx'
import { Expression } from '../../parts/expression.tsx'
import { noteQuery } from '../../queries/query-history.ts'
import type { SavedQueries } from '../../parts/saved-queries.tsx'
import { inputTime, TimeRange } from '../../parts/time-range.tsx'
import { readResolution, stepOf } from '../../graphs/resolution.ts'
import { isOn } from '../../browser/settings.ts'
import { countText, durationText, readDuration } from '../../text.ts'
import { AddToDashboard } from './query-add.tsx'
import { useQueries, type Asked } from './query-answers.ts'
import type { DashboardVariables } from './query-variables.tsx'
import { Results } from './query-results.tsx'
import { LoadBoundary, Previous } from '../../parts/load-boundary.tsx'

/** Lists are repeated parameters; null removes a parameter. */
export type PanelValues = Readonly<Record<string, string | readonly string[] | null>>

const tabs = ['graph', 'table', 'explain'] as const
type Tab = (typeof tabs)[number]
const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'

type PanelProps = {
  parameters: URLSearchParams
  prefix: string
  set: (values: PanelValues, replace?: boolean) => void
  remove: (() => void) | null
}

/** Parses the values of all versions of Prometheus: 0 and 1, or words. */
function tabOf(text: string, isEmpty: boolean): Tab {
  if (text === '1') return 'table'
  return tabs.find((tab) => tab === text) ?? (text === '' && isEmpty ? 'table' : 'graph')
}

export function Panel({ parameters, prefix, set, remove }: PanelProps) {
  const read = (name: string): string => parameters.get(prefix + name) ?? ''
  const all = parameters.getAll(`${prefix}expr`)
  const exprs = all.length === 0 ? [''] : all
  const isEmpty = exprs.every((expr) => expr.trim() === '')
  const tab = tabOf(read('tab'), isEmpty)
  const rangeText = read('range_input') || '1h'
  const end = read('end_input') || read('moment_input')
  const { typed, version, write, replace, submit } = useTypedExpressions(prefix, exprs)
  const rangeMs = readDuration(rangeText) ?? 3_600_000
  const resolution = readResolution(read)
  const asked: Asked = {
    exprs,
    isRange: tab === 'graph',
    rangeMs,
    endMs: end === '' ? null : Date.parse(end.endsWith('Z') ? end : `${end}Z`),
    stepMs: stepOf(resolution, rangeMs),
    compareMs: readDuration(read('compare')) ?? 0,
  }
  const queries = useQueries(asked, tab === 'explain')
  const isAnswered = queries.answers.length > 0 || queries.problems.length > 0
  const run = (): void => {
    const { wanted, isChanged } = submit()
    if (isOn('history')) for (const expr of wanted) noteQuery(expr)
    if (isChanged) set({ expr: wanted, tab })
    else queries.again()
  }
  const [remark, setRemark] = useState('')
  const [isSaving, setSaving] = useState(false)
  const format = (): void => {
    setRemark('')
    Promise.all(
      typed.map(async (query) => (query.trim() === '' ? '' : (await callApi<string>('api/v1/format_query', { query })).data)),
    ).then(replace, (thrown: unknown) => setRemark(messageOf(thrown)))
  }
  return (
    <section class="panel">
      <form
        onSubmit={(event) => {
          event.preventDefault()
          run()
        }}
      >
        {typed.map((text, i) => (
          <div key={i} class="ask">
            {typed.length > 1 && <b class="letter">{letters[i % letters.length]}</b>}
            <Expression
              text={text}
              version={version}
              set={(next) => write(i, next)}
              run={run}
              cancel={queries.cancel}
              wantsEditor={isEmpty || isAnswered || tab === 'explain'}
              label={typed.length > 1 ? `Expression ${letters[i % letters.length]}` : 'Expression'}
            />
            {i === 0 && <RunButton isRunning={queries.isRunning} cancel={queries.cancel} />}
            {(typed.length > 1 || remove !== null) && (
              <Button
                aria-label={typed.length > 1 ? `Remove expression ${letters[i % letters.length]}` : 'Remove this panel'}
                onClick={() => (typed.length > 1 ? set({ expr: typed.filter((_, other) => other !== i) }) : remove?.())}
              >
                ×
              </Button>
            )}
          </div>
        ))}
        <div class="aside">
          <Button kind="plain" onClick={() => set({ expr: [...typed, ''] })}>
            + Expression
          </Button>
          <Button kind="plain" disabled={isEmpty && typed.every((text) => text.trim() === '')} onClick={format}>
            Format
          </Button>
          <Button kind="plain" onClick={() => setSaving(true)}>
            Saved …
          </Button>
          <CopyLink />
          <AddToDashboard exprs={typed} />
          <DraftLink expr={typed[0] ?? ''} />
        </div>
      </form>
      <div class="bar">
        <span class="tabs" role="group" aria-label="Show as">
          {tabs.map((name) => (
            <Button key={name} aria-pressed={tab === name} onClick={() => set({ tab: name })}>
              {name[0]!.toUpperCase() + name.slice(1)}
            </Button>
          ))}
        </span>
        <TimeRange isRange={tab === 'graph'} range={rangeText} rangeMs={rangeMs} endMs={asked.endMs} resolution={resolution} set={set} />
        {tab === 'graph' && <Display read={read} set={set} />}
        <span class="hint push" aria-live="polite">
          {queries.isRunning ? 'Running …' : isAnswered && queries.problems.length === 0 && tab !== 'explain' ? answeredText(queries) : ''}
        </span>
      </div>
      {isSaving && <Saved exprs={typed} open={(wanted) => set({ expr: wanted, tab })} close={() => setSaving(false)} />}
      <Problem text={remark} />
      {queries.problems.length > 0 && <Variables {...asked} set={(expr) => set({ expr, tab })} />}
      {queries.problems.map((text) => (
        <Problem key={text} text={text.replace(/^invalid parameter "query": /, '')} />
      ))}
      {queries.isPrevious && <Previous what="results" />}
      {tab === 'explain' ? (
        <Explained exprs={exprs} timeMs={asked.endMs} />
      ) : (
        <Results
          isRange={asked.isRange}
          answers={queries.answers}
          isStacked={isStackedIn(read)}
          lowest={lowestOf(read)}
          showsExemplars={read('show_exemplars') === '1'}
          zoom={(startMs, endMs) =>
            set({ range_input: `${Math.max(1, Math.round((endMs - startMs) / 1000))}s`, end_input: inputTime(endMs), moment_input: null })
          }
        />
      )}
      {read('show_tree') === '1' && tab !== 'explain' && !isEmpty && (
        <ExpressionTree exprs={exprs} timeMs={asked.endMs} hide={() => set({ show_tree: '0' }, true)} />
      )}
      {isEmpty && <p class="hint">Type an expression and press Enter. Shift and Enter begins a new line. Explore shows what there is.</p>}
    </section>
  )
}

/** The expressions as the user has typed them, which are kept as a draft until they run. @param exprs those in the URL. */
function useTypedExpressions(prefix: string, exprs: readonly string[]) {
  const shown = exprs.join('\0')
  /** The key of the draft that belongs to these expressions in this panel. */
  const draftKey = `${prefix}${shown}`
  const [typed, setTyped] = useState<readonly string[]>(() => draft(draftKey)?.split('\0') ?? exprs)
  const [version, setVersion] = useState(0)
  /** The last expressions that this panel wrote into the URL. The URL changes after this, when the user may already have typed more. */
  const known = useRef(shown)
  const latest = useRef(typed)
  latest.current = typed
  const write = (at: number, text: string): void => {
    latest.current = latest.current.with(at, text)
    setTyped(latest.current)
    const all = latest.current.join('\0')
    keepDraft(draftKey, all === shown ? null : all)
  }
  /** Also replaces the text in the editors. */
  const replace = (texts: readonly string[]): void => {
    setTyped(texts)
    setVersion((count) => count + 1)
  }
  useEffect(() => {
    if (known.current === shown) return
    known.current = shown
    replace(exprs)
  }, [shown])
  /** Ends the draft. If the expressions have changed, the caller must write them into the URL. */
  const submit = (): Readonly<{ wanted: readonly string[]; isChanged: boolean }> => {
    const wanted = latest.current
    const isChanged = wanted.join('\0') !== shown
    if (isChanged) {
      known.current = wanted.join('\0')
      keepDraft(draftKey, null)
    }
    return { wanted, isChanged }
  }
  return { typed, version, write, replace, submit }
}

function DraftLink({ expr }: { expr: string }) {
  return expr.trim() === '' ? null : (
    <a class="plain" href={`draft?${new URLSearchParams({ expr }).toString()}`}>
      Draft an alert
    </a>
  )
}

function RunButton({ isRunning, cancel }: { isRunning: boolean; cancel: () => void }) {
  return isRunning ? (
    // a separate element: if it became the button below, the click would submit the form
    <Button key="cancel" onClick={cancel}>
      Cancel
    </Button>
  ) : (
    <button key="run" type="submit" class="main">
      Run
    </button>
  )
}

function ExpressionTree({ exprs, timeMs, hide }: { exprs: readonly string[]; timeMs: number | null; hide: () => void }) {
  return (
    <>
      <div class="bar">
        <h2>Part by part</h2>
        <Button kind="plain" onClick={hide}>
          Hide
        </Button>
      </div>
      <Explained exprs={exprs} timeMs={timeMs} />
    </>
  )
}

/** Graphs that compare two times can't be stacked. */
const isStackedIn = (read: (name: string) => string): boolean =>
  read('compare') === '' && (read('display_mode') === 'stacked' || read('stacked') === '1')

function lowestOf(read: (name: string) => string): number | null {
  const text = read('y_axis_min')
  return text === '' || !Number.isFinite(Number(text)) ? null : Number(text)
}

function Display({ read, set }: { read: (name: string) => string; set: PanelProps['set'] }) {
  const isStacked = isStackedIn(read)
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button class="unfold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Lines …
      </Button>
      <span class={`tabs ${isOpen ? '' : 'folded'}`} role="group" aria-label="Lines">
        <Button
          aria-pressed={isStacked}
          disabled={read('compare') !== ''}
          onClick={() => set({ stacked: null, display_mode: isStacked ? 'lines' : 'stacked' }, true)}
        >
          Stacked
        </Button>
        <Button
          title="Whether the axis begins at zero"
          aria-pressed={lowestOf(read) !== null}
          onClick={() => set({ y_axis_min: lowestOf(read) === null ? '0' : null }, true)}
        >
          From 0
        </Button>
        <Button
          aria-pressed={read('show_exemplars') === '1'}
          onClick={() => set({ show_exemplars: read('show_exemplars') === '1' ? '0' : '1' }, true)}
        >
          Exemplars
        </Button>
        <Choice
          aria-label="Compare with"
          value={read('compare')}
          choose={(ago) => set({ compare: ago || null }, true)}
          options={[
            ['', 'compare …'],
            ['1h', '1 h before'],
            ['1d', '1 day before'],
            ['1w', '1 week before'],
          ]}
        />
      </span>
    </>
  )
}

/** Copies the URL with the displayed time, because `now` would change until someone opens it. */
function CopyLink() {
  const [isCopied, setCopied] = useState(false)
  const copy = (): void => {
    const url = new URL(location.href)
    for (const name of new URLSearchParams(location.search).keys()) {
      const panel = /^(g\d+\.)expr$/.exec(name)?.[1]
      if (panel === undefined || url.searchParams.has(`${panel}end_input`) || url.searchParams.has(`${panel}moment_input`)) continue
      url.searchParams.set(`${panel}end_input`, inputTime(nowMs()))
    }
    void copyText(url.href).then((done) => {
      setCopied(done)
      window.setTimeout(() => setCopied(false), 2_000)
    })
  }
  return (
    <Button kind="plain" title="The address, with the time that is shown now" onClick={copy}>
      {isCopied ? 'Copied' : 'Copy link'}
    </Button>
  )
}

/** Loaded when the user opens it. */
function Saved(props: ComponentProps<typeof SavedQueries>) {
  const Dialog = useLater(true, async () => (await import('../../parts/saved-queries.tsx')).SavedQueries)
  return Dialog === null ? null : <Dialog {...props} />
}

function Variables(props: ComponentProps<typeof DashboardVariables>) {
  const hasDollar = props.exprs.some((expr) => expr.includes('$'))
  const Notice = useLater(hasDollar, async () => (await import('./query-variables.tsx')).DashboardVariables)
  return Notice === null ? null : <Notice {...props} />
}

function Explained(props: { exprs: readonly string[]; timeMs: number | null }) {
  const Explain = useLater(true, async () => (await import('./query-explain.tsx')).Explain)
  return (
    Explain !== null && (
      <LoadBoundary>
        <Explain {...props} />
      </LoadBoundary>
    )
  )
}

function answeredText({ answers }: ReturnType<typeof useQueries>): string {
  const series = answers.reduce((sum, one) => sum + one.series.length + (one.scalar === null ? 0 : 1), 0)
  return `${countText(series)} series, ${durationText(Math.max(0, largest(answers.map(({ tookMs }) => tookMs))))}`
}
