// A button that copies text, and says whether it has.
import { Check, Copy, X, type IconNode } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import { copyText } from '../browser/copy.ts'
import { Button } from '../design/button.tsx'

type Props = Readonly<{
  /** A function is called at the click. */
  text: string | (() => string)
  /** Makes it a small button that has only an icon. */
  label?: string
  icon?: IconNode
  isSmall?: boolean
  disabled?: boolean
  title?: string
  class?: string | undefined
  children?: string
}>

const confirmationMs = 2_000

export function CopyButton({ text, label, icon = Copy, children = 'Copy', ...button }: Props) {
  const [result, setResult] = useState<Readonly<{ icon: IconNode; text: string }> | null>(null)
  useEffect(() => {
    if (result === null) return
    const timer = window.setTimeout(() => setResult(null), confirmationMs)
    return () => window.clearTimeout(timer)
  }, [result])
  const copy = async (): Promise<void> => {
    const isCopied = await copyText(typeof text === 'string' ? text : text())
    setResult(isCopied ? { icon: Check, text: 'Copied' } : { icon: X, text: 'Not copied' })
  }
  const buttonProps = { ...button, icon: result?.icon ?? icon, onClick: () => void copy() }
  return label === undefined ? (
    <Button {...buttonProps}>
      <span aria-live="polite">{result?.text ?? children}</span>
    </Button>
  ) : (
    <Button {...buttonProps} kind="plain" isSmall label={result?.text ?? label} />
  )
}
