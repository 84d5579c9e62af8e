// The inputs of the editor's sheets and dialogs.
import type { ComponentChildren, ComponentProps } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { Problem } from '../../design/notice.tsx'
import { messageOf } from './requests.ts'

type FieldProps = Readonly<{
  label: string
  value: string
  /** Whether edits are on their way, so that `value` may be older than what was typed. */
  isBusy: boolean
  set: (text: string) => void
}>

/** Shows what the user types until the field has lost the focus and the draft has caught up. */
function useTyped({ value, isBusy, set }: FieldProps) {
  const [typed, setTyped] = useState<string | null>(null)
  const [hasFocus, setFocus] = useState(false)
  useEffect(() => void (isBusy || hasFocus || setTyped(null)), [isBusy, hasFocus])
  return {
    value: typed ?? value,
    onFocus: () => setFocus(true),
    onBlur: () => setFocus(false),
    onInput: ({ currentTarget }: Readonly<{ currentTarget: HTMLInputElement | HTMLTextAreaElement }>) => {
      setTyped(currentTarget.value)
      set(currentTarget.value)
    },
  }
}

export function TextField(
  props: FieldProps & Pick<ComponentProps<'input'>, 'placeholder' | 'inputMode'> & Readonly<{ suggestions?: string }>,
) {
  const { label, placeholder, inputMode, suggestions } = props
  return (
    <label>
      {label}
      <input {...useTyped(props)} placeholder={placeholder} inputMode={inputMode} list={suggestions} autocomplete="off" />
    </label>
  )
}

/** Passes on only valid JSON. Invalid text stays in the field, with the reason. `hasFailed`: the last edit was not applied. */
export function JsonField(props: FieldProps & Readonly<{ hasFailed: boolean }>) {
  const [problem, setProblem] = useState('')
  const [isEdited, setEdited] = useState(false)
  const isInvalid = problem !== '' || (isEdited && props.hasFailed && !props.isBusy)
  const set = (text: string): void => {
    setEdited(true)
    try {
      JSON.parse(text.replace(/^\uFEFF/, ''))
      setProblem('')
      props.set(text)
    } catch (thrown) {
      setProblem(messageOf(thrown))
    }
  }
  return (
    <>
      <label>
        {props.label}
        <textarea
          class="json"
          {...useTyped({ ...props, set, isBusy: props.isBusy || isInvalid })}
          spellcheck={false}
          aria-invalid={isInvalid}
        />
      </label>
      <Problem text={problem} />
    </>
  )
}

const kinds = [
  ['timeseries', 'Graph'],
  ['stat', 'Number'],
  ['gauge', 'Gauge'],
  ['bargauge', 'Bars'],
  ['table', 'Table'],
  ['piechart', 'Pie'],
  ['heatmap', 'Heat map'],
  ['state-timeline', 'States over time'],
] as const

export function KindField({ type, set }: Readonly<{ type: string; set: (type: string) => void }>) {
  return (
    <label>
      Kind
      <Choice value={type} choose={set} options={kinds.some(([known]) => known === type) ? kinds : [...kinds, type]} />
    </label>
  )
}

type DialogProps = Readonly<{
  title: string
  /** The button that runs `act`. */
  action: string
  act: () => Promise<void>
  close: () => void
  /** Drops the input, after the action has succeeded or the user has closed the dialog. */
  discard?: () => void
  children: ComponentChildren
}>

/** A modal form. It stays open and shows the reason if its action fails. */
export function FormDialog({ title, action, act, close, discard, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => dialog.current?.showModal(), [])
  const [problem, setProblem] = useState('')
  const [isRunning, setRunning] = useState(false)
  const submit = (event: Event): void => {
    // The dialog may be inside the form of a query
    event.stopPropagation()
    event.preventDefault()
    if (isRunning) return
    setRunning(true)
    act()
      .then(
        () => (setProblem(''), discard?.()),
        (thrown: unknown) => setProblem(messageOf(thrown)),
      )
      .finally(() => setRunning(false))
  }
  return (
    <dialog ref={dialog} aria-label={title} onClose={() => (discard?.(), close())}>
      <form class="form" onSubmit={submit}>
        <h2 class="first">{title}</h2>
        {children}
        <Problem text={problem} />
        <p class="bar">
          <button type="submit" class="main" aria-disabled={isRunning}>
            {action}
          </button>
          <Button onClick={() => dialog.current?.close()}>Close</Button>
        </p>
      </form>
    </dialog>
  )
}

export function TitleInput({ label, value, set }: Readonly<{ label: string; value: string; set: (text: string) => void }>) {
  return (
    <label>
      {label}
      <input required pattern=".*\S.*" value={value} onInput={(event) => set(event.currentTarget.value)} />
    </label>
  )
}
