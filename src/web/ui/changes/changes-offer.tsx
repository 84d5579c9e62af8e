// After the user has dragged over a graph, offers to look for what changed in that range.
import { Activity, X } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import { Button, LinkButton } from '../design/button.tsx'
import type { DraggedRange } from '../graphs/dragged-range.ts'
import { clockText } from '../text.ts'
import { rangeBetween } from '../time/range.ts'
import styles from './changes.module.css'

/** Most drags are only meant to zoom, so the offer goes away by itself. */
const shownMs = 20_000

export function ChangesOffer({ range }: { range: DraggedRange }) {
  const [dismissed, setDismissed] = useState<DraggedRange | null>(null)
  useEffect(() => {
    const timer = setTimeout(() => setDismissed(range), shownMs)
    return () => clearTimeout(timer)
  }, [range])
  if (dismissed === range) return null

  const { startMs, endMs } = range
  return (
    <aside class={styles.offer} aria-label="What changed">
      <LinkButton kind="plain" icon={Activity} href={`changes?${new URLSearchParams(rangeBetween(startMs, endMs))}`}>
        What changed from {clockText(startMs)} to {clockText(endMs)}?
      </LinkButton>
      <Button kind="plain" icon={X} label="Dismiss" onClick={() => setDismissed(range)} />
    </aside>
  )
}
