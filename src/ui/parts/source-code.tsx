// PromQL and YAML with highlighting, and a button that copies text.
import { Check, Copy } from 'lucide'
import { useState } from 'preact/hooks'
import { copyText } from '../browser/copy.ts'
import { Button } from '../design/button.tsx'
import styles from './source-code.module.css'
import { sourceTokens, type SourceLanguage } from './source-tokens.ts'

/** Longer texts stay plain, because they would take too many elements. */
export const highlightedLengthMax = 100_000

/** The content of a `pre` or `code` element. */
export const Highlighted = ({ text, language }: Readonly<{ text: string; language: SourceLanguage }>) => (
  <span class={styles.source}>
    {text.length > highlightedLengthMax
      ? text
      : sourceTokens(text, language).map(([piece, kind]) => (kind === null ? piece : <span data-token={kind}>{piece}</span>))}
  </span>
)

/** @param label makes it a small button that has only an icon. */
export function CopyButton({ text, label }: Readonly<{ text: string; label?: string }>) {
  const [copied, setCopied] = useState<string | null>(null)
  const isCopied = copied === text
  const common = {
    icon: isCopied ? Check : Copy,
    onClick: () => void copyText(text).then((isDone) => setCopied(isDone ? text : null)),
    onBlur: () => setCopied(null),
  }
  return label === undefined ? (
    <Button {...common}>{isCopied ? 'Copied' : 'Copy'}</Button>
  ) : (
    <Button {...common} kind="plain" isSmall label={isCopied ? 'Copied' : label} />
  )
}
