// A text area for YAML, with line numbers and highlighting. Its own text is transparent, and lies over a highlighted
// copy.
import { useId } from 'preact/hooks'
import { Highlighted } from '../../parts/source-code.tsx'
import styles from './rule-group.module.css'

/** Longer texts get a plain text area, because the copy is rendered again at each keystroke. */
const linesMax = 999
const lengthMax = 50_000

type Props = Readonly<{ label: string; text: string; isReadOnly: boolean; set: (text: string) => void }>

export function YamlInput({ label, text, isReadOnly, set }: Props) {
  const id = useId()
  const lines = text.split(/\r\n?|\n/)
  return (
    <>
      <label for={id}>{label}</label>
      <div class={styles.editor}>
        {lines.length <= linesMax && text.length <= lengthMax && (
          <code aria-hidden="true">
            {lines.map((line, i) => (
              <span key={i}>
                <Highlighted text={line} language="yaml" />
              </span>
            ))}
          </code>
        )}
        <textarea
          id={id}
          required
          spellcheck={false}
          readOnly={isReadOnly}
          value={text}
          onInput={(event) => set(event.currentTarget.value)}
        />
      </div>
    </>
  )
}
