// PromQL and YAML with highlighting.
import styles from './source-code.module.css'
import { sourceTokens, type SourceLanguage } from './source-tokens.ts'

/** Longer texts stay plain, because they would take too many elements. */
export const highlightedLengthMax = 100_000

/** The content of a `pre` or `code` element. */
export const Highlighted = ({ text, language }: Readonly<{ text: string; language: SourceLanguage }>) => (
  <span class={styles.source}>
    {text.length > highlightedLengthMax
      ? text
      : sourceTokens(text, language).map(([piece, kind]) =>
          kind === null ? piece : <span data-token={kind}>{piece}</span>,
        )}
  </span>
)
