// The input field for an expression. It is a plain text field until the editor has been loaded, or for good if loading
// fails.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Editor } from '../queries/editor.ts'
import styles from './expression.module.css'

const hint = 'Enter a PromQL expression'

type Props = Readonly<{
  text: string
  /** Changes each time the text is changed by something other than typing. */
  version: number
  set: (text: string) => void
  /** Called on Enter. */
  run: () => void
  /** Called on Escape. */
  cancel: () => void
  /** The editor's code is loaded once this is true. The query page uses it to let the first result load first. */
  wantsEditor: boolean
  label: string
}>

export function Expression(props: Props) {
  const { text, version, set, run, cancel, wantsEditor, label } = props
  /** Whether the editor has replaced the plain field. */
  const [isOpen, setOpen] = useState(false)
  const field = useRef<HTMLTextAreaElement>(null)
  const place = useRef<HTMLDivElement>(null)
  const editor = useRef<Editor | null>(null)
  const latest = useRef(props)
  latest.current = props
  // Once the editor is there, it stays, together with the text in it
  const isWanted = useRef(false)
  isWanted.current ||= wantsEditor
  useEffect(() => {
    if (!isWanted.current) return
    let isGone = false
    import('../queries/editor.ts').then(
      ({ openEditor }) => {
        if (isGone || place.current === null) return
        const plain = field.current
        editor.current = openEditor(place.current, {
          text: plain?.value ?? latest.current.text,
          label,
          hint,
          changed: (next) => latest.current.set(next),
          run: () => latest.current.run(),
          cancel: () => latest.current.cancel(),
        })
        // If the user is typing, the editor takes over the focus and the position at once, because the next key may
        // follow immediately. Only a visible element can get the focus
        if (plain !== null && document.activeElement === plain) {
          place.current.hidden = false
          editor.current.focus(plain.selectionStart, plain.selectionEnd)
        }
        setOpen(true)
      },
      () => {},
    )
    return () => {
      isGone = true
      editor.current?.destroy()
      editor.current = null
    }
  }, [isWanted.current])
  // Typed text is in the editor already. Setting it again, a moment later, could undo the newest letters
  useEffect(() => editor.current?.setText(latest.current.text), [version])
  return (
    <div class={styles.expression}>
      <div ref={place} data-editor hidden={!isOpen} />
      {!isOpen && (
        <textarea
          ref={field}
          value={text}
          rows={Math.min(12, text.split('\n').length)}
          spellcheck={false}
          autocomplete="off"
          aria-label={label}
          placeholder={hint}
          onInput={(event) => set(event.currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key === 'Enter' && !event.shiftKey) {
              event.preventDefault()
              run()
            } else if (event.key === 'Escape') cancel()
          }}
        />
      )}
    </div>
  )
}
