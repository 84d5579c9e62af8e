// The input field for an expression. It is a plain text field until the editor has been loaded, or for good if loading
// fails.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Editor } from '../queries/editor.ts'
import styles from './expression.module.css'

const hint = 'Enter a PromQL expression'
const plainRowsMax = 12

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
  const [hasEditor, setHasEditor] = useState(false)
  const plainField = useRef<HTMLTextAreaElement>(null)
  const editorParent = useRef<HTMLDivElement>(null)
  const editor = useRef<Editor | null>(null)
  /** The editor is created once, but its callbacks must use the props of the latest rendering. */
  const latestProps = useRef(props)
  latestProps.current = props

  // Once the editor is there, it stays, together with the text in it
  const wasEditorWanted = useRef(false)
  wasEditorWanted.current ||= wantsEditor
  useEffect(() => {
    if (!wasEditorWanted.current) return
    let isUnmounted = false
    import('../queries/editor.ts').then(
      ({ openEditor }) => {
        if (isUnmounted || editorParent.current === null) return
        const textArea = plainField.current
        editor.current = openEditor(editorParent.current, {
          text: textArea?.value ?? latestProps.current.text,
          label,
          hint,
          changed: (next) => latestProps.current.set(next),
          run: () => latestProps.current.run(),
          cancel: () => latestProps.current.cancel(),
        })
        // If the user is typing, the editor takes over the focus and the position at once, because the next key may
        // follow immediately. Only a visible element can get the focus
        if (textArea !== null && document.activeElement === textArea) {
          editorParent.current.hidden = false
          editor.current.focus(textArea.selectionStart, textArea.selectionEnd)
        }
        setHasEditor(true)
      },
      // If the editor cannot be loaded, the plain field stays
      () => {},
    )
    return () => {
      isUnmounted = true
      editor.current?.destroy()
      editor.current = null
    }
  }, [wasEditorWanted.current])

  // Follows `version` instead of `text`. Typed text is in the editor already, and setting it again a moment later could
  // undo the newest letters
  useEffect(() => editor.current?.setText(latestProps.current.text), [version])

  return (
    <div class={styles.expression}>
      <div ref={editorParent} data-editor hidden={!hasEditor} />
      {!hasEditor && (
        <textarea
          ref={plainField}
          value={text}
          rows={Math.min(plainRowsMax, text.split('\n').length)}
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
