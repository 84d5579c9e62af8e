// The form for drafting an alerting rule. Submitting it starts a backtest.
//
// An expression such as `rate(errors[5m]) > 3` is edited in three fields: query, operator and threshold. `joinFields`
// makes one expression of them again.
import { FlaskConical, Plus, X } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { QueryParts } from '../../../../../protocols/http/query-parts.ts'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { Expression } from '../../parts/expression.tsx'
import { withComparison, renamed, type DraftRule, type Pairs } from './draft-rule.ts'
import { useForm } from '../../browser/drafts.ts'
import { useUnsaved } from '../../navigation/unsaved.ts'
import { isDuration, normalDuration } from '../../time/typed-duration.ts'
import { readRuleThreshold } from './draft-threshold.ts'
import styles from './draft-form.module.css'

const operatorNames = {
  '>': 'Above',
  '>=': 'At least',
  '<': 'Below',
  '<=': 'At most',
  '==': 'Equal to',
  '!=': 'Not equal to',
}
const operators = Object.entries(operatorNames).map(([operator, name]) => [operator, `${name} (${operator})`] as const)
/** In place of an operator: every series of the query is an alert. */
const anyResult = ''

type Fields = DraftRule & Readonly<{ query: string; operator: string; threshold: string }>

type Props = Readonly<{
  rule: DraftRule
  /**
   * The expression as the server has divided it into query, operator and threshold; null if it is no such comparison.
   */
  comparison: QueryParts['comparison']
  /** Whether the expression needs no threshold. If it does need one, the form suggests `>`. */
  isCondition: boolean
  submit: (rule: DraftRule) => void
  /** Reports whether the fields differ from the rule that was last submitted. */
  setEdited: (isEdited: boolean) => void
  /** Further actions, which may have forms of their own. */
  children: ComponentChildren
}>

function splitRule(rule: DraftRule, comparison: Props['comparison'], isCondition: boolean): Fields {
  return {
    ...rule,
    query: comparison?.text ?? rule.expr,
    operator: comparison?.operator ?? (isCondition ? anyResult : '>'),
    threshold: comparison === null ? '' : String(comparison.threshold),
  }
}

/** @param opened the fields with which the form was opened. */
function joinFields({ query, operator, threshold, ...typed }: Fields, opened: Fields): DraftRule {
  const otherFields = { ...typed, for: normalDuration(typed.for), keepFiringFor: normalDuration(typed.keepFiringFor) }
  // Joining the parts again may spell them differently, so an untouched comparison keeps its text
  const isUntouched =
    threshold !== '' && query === opened.query && operator === opened.operator && threshold === opened.threshold
  if (isUntouched) return { ...otherFields, expr: opened.expr }

  const number = String(readRuleThreshold(threshold, query)?.value ?? threshold)
  return { ...otherFields, expr: operator === anyResult ? query : withComparison(query, operator, number) }
}

/** The state of the form: what the user has typed, and whether that differs from the rule of the last backtest. */
function useFields({ rule, comparison, isCondition }: Props) {
  const [opened] = useState(() => splitRule(rule, comparison, isCondition))
  const [submitted, setSubmitted] = useState(opened)
  const [fields, storeFields, discardStored] = useForm(`rule ${JSON.stringify(rule)}`, submitted)
  const typedRule = joinFields(fields, opened)

  return {
    fields,
    typedRule,
    isEdited: JSON.stringify(typedRule) !== JSON.stringify(joinFields(submitted, opened)),
    // Stores all fields, because they only fit together. After a reload, the server may split the expression at another
    // place, and a stored threshold alone would then belong to another query
    change: (changes: Partial<Fields>): void => storeFields({ ...fields, ...changes }),
    markSubmitted(): void {
      discardStored()
      setSubmitted(fields)
    },
  }
}

const durationProblem = 'Write a duration with its unit, such as 5m or 1h 30m.'

/** A ref for an input. While there is a problem, the browser shows it instead of submitting the form. */
const refusing = (problem: string | null) => (input: HTMLInputElement | null) => input?.setCustomValidity(problem ?? '')

export function DraftForm(props: Props) {
  const { submit, setEdited, children } = props
  const { fields, typedRule, isEdited, change, markSubmitted } = useFields(props)
  const { query, operator, threshold } = fields
  useLayoutEffect(() => setEdited(isEdited), [isEdited])
  useUnsaved({ isUnsaved: () => isEdited })
  const withUnit = operator === anyResult ? null : readRuleThreshold(threshold, query)

  const durationField = (field: 'for' | 'keepFiringFor', text: string) => (
    <label>
      {text}
      <input
        value={fields[field]}
        placeholder="0s"
        ref={refusing(fields[field].trim() === '' || isDuration(fields[field]) ? null : durationProblem)}
        onInput={(event) => change({ [field]: event.currentTarget.value })}
      />
    </label>
  )

  return (
    <section class="box">
      <form
        id="draft"
        onSubmit={(event) => {
          event.preventDefault()
          markSubmitted()
          submit(typedRule)
        }}
      >
        <div class={styles.query}>
          <span aria-hidden="true">Query</span>
          <Expression
            text={query}
            // Only typing changes this text, so the editor never needs to be reset
            version={0}
            set={(next) => change({ query: next })}
            run={() => document.forms.namedItem('draft')!.requestSubmit()}
            cancel={() => {}}
            wantsEditor
            label="Query"
          />
        </div>
        <div class={styles.fields}>
          <label>
            Condition
            <Choice
              value={operator}
              choose={(next) => change({ operator: next })}
              options={[...operators, [anyResult, 'Has a result']]}
            />
          </label>
          {operator !== anyResult && (
            <label>
              Threshold
              <input
                required
                pattern="[^,]*"
                title="A number such as 0.9, 80% or 5GB, without commas"
                ref={refusing(withUnit?.problem ?? null)}
                value={threshold}
                onInput={(event) => change({ threshold: event.currentTarget.value })}
              />
            </label>
          )}
          {durationField('for', 'For')}
          {durationField('keepFiringFor', 'Keep firing for')}
          <label class={styles.wide}>
            Name
            <input
              value={fields.name}
              required
              onInput={(event) => change(renamed(fields, event.currentTarget.value))}
            />
          </label>
        </div>
        {withUnit !== null && (
          <p class="hint small" aria-live="polite">
            {withUnit.problem ?? `${threshold.trim()} is read as ${withUnit.value}.`}
          </p>
        )}
        <div class={styles.pairs}>
          <PairFields what="label" pairs={fields.labels} set={(labels) => change({ labels })} />
          <PairFields what="annotation" pairs={fields.annotations} set={(annotations) => change({ annotations })} />
        </div>
      </form>
      <div class={styles.actions}>
        <Button type="submit" form="draft" kind="primary" icon={FlaskConical}>
          Backtest
        </Button>
        {children}
      </div>
    </section>
  )
}

/** In a label's value, Enter submits the form. A line break there would be hard to see, and no route would match. */
function submitOnEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return

  event.preventDefault()
  document.forms.namedItem('draft')!.requestSubmit()
}

const emptyPair = ['', ''] as const

/** The inputs for the names and values of the rule's labels, or of its annotations. */
function PairFields({ what, pairs, set }: { what: 'label' | 'annotation'; pairs: Pairs; set: (pairs: Pairs) => void }) {
  return (
    <fieldset>
      <legend>{what === 'label' ? 'Labels' : 'Annotations'}</legend>
      {pairs.map(([name, value], i) => (
        <div key={i} class={styles.pair}>
          <input
            aria-label={`Name of ${what} ${i + 1}`}
            value={name}
            onInput={(event) => set(pairs.with(i, [event.currentTarget.value.trim(), value]))}
          />
          <textarea
            rows={1}
            spellcheck={false}
            aria-label={`Value of ${what} ${i + 1}`}
            value={value}
            onInput={(event) => set(pairs.with(i, [name, event.currentTarget.value]))}
            onKeyDown={what === 'label' ? submitOnEnter : undefined}
          />
          <Button kind="plain" icon={X} label={`Remove ${what} ${i + 1}`} onClick={() => set(pairs.toSpliced(i, 1))} />
        </div>
      ))}
      <Button kind="plain" isSmall icon={Plus} onClick={() => set([...pairs, emptyPair])}>
        Add {what}
      </Button>
    </fieldset>
  )
}
