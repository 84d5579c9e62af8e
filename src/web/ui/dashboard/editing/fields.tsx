// The inputs for settings in the dashboard editor. The server applies each edit to the draft (the unsaved dashboard),
// so `value` lags behind the user's input. Meanwhile, the inputs show what the user has entered.
import type { IconNode } from 'lucide'
import type { ComponentChildren, ComponentProps } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { Choice, Segments } from '../../design/choices.tsx'
import { Problem } from '../../design/notice.tsx'
import { readThreshold } from '../../graphs/typed-threshold.ts'
import styles from './editing-fields.module.css'
import { messageOf } from './requests.ts'

type FieldProps<T = string> = Readonly<{
  label: string
  value: T
  /** Whether edits are on their way, so that `value` may be older than what the user has entered. */
  isBusy: boolean
  set: (value: T) => void
}>

/** Shows the user's input until the draft has caught up. */
export function usePending<T>({ value, isBusy, set }: Omit<FieldProps<T>, 'label'>): readonly [T, (value: T) => void] {
  const [pending, setPending] = useState<Readonly<{ value: T }> | null>(null)
  useEffect(() => {
    if (!isBusy) setPending(null)
  }, [isBusy, pending])

  const enter = (entered: T): void => {
    setPending({ value: entered })
    set(entered)
  }
  return [pending === null ? value : pending.value, enter]
}

/** Shows what the user types until the field has lost the focus and the draft has caught up. */
function useTextInput(props: Omit<FieldProps, 'label'>) {
  const [hasFocus, setFocus] = useState(false)
  const [value, set] = usePending({ ...props, isBusy: props.isBusy || hasFocus })
  return {
    value,
    onFocus: () => setFocus(true),
    onBlur: () => setFocus(false),
    onInput: ({ currentTarget }: Readonly<{ currentTarget: HTMLInputElement | HTMLTextAreaElement }>) =>
      set(currentTarget.value),
  }
}

/** A name and, beside it, its control. @param isGroup for buttons or several controls, which have their own names. */
export function Setting({
  label,
  isGroup = false,
  children,
}: Readonly<{ label: string; isGroup?: boolean; children: ComponentChildren }>) {
  const content = [<span>{label}</span>, <span>{children}</span>]
  return isGroup ? (
    <div class={styles.setting} role="group" aria-label={label} children={content} />
  ) : (
    <label class={styles.setting} children={content} />
  )
}

type InputProps = Pick<ComponentProps<'input'>, 'placeholder' | 'inputMode' | 'onChange' | 'aria-invalid'> &
  Readonly<{ list?: string }>

/** An input whose label is not shown. */
export function TextInput({ label, value, isBusy, set, list, ...inputProps }: FieldProps & InputProps) {
  const input = { ...useTextInput({ value, isBusy, set }), ...inputProps, 'aria-label': label, autocomplete: 'off' }
  return list === undefined ? <input {...input} /> : <input {...input} list={list} />
}

export const TextField = (props: FieldProps & InputProps) => (
  <Setting label={props.label}>
    <TextInput {...props} />
  </Setting>
)

export const TextArea = (props: FieldProps) => (
  <textarea class={styles.text} {...useTextInput(props)} aria-label={props.label} />
)

/** Reads `0,5` like `0.5`. NaN for `1,000`, which could mean one or a thousand. */
function parseNumber(text: string): number {
  const isAmbiguous = /^\s*-?[1-9]\d{0,2},\d{3}\s*$/.test(text)
  return isAmbiguous ? NaN : Number(text.replace(',', '.'))
}

type NumberProps = FieldProps<number | null> &
  Readonly<{
    /** What an empty input means. Without it, a number is required. */
    placeholder?: string
    /** Allows only whole numbers from 0 up to this one. */
    countMax?: number
    /** The unit of the panel's values. With it, the number may be typed with a unit, such as `80%`. */
    unit?: string
  }>

/** Calls `set` only for valid numbers, and shows an error for other text. */
export function NumberInput({ value, set, countMax, unit, ...inputProps }: NumberProps) {
  /** The text that was not a valid number; '' if there is none. */
  const [invalidText, setInvalidText] = useState('')

  const withUnit = (text: string) => (unit === undefined ? null : readThreshold(text, unit))
  const isAllowed = (number: number, text: string): boolean => {
    if (countMax === undefined) return Number.isFinite(number)
    return /^\s*\d+\s*$/.test(text) && number <= countMax
  }
  const setFromText = (text: string): void => {
    const number = text.trim() === '' ? null : (withUnit(text)?.value ?? parseNumber(text))
    const isValid = number === null || isAllowed(number, text)
    // A lone minus sign is the beginning of a number, and no mistake yet
    setInvalidText(isValid || text.trim() === '-' ? '' : text)

    const isRequiredButEmpty = number === null && inputProps.placeholder === undefined
    if (isValid && !isRequiredButEmpty) set(number)
  }

  const expectation =
    countMax === undefined ? 'a plain number, such as 1000 or 0.5' : `a whole number up to ${countMax}`
  const advice = withUnit(invalidText)?.problem ?? `Write ${expectation}.`
  return (
    <>
      <TextInput
        {...inputProps}
        value={String(value ?? '')}
        set={setFromText}
        inputMode={countMax === undefined ? 'text' : 'numeric'}
      />
      {invalidText !== '' && <Problem text={`"${invalidText}" was not applied. ${advice}`} />}
    </>
  )
}

export const NumberField = (props: NumberProps) => (
  <Setting label={props.label}>
    <NumberInput {...props} />
  </Setting>
)

type Options<T> = readonly (readonly [value: T, text: string, icon?: IconNode])[]

/** A drop-down list. If the options lack the current value, it is added, so that it stays selected. */
export function ChoiceField({
  options,
  ...props
}: FieldProps & Readonly<{ options: readonly (readonly [string, string])[] }>) {
  const [value, set] = usePending(props)
  return (
    <Setting label={props.label}>
      <Choice
        aria-label={props.label}
        value={value}
        choose={set}
        options={options.some(([option]) => option === value) ? options : [...options, value]}
      />
    </Setting>
  )
}

export function SegmentsField<T extends string>({
  options,
  ...props
}: FieldProps<T> & Readonly<{ options: Options<T> }>) {
  const [value, set] = usePending(props)
  const choose = (chosen: T): void => {
    if (chosen !== value) set(chosen)
  }
  return (
    <div class={styles.setting}>
      <span>{props.label}</span>
      <Segments label={props.label} value={value} choose={choose} options={options} />
    </div>
  )
}

/** A checkbox. Children are shown in place of the label, which screen readers still get. */
export function CheckField(
  props: FieldProps<boolean> & Readonly<{ isDisabled?: boolean; children?: ComponentChildren }>,
) {
  const [isChecked, set] = usePending(props)
  return (
    <label class={styles.check}>
      <input
        type="checkbox"
        aria-label={props.label}
        checked={isChecked}
        disabled={props.isDisabled}
        onChange={() => set(!isChecked)}
      />
      <span class="name">{props.children ?? props.label}</span>
    </label>
  )
}

/**
 * Passes on only valid JSON. Invalid text stays in the field, with the reason. `hasFailed`: the last edit was not
 * applied.
 */
export function JsonField(props: FieldProps & Readonly<{ hasFailed: boolean }>) {
  const [problem, setProblem] = useState('')
  const [isEdited, setEdited] = useState(false)
  const isRefusedByServer = isEdited && props.hasFailed && !props.isBusy
  const isInvalid = problem !== '' || isRefusedByServer

  const set = (text: string): void => {
    setEdited(true)
    try {
      const withoutByteOrderMark = text.replace(/^\uFEFF/, '')
      JSON.parse(withoutByteOrderMark)
      setProblem('')
      props.set(text)
    } catch (thrown) {
      setProblem(messageOf(thrown))
    }
  }
  return (
    <>
      <textarea
        class={styles.json}
        {...useTextInput({ ...props, set, isBusy: props.isBusy || isInvalid })}
        spellcheck={false}
        aria-label={props.label}
        aria-invalid={isInvalid}
      />
      <Problem text={problem} />
    </>
  )
}
