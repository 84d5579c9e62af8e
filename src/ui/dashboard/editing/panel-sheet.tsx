// The settings of one panel. The dashboard beside them shows each change.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { EditedPanel } from '../../../../protocols/http/dashboard-edits.ts'
import type { Place } from '../../../../protocols/http/dashboard-grid.ts'
import type { PanelData, ThresholdData } from '../../../../protocols/http/dashboards.ts'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { Problem } from '../../design/notice.tsx'
import { Expression } from '../../parts/expression.tsx'
import type { Section } from '../arrange.ts'
import type { Draft } from './draft.ts'
import { JsonField, KindField, TextField } from './fields.tsx'

const units = Object.entries({
  short: 'number',
  percent: '0 to 100 %',
  percentunit: '0 to 1 as %',
  bytes: 'bytes',
  Bps: 'bytes per second',
  bps: 'bits per second',
  s: 'seconds',
  ms: 'milliseconds',
  reqps: 'requests per second',
  ops: 'operations per second',
  celsius: '°C',
  dateTimeAsIso: 'time, from milliseconds',
})
const colors = ['green', 'yellow', 'orange', 'red', 'blue', 'purple', 'transparent']
const stackings = Object.entries({ none: 'Off', normal: 'Stacked', percent: 'To 100 %' })
const kindsWithScale = ['timeseries', 'stat', 'gauge', 'bargauge']
const placeNames = ['Column', 'Line', 'Width', 'Height']

/** `place` is the one on the page. */
type Props = Readonly<{ draft: Draft; source: EditedPanel; panel: PanelData; place: Place; sections: readonly Section[] }>

export function PanelSettings({ draft, source: { path, type, queries }, panel, place, sections }: Props) {
  const { isBusy } = draft
  return (
    <>
      <TextField label="Title" value={panel.title} isBusy={isBusy} set={(title) => draft.type({ kind: 'panel', path, title })} />
      {queries.map((query, index) => (
        <Query key={`${index} of ${queries.length}`} draft={draft} path={path} index={index} query={query} />
      ))}
      <p>
        <Button onClick={() => draft.apply({ kind: 'query', path, index: queries.length })}>Add a query</Button>
      </p>
      <div class="fields">
        <KindField type={type} set={(wanted) => draft.apply({ kind: 'panel', path, type: wanted })} />
        <TextField
          label="Unit"
          value={panel.options.yUnit ?? panel.field.unit ?? ''}
          suggestions="units"
          isBusy={isBusy}
          set={(unit) => draft.type({ kind: 'panel', path, unit: unit.trim() })}
        />
        <datalist id="units">
          {units.map(([unit, text]) => (
            <option key={unit} value={unit} label={text} />
          ))}
        </datalist>
      </div>
      {kindsWithScale.includes(type) && <Scale draft={draft} panel={panel} />}
      <Thresholds draft={draft} path={path} thresholds={panel.field.thresholds} />
      {sections.length > 1 && <RowField draft={draft} panel={panel} place={place} sections={sections} />}
      <div class="fields">
        {placeNames.map((name, i) => (
          <TextField
            key={name}
            label={name}
            inputMode="numeric"
            value={String(place[i])}
            isBusy={isBusy}
            set={(text) =>
              /^\d{1,5}$/.test(text.trim()) && draft.type({ kind: 'place', path, place: place.with(i, Number(text)) as unknown as Place })
            }
          />
        ))}
      </div>
      <p class="bar">
        <Button onClick={() => draft.apply({ kind: 'duplicate', path })}>Duplicate</Button>
        <Button onClick={() => draft.apply({ kind: 'remove', path })}>Delete the panel</Button>
      </p>
    </>
  )
}

export function PanelJson({ draft, source: { path, json } }: Pick<Props, 'draft' | 'source'>) {
  return (
    <JsonField
      label="JSON of the panel"
      value={json}
      hasFailed={draft.problem !== ''}
      isBusy={draft.isBusy}
      set={(text) => draft.type({ kind: 'json', path, json: text })}
    />
  )
}

type QueryProps = Readonly<{ draft: Draft; path: string; index: number; query: EditedPanel['queries'][number] }>

function Query({ draft, path, index, query: { ref, expr, legend } }: QueryProps) {
  const name = ref || String(index + 1)
  const [typed, setTyped] = useState({ text: expr, version: 0 })
  const latest = useRef(typed)
  latest.current = typed
  // The expression has changed in another way, such as by undoing
  useEffect(() => {
    if (!draft.isBusy && draft.problem === '' && expr !== latest.current.text) setTyped({ text: expr, version: latest.current.version + 1 })
  }, [expr, draft.isBusy])
  const set = (text: string): void => {
    if (text === latest.current.text) return
    setTyped({ ...latest.current, text })
    draft.type({ kind: 'query', path, index, expr: text })
  }
  return (
    <fieldset>
      <legend>Query {name}</legend>
      <div class="ask">
        <Expression {...typed} set={set} run={() => void draft.settled()} cancel={() => {}} wantsEditor label={`Expression ${name}`} />
        <Button aria-label={`Remove query ${name}`} onClick={() => draft.apply({ kind: 'removeQuery', path, index })}>
          ×
        </Button>
      </div>
      <TextField
        label="Legend"
        value={legend}
        placeholder="{{instance}}"
        isBusy={draft.isBusy}
        set={(text) => draft.type({ kind: 'query', path, index, legend: text })}
      />
    </fieldset>
  )
}

/** Reads `0,5` like `0.5`; NaN for `1,000`, which has two meanings. */
const numberOf = (text: string): number =>
  text.trim() === '' || /^\s*-?[1-9]\d{0,2},\d{3}\s*$/.test(text) ? NaN : Number(text.replace(',', '.'))

function Scale({ draft, panel: { path, kind, field } }: Pick<Props, 'draft' | 'panel'>) {
  const [problem, setProblem] = useState('')
  const set = (key: 'min' | 'max', text: string): void => {
    const value = text.trim() === '' ? null : numberOf(text)
    const isValid = value === null || Number.isFinite(value)
    setProblem(isValid || text.trim() === '-' ? '' : `"${text}" was not applied. Write a plain number, such as 1000 or 0.5.`)
    if (isValid) draft.type({ kind: 'panel', path, [key]: value })
  }
  const isEmpty = (field.min ?? -Infinity) >= (field.max ?? Infinity)
  return (
    <>
      <div class="fields">
        <TextField
          label="Minimum"
          placeholder="auto"
          value={String(field.min ?? '')}
          isBusy={draft.isBusy}
          set={(text) => set('min', text)}
        />
        <TextField
          label="Maximum"
          placeholder="auto"
          value={String(field.max ?? '')}
          isBusy={draft.isBusy}
          set={(text) => set('max', text)}
        />
        {kind === 'graph' && (
          <label>
            Stacking
            <Choice
              value={field.stacking || 'none'}
              options={stackings}
              choose={(stacking) => draft.apply({ kind: 'panel', path, stacking })}
            />
          </label>
        )}
      </div>
      <Problem text={problem || (isEmpty ? 'The minimum must be below the maximum.' : '')} />
    </>
  )
}

/** Moves the panel to the end of another row, for keyboards and phones. */
function RowField({ draft, panel, place: [x, , width, height], sections }: Omit<Props, 'source'>) {
  const choose = (value: string): void => {
    const section = sections[Number(value)]!
    draft.apply({ kind: 'move', path: panel.path, row: section.index, place: [x, section.height, width, height] })
  }
  return (
    <label>
      Row
      <Choice
        value={String(sections.findIndex(({ panels }) => panels.some((one) => one.panel === panel)))}
        options={sections.map(({ row }, i) => [String(i), row === null || row.isTransparent ? 'None' : row.title || 'Row'] as const)}
        choose={choose}
      />
    </label>
  )
}

function Thresholds({ draft, path, thresholds }: Readonly<{ draft: Draft; path: string; thresholds: PanelData['field']['thresholds'] }>) {
  const saved = thresholds?.steps ?? []
  // The server sorts the steps. While the user is among them, they keep their order
  const [typed, setTyped] = useState<readonly ThresholdData[] | null>(null)
  const [hasFocus, setFocus] = useState(false)
  useEffect(() => void (draft.isBusy || hasFocus || setTyped(null)), [draft.isBusy, hasFocus])
  const steps = typed ?? saved
  const set = (next: readonly ThresholdData[]): void => {
    setTyped(next)
    draft.type({ kind: 'panel', path, thresholds: next })
  }
  const add = (): void => {
    const base = steps.length === 0 ? [{ color: 'green', value: null }] : steps
    set([...base, { color: 'red', value: (base.at(-1)!.value ?? 70) + 10 }])
  }
  return (
    <fieldset
      onFocusIn={() => setFocus(true)}
      onFocusOut={({ currentTarget, relatedTarget }) => setFocus(currentTarget.contains(relatedTarget as Node | null))}
    >
      <legend>Thresholds{thresholds?.isPercentage === true && ', in % of the range'}</legend>
      {steps.map((step, i) => (
        <div key={`${i} of ${steps.length}`} class="fields">
          {i === 0 ? (
            <span>Below all</span>
          ) : (
            <TextField
              label={`From (${i})`}
              inputMode="decimal"
              value={String(step.value ?? '')}
              isBusy={draft.isBusy}
              set={(text) => Number.isFinite(numberOf(text)) && set(steps.with(i, { ...step, value: numberOf(text) }))}
            />
          )}
          <Choice
            aria-label={i === 0 ? 'Colour below all' : `Colour ${i}`}
            value={step.color}
            options={[...new Set([...colors, step.color])]}
            choose={(color) => set(steps.with(i, { ...step, color }))}
          />
          {i > 0 && (
            <Button aria-label={`Remove threshold ${i}`} onClick={() => set(steps.toSpliced(i, 1))}>
              ×
            </Button>
          )}
        </div>
      ))}
      <p>
        <Button onClick={add}>Add a threshold</Button>
      </p>
    </fieldset>
  )
}
