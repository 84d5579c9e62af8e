// /draft?expr=…: drafts an alerting rule, and shows what it would have done in the past. The URL contains the rule.
import { FlaskConical } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import type { Backtest } from '../../../../protocols/http/backtest.ts'
import type { QueryParts } from '../../../../protocols/http/query-parts.ts'
import { valueLabelWarning } from '../../../../protocols/http/value-label.ts'
import { go, useAddress } from '../navigation/address.ts'
import { caller, isTenant } from '../server/caller.ts'
import { nowMs } from '../server/clock.ts'
import { useApiState } from '../server/load.ts'
import { Empty } from '../design/empty.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { clockText, countText, durationText } from '../text.ts'
import { rangeBetween, rangeOfLength, resolveRange, useCarriedRange, type TimeRange } from '../time/range.ts'
import { TimePicker } from '../time/time-picker.tsx'
import { useUnit } from '../graphs/use-unit.ts'
import { useLaterIf } from '../navigation/later.ts'
import { DraftForm } from './draft/draft-form.tsx'
import { draftParameters, readDraft, ruleFile, type DraftRule } from './draft/draft-rule.ts'
import { RuleFileNotice, useRuleFiles } from './draft/rule-origin.tsx'
import type { LastSave } from './rules/draft-save.tsx'
import { savesRules } from './rules/requests.ts'
import { useFlags } from '../server/flags.ts'
import { firstTenant, TenantChoice } from '../parts/tenant-choice.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'

const defaultRange: TimeRange = { from: 'now-24h', to: 'now' }
/** The parameters that locate a saved rule, besides `group`. */
const savedParameters = ['tenant', 'namespace', 'index', 'version']

/** The beginning of an error in a rule file: the position, and optionally the names of the group and the rule. */
const errorPosition = /^rules:\d+:\d+: \S+: (group ".*?", rule 1, ".*?": )?/gm

type Range = Readonly<{ startMs: number; endMs: number }>

/** Reads `from` and `to`, or else `last` and `end`, which is in seconds. Null if the address has no range. */
function readRange(parameters: URLSearchParams): TimeRange | null {
  const read = (name: string): string => parameters.get(name) ?? ''
  if (read('from') !== '' || read('to') !== '')
    return { from: read('from') || defaultRange.from, to: read('to') || defaultRange.to }
  if (read('last') === '' && read('end') === '') return null

  const endMs = Number(read('end')) > 0 ? Number(read('end')) * 1000 : null
  return rangeOfLength(read('last'), endMs) ?? rangeOfLength('24h', endMs)
}

/** The API parameters that restrict a query to the series of a tenant. */
const restrictionTo = (tenant: string) =>
  tenant === '' || !caller?.scopeLabel ? {} : { extra_label: `${caller.scopeLabel}=${tenant}` }

export default function DraftPage() {
  const { parameters } = useAddress()
  const search = parameters.toString()
  const rule = useMemo(() => readDraft(parameters), [search])
  /** Counts the backtests that the user has started, so that each moves a relative range to the present. */
  const [runCount, setRunCount] = useState(0)
  /** The range in the URL; null if it has none. */
  const rangeInUrl = readRange(parameters)

  // The form keeps its state and focus while this page changes the URL, and begins anew if something else does, such as
  // the back button
  const formMount = useRef({ search, generation: 0 })
  /** The query string that this page wrote last. Any other one raises `generation`, which mounts the form anew. */
  const writtenSearch = useRef('')
  if (formMount.current.search !== search) {
    const { generation } = formMount.current
    formMount.current = { search, generation: search === writtenSearch.current ? generation : generation + 1 }
  }

  /** Writes a rule and a time range to the URL. Unless `replace` is set, a relative range is also resolved again. */
  const writeUrl = (next: URLSearchParams, time: TimeRange | null, { replace = false } = {}): void => {
    for (const name of savedParameters)
      if (parameters.has(name) && !next.has(name)) next.set(name, parameters.get(name)!)
    for (const name of ['last', 'end']) next.delete(name)
    for (const [name, value] of Object.entries(time ?? {})) next.set(name, value)
    writtenSearch.current = next.toString()
    if (!replace) setRunCount(runCount + 1)
    go('draft', next, { replace })
  }

  const [isEdited, setEdited] = useState(false)
  const [lastSave, setLastSave] = useState<LastSave | null>(null)
  const flags = useFlags()
  const tenant = parameters.get('tenant') ?? (savesRules(flags) ? firstTenant('configure') : '')
  const ruleFiles = useRuleFiles(rule, { isSaved: parameters.has('version') })
  const canSave = savesRules(flags, tenant)
  const DraftSave = useLaterIf(savesRules(flags), async () => (await import('./rules/draft-save.tsx')).DraftSave)
  const chooseTenant = (chosen: string): void =>
    writeUrl(new URLSearchParams({ ...Object.fromEntries(parameters), tenant: chosen }), rangeInUrl)

  /** Passes a newly chosen range from `chooseTime` to the form's submit handler. Null at all other times. */
  const chosenTime = useRef<TimeRange | null>(null)
  const chooseTime = (time: TimeRange, replace: boolean): void => {
    const formElement = document.forms.namedItem('draft')
    const submitsEdits = !replace && isEdited && formElement?.checkValidity() === true
    if (!submitsEdits) return writeUrl(new URLSearchParams(parameters), time, { replace })

    // The form has edits, which are submitted together with the new range. `requestSubmit` calls `submit` synchronously
    chosenTime.current = time
    formElement.requestSubmit()
    chosenTime.current = null
  }

  // Without a range in the URL, the one chosen on a previous page is used. Null if there is neither
  const [chosenRange, setRange] = useCarriedRange(rangeInUrl, chooseTime)
  const time = chosenRange ?? defaultRange
  const range = useMemo(() => {
    const now = Math.floor(nowMs() / 1000) * 1000
    const { startMs, endMs } = resolveRange(time, now)
    // The future has no samples, so every alert would seem to be resolved
    return { startMs, endMs: startMs < now ? Math.min(endMs, now) : endMs }
  }, [time.from, time.to, rule.expr, runCount])

  return (
    <>
      <PageHeader
        title="Backtest"
        about="See when an alerting rule would have fired, and who would have been notified. Nothing is sent."
      >
        {savesRules(flags) && !parameters.has('version') && (
          <TenantChoice right="configure" value={tenant} choose={chooseTenant} />
        )}
        <TimePicker range={time} set={setRange} />
      </PageHeader>
      {ruleFiles !== null && ruleFiles.length > 0 && (
        <RuleFileNotice name={rule.name} files={ruleFiles} canSave={canSave} />
      )}
      <Draft
        key={formMount.current.generation}
        rule={rule}
        tenant={tenant}
        originalFile={ruleFiles?.[0] ?? null}
        save={(isTested) =>
          canSave &&
          ruleFiles?.length === 0 &&
          DraftSave !== null && <DraftSave {...{ rule, tenant, parameters, isTested, lastSave, setLastSave }} />
        }
        isSubmitted={parameters.has('for')}
        range={range}
        submit={(next) => writeUrl(draftParameters(next), chosenTime.current ?? rangeInUrl)}
        isEdited={isEdited}
        setEdited={setEdited}
        zoom={(startMs, endMs) =>
          setRange(rangeBetween(Math.floor(startMs / 1000) * 1000, Math.ceil(endMs / 1000) * 1000))
        }
      />
    </>
  )
}

type DraftProps = Readonly<{
  rule: DraftRule
  /** The only tenant whose series are read; '' for all that the caller may read. */
  tenant: string
  /** The file that defines the rule; null for a new or a saved rule. */
  originalFile: string | null
  /** @param isTested whether the page shows the results of the rule that is in the form. */
  save: (isTested: boolean) => ComponentChildren
  /** False after a link from a query, which may still lack a threshold. */
  isSubmitted: boolean
  /** Whether the form has changes that are not in `rule` yet. */
  isEdited: boolean
  setEdited: (isEdited: boolean) => void
  range: Range
  submit: (rule: DraftRule) => void
  zoom: (startMs: number, endMs: number) => void
}>

function Draft({
  rule,
  tenant,
  originalFile,
  save,
  isSubmitted,
  isEdited,
  setEdited,
  range,
  submit,
  zoom,
}: DraftProps) {
  const isEmpty = rule.expr.trim() === ''
  const parts = useApiState<QueryParts>('api/promhive/query_parts', {
    parameters: { query: rule.expr },
    isEnabled: !isEmpty,
  })
  const isParsed = parts.state === 'current'
  /** The expression divided into query, operator and threshold; null if it does not compare with a number. */
  const comparison = parts.answer?.data.comparison ?? null
  /** Whether the expression is complete enough for a backtest. */
  const canBacktest = isParsed && (isSubmitted || comparison !== null)

  const times = { start: String(range.startMs / 1000), end: String(range.endMs / 1000) }
  const backtest = useApiState<Backtest>('api/promhive/backtest', {
    parameters: {
      rules: ruleFile(rule),
      ...times,
      ...restrictionTo(tenant),
    },
    isEnabled: canBacktest,
  })
  const result = backtest.answer?.data
  /** The result for the drafted rule, which is the only one in the backtest. */
  const ruleResult = result?.rules[0]
  const failures = ruleResult?.failures ?? null

  const views = useLaterIf(canBacktest, async () => ({
    ...(await import('./draft/draft-results.tsx')),
    ...(await import('./draft/draft-files.tsx')),
  }))
  const DraftGraph = useLaterIf(!isEmpty, async () => (await import('./draft/draft-graph.tsx')).DraftGraph)
  const firings = useMemo(
    () => (ruleResult === undefined ? [] : (views?.firingsOf(ruleResult) ?? [])),
    [ruleResult, views],
  )
  const query = comparison?.text ?? rule.expr
  const unit = useUnit(isParsed ? [query] : [])

  // The form splits the expression into query and threshold only once, when it mounts. So it waits for the parser
  const hasForm = useRef(false)
  hasForm.current ||= isEmpty || isParsed || parts.problem !== ''
  // Shows "Loading …"
  if (!hasForm.current) return <Problem text="" waits />

  // Warns of a label that contains the alert's value. This is checked here, because such a label often makes the
  // backtest exceed its limits and return no result
  const labelWarning = valueLabelWarning(rule.labels)
  const statusText = (): string => {
    if (!canBacktest) return 'Enter a threshold, and press Backtest.'
    if (isEdited) return 'The rule has changed. Press Backtest to update the results, and to save or export it.'
    if (ruleResult === undefined) return backtest.state === 'loading' ? 'The backtest is running …' : ''

    const { evaluations, intervalMs } = ruleResult
    const frequency = `${countText(evaluations)} evaluations, one every ${durationText(intervalMs)}`
    return `${frequency}, as if the rule had been added at ${clockText(range.startMs)}.`
  }

  return (
    <>
      <DraftForm rule={rule} comparison={comparison} isCondition={isSubmitted} submit={submit} setEdited={setEdited}>
        {save(ruleResult !== undefined && !isEdited)}
      </DraftForm>
      <Problem text={parts.problem} waits={!isEmpty && !isParsed} />
      {labelWarning !== '' && <Notice>Warning: {labelWarning}.</Notice>}
      {isEmpty && (
        <Empty icon={FlaskConical} title="No query yet">
          Enter a query and a threshold, or start from one of your <a href="rules">rules</a>.
        </Empty>
      )}
      {isParsed && (
        <section class="box">
          {ruleResult !== undefined && views !== null && <views.Verdict rule={ruleResult} firings={firings} />}
          <p class="hint small" role="status">
            {statusText()}
          </p>
          {DraftGraph !== null && (
            <DraftGraph
              threshold={comparison?.threshold ?? null}
              ruleLabels={rule.labels}
              restriction={restrictionTo(tenant)}
              {...{ query, range, found: ruleResult, unit, zoom }}
            />
          )}
        </section>
      )}
      {/* Removes the position from errors: it refers to the generated rule file, which the user has not written */}
      {canBacktest && <Problem text={backtest.problem.replace(errorPosition, '')} />}
      {failures !== null && (
        <Problem
          text={`${countText(failures.count)} evaluations would have failed, first ${clockText(failures.firstAtMs)}: ${failures.message}`}
        />
      )}
      {result?.warnings.map((text) => (
        <Notice key={text}>{text}</Notice>
      ))}
      {result !== undefined && ruleResult !== undefined && views !== null && (
        <>
          {isTenant && tenant === '' && (
            <Notice kind="info">
              This backtest reads only your series. A rule in a file of the server reads those of all tenants.
            </Notice>
          )}
          <div class="columns">
            <views.Firings firings={firings} endMs={result.endMs} unit={unit} />
            <views.Notifications notifications={result.notifications} />
          </div>
          {originalFile === null && <SwitchedOff feature="Saving rules" />}
          {!isEdited && <views.DraftFiles rule={rule} firing={firings.at(-1)} originalFile={originalFile} />}
        </>
      )}
    </>
  )
}
