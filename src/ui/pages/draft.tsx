// /draft?expr=…: drafts an alerting rule, and shows what it would have done in the past. The URL contains the rule.
import type { ComponentChildren } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import type { Backtest, RuleBacktest } from '../../../protocols/http/backtest.ts'
import type { SeriesData } from '../../../protocols/http/prometheus-responses.ts'
import type { QueryParts } from '../../../protocols/http/query-parts.ts'
import { valueLabelWarning } from '../../../protocols/http/value-label.ts'
import { go, useAddress } from '../navigation/address.ts'
import { caller, isTenant } from '../server/caller.ts'
import { nowMs } from '../server/clock.ts'
import { columnsOf } from '../graphs/columns.ts'
import { useApi, useApiState } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { Problem } from '../design/notice.tsx'
import { Plot, type Shade } from '../graphs/plot.tsx'
import { clockText, countText, durationText, readDuration, seriesText } from '../text.ts'
import { useUnit } from '../graphs/use-unit.ts'
import { useLater } from '../navigation/later.ts'
import { DraftForm } from './draft/draft-form.tsx'
import { draftParameters, readDraft, ruleFile, type DraftRule } from './draft/draft-rule.ts'
import { savesRules } from './rules/requests.ts'
import { useFlags } from '../server/flags.ts'
import { firstTenant, TenantChoice } from '../parts/tenant-choice.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'

const ranges = ['1h', '6h', '1d', '7d', '30d']
const dayMs = 86_400_000
const graphSteps = 500
const linesMax = 100
/** The parameters that locate a saved rule, besides `group`. */
const savedParameters = ['tenant', 'namespace', 'index', 'version']

type Range = Readonly<{ startMs: number; endMs: number }>

/** The parameters `last` and `end`, which is in seconds. */
type Time = Readonly<{ last: string; end?: number }>

const restrictionTo = (tenant: string) => (tenant === '' || !caller?.scopeLabel ? {} : { extra_label: `${caller.scopeLabel}=${tenant}` })

export default function DraftPage() {
  const { parameters } = useAddress()
  const search = parameters.toString()
  const rule = useMemo(() => readDraft(parameters), [search])
  const [runs, setRuns] = useState(0)
  const last = parameters.get('last') ?? '1d'
  const end = Number(parameters.get('end'))
  const range = useMemo(() => {
    const endMs = end > 0 ? end * 1000 : Math.floor(nowMs() / 1000) * 1000
    return { startMs: endMs - (readDuration(last) ?? dayMs), endMs }
  }, [search, runs])
  // The form keeps its state and focus while this page changes the URL, and begins anew if something else does, such as the back button
  const form = useRef({ search, generation: 0 })
  const ownSearch = useRef('')
  if (form.current.search !== search) form.current = { search, generation: form.current.generation + Number(search !== ownSearch.current) }
  const show = (next: URLSearchParams, time: Time): void => {
    for (const name of savedParameters) if (parameters.has(name) && !next.has(name)) next.set(name, parameters.get(name)!)
    next.set('last', time.last)
    if (time.end !== undefined && time.end > 0) next.set('end', String(time.end))
    else next.delete('end')
    ownSearch.current = next.toString()
    setRuns(runs + 1)
    go('draft', next)
  }
  const [isEdited, setEdited] = useState(false)
  const flags = useFlags()
  const tenant = parameters.get('tenant') ?? (savesRules(flags) ? firstTenant('configure') : '')
  const DraftSave = useLater(savesRules(flags), async () => (await import('./rules/draft-save.tsx')).DraftSave)
  const chooseTenant = (chosen: string): void =>
    show(new URLSearchParams({ ...Object.fromEntries(parameters), tenant: chosen }), { last, end })
  const chosenTime = useRef<Time | null>(null)
  const chooseTime = (time: Time): void => {
    const fields = document.forms.namedItem('draft')
    if (!isEdited || fields?.checkValidity() !== true) return show(new URLSearchParams(parameters), time)
    // The form calls `submit` before this returns
    chosenTime.current = time
    fields.requestSubmit()
    chosenTime.current = null
  }
  return (
    <>
      <div class="bar">
        <h1>Draft an alert</h1>
        {savesRules(flags) && !parameters.has('version') && <TenantChoice right="configure" value={tenant} choose={chooseTenant} />}
        <span class="tabs push" role="group" aria-label="Time of the backtest">
          {ranges.map((one) => (
            <Button key={one} aria-pressed={last === one && !(end > 0)} onClick={() => chooseTime({ last: one })}>
              {one}
            </Button>
          ))}
        </span>
      </div>
      <Draft
        key={form.current.generation}
        rule={rule}
        tenant={tenant}
        save={savesRules(flags, tenant) && DraftSave !== null && <DraftSave rule={rule} tenant={tenant} parameters={parameters} />}
        isSubmitted={parameters.has('for')}
        range={range}
        submit={(next) => show(draftParameters(next), chosenTime.current ?? { last, end })}
        isEdited={isEdited}
        setEdited={setEdited}
        zoom={(startMs, endMs) =>
          chooseTime({
            last: `${Math.max(1, Math.round((endMs - startMs) / 1000))}s`,
            end: Math.round(endMs / 1000),
          })
        }
      />
    </>
  )
}

type DraftProps = Readonly<{
  rule: DraftRule
  /** The only tenant whose series are read; '' for all that the caller may read. */
  tenant: string
  save: ComponentChildren
  /** False after a link from a query, which may still lack a threshold. */
  isSubmitted: boolean
  /** Whether the form has changes that are not in `rule` yet. */
  isEdited: boolean
  setEdited: (isEdited: boolean) => void
  range: Range
  submit: (rule: DraftRule) => void
  zoom: (startMs: number, endMs: number) => void
}>

function Draft({ rule, tenant, save, isSubmitted, isEdited, setEdited, range, submit, zoom }: DraftProps) {
  const isEmpty = rule.expr.trim() === ''
  const parts = useApiState<QueryParts>(isEmpty ? '' : 'api/promhive/query_parts', { query: rule.expr })
  const isParsed = parts.state === 'current'
  const comparison = parts.answer?.data.comparison ?? null
  const isCondition = isParsed && (isSubmitted || comparison !== null)
  const times = { start: String(range.startMs / 1000), end: String(range.endMs / 1000) }
  const backtest = useApiState<Backtest>(isCondition ? 'api/promhive/backtest' : '', {
    rules: ruleFile(rule),
    ...times,
    ...restrictionTo(tenant),
  })
  const result = backtest.answer?.data
  const found = result?.rules[0]
  const failures = found?.failures ?? null
  const views = useLater(isCondition, async () => ({
    ...(await import('./draft/draft-results.tsx')),
    ...(await import('./draft/draft-files.tsx')),
  }))
  const firings = useMemo(() => (found === undefined ? [] : (views?.firingsOf(found) ?? [])), [found, views])
  const query = comparison?.text ?? rule.expr
  const unit = useUnit(isParsed ? [query] : [])
  // The form divides the expression only when it appears
  const hasForm = useRef(false)
  hasForm.current ||= isEmpty || isParsed || parts.problem !== ''
  if (!hasForm.current) return <Problem text="" waits />
  // Not part of the backtest's result, because such a label often exceeds its limits
  const labelWarning = valueLabelWarning(rule.labels)
  const status = !isCondition
    ? 'Choose a threshold, and press Backtest to see when the alert would have fired. Nothing is saved or sent.'
    : isEdited
      ? 'The rule has changed. Press Backtest to update the results and to export it.'
      : found !== undefined
        ? `${countText(found.evaluations)} evaluations, one every ${durationText(found.intervalMs)}, as if the rule had been added ${clockText(range.startMs)}.`
        : backtest.state === 'loading'
          ? 'The backtest is running …'
          : ''
  return (
    <>
      <DraftForm rule={rule} comparison={comparison} isCondition={isSubmitted} submit={submit} setEdited={setEdited} />
      <Problem text={parts.problem} waits={!isEmpty && !isParsed} />
      {labelWarning !== '' && <p class="notice">Warning: {labelWarning}.</p>}
      {isParsed && <Course query={query} threshold={comparison?.threshold ?? null} {...{ range, tenant, found, unit, zoom }} />}
      <p class="hint" role="status">
        {status}
      </p>
      {/* The position is that in a file which the user has not written */}
      {isCondition && <Problem text={backtest.problem.replace(/^rules:\d+:\d+: \S+: (group ".*?", rule 1, ".*?": )?/gm, '')} />}
      {failures !== null && (
        <Problem
          text={`${countText(failures.count)} evaluations would have failed, first ${clockText(failures.firstAtMs)}: ${failures.message}`}
        />
      )}
      {result?.warnings.map((text) => (
        <p key={text} class="notice name">
          {text}
        </p>
      ))}
      {result !== undefined && found !== undefined && views !== null && (
        <>
          {isTenant && tenant === '' && (
            <p class="notice">This backtest reads only your series. A rule in a file of the server reads those of all tenants.</p>
          )}
          <div class="columns two">
            <views.Firings rule={found} firings={firings} endMs={result.endMs} unit={unit} />
            <views.Notifications notifications={result.notifications} />
          </div>
          {!isEdited && save}
          <SwitchedOff feature="Saving rules" />
          {!isEdited && <views.DraftFiles rule={rule} firing={firings.at(-1)} />}
        </>
      )}
    </>
  )
}

type CourseProps = Pick<DraftProps, 'range' | 'tenant' | 'zoom'> &
  Readonly<{ query: string; threshold: number | null; found: RuleBacktest | undefined; unit: string }>

/** A graph of the query with the threshold, and of the times when any alert was pending or firing. */
function Course({ query, threshold, range: { startMs, endMs }, tenant, found, unit, zoom }: CourseProps) {
  const stepMs = Math.max(1_000, Math.ceil((endMs - startMs) / graphSteps / 1000) * 1000)
  // The last step is at the end, so that a server that has just started has a value to show
  const firstMs = endMs - Math.floor((endMs - startMs) / stepMs) * stepMs
  const grid = { start: String(firstMs / 1000), end: String(endMs / 1000), step: String(stepMs / 1000) }
  const { answer } = useApi<SeriesData>('api/v1/query_range', {
    query,
    ...grid,
    ...restrictionTo(tenant),
    limit: String(linesMax + 1),
  })
  const all = answer?.data.result ?? []
  const lines = useMemo(() => all.slice(0, linesMax), [answer])
  const data = useMemo(() => columnsOf(lines.map(({ values }) => values ?? []), firstMs, endMs, stepMs), [lines, firstMs, endMs]) // prettier-ignore
  const names = useMemo(() => lines.map(({ metric }) => seriesText(metric)), [lines])
  const shades = useMemo(() => (found === undefined ? [] : shadesOf(found, endMs)), [found])
  return (
    <section class="panel">
      <Plot
        {...{ data, startMs, endMs, threshold, shades, unit, names, zoom }}
        heightPx={260}
        label={`The query since ${clockText(startMs)}`}
      />
      <p class="quiet">
        <i class="shade waiting" /> pending <i class="shade bad" /> firing
        {answer !== null && ` – ${all.length > linesMax ? `the first ${linesMax}` : all.length || 'no'} series`}
      </p>
    </section>
  )
}

/** Joins overlapping periods, because their shades would add up. Firing hides pending. */
function shadesOf({ alerts }: RuleBacktest, endMs: number): Shade[] {
  const changes = alerts.flatMap(({ periods }) =>
    periods.flatMap(({ activeAtMs, firedAtMs, endedAtMs }) => [
      { atMs: activeAtMs, active: 1, firing: 0 },
      { atMs: firedAtMs ?? activeAtMs, active: 0, firing: firedAtMs === null ? 0 : 1 },
      { atMs: endedAtMs ?? endMs, active: -1, firing: firedAtMs === null ? 0 : -1 },
    ]),
  )
  const shades: Shade[] = []
  let [active, firing, fromMs] = [0, 0, 0]
  for (const change of changes.sort((a, b) => a.atMs - b.atMs)) {
    const kind = firing > 0 ? 'bad' : 'waiting'
    const last = shades.at(-1)
    if (active > 0 && change.atMs > fromMs) {
      if (last?.kind === kind && last.toMs === fromMs) shades[shades.length - 1] = { ...last, toMs: change.atMs }
      else shades.push({ fromMs, toMs: change.atMs, kind })
    }
    active += change.active
    firing += change.firing
    fromMs = change.atMs
  }
  return shades
}
