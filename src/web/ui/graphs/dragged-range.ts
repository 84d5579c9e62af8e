// Publishes the time range that the user has last selected by dragging in any graph, so that the page can offer to show
// what changed in that range.
import { useEffect, useState } from 'preact/hooks'

export type DraggedRange = Readonly<{ startMs: number; endMs: number }>

const listeners = new Set<(range: DraggedRange) => void>()

export function announceDrag(startMs: number, endMs: number): void {
  const range = { startMs: Math.round(startMs), endMs: Math.round(endMs) }
  for (const listener of listeners) listener(range)
}

/** Null until the user drags, and again when `page` changes. */
export function useDraggedRange(page = ''): DraggedRange | null {
  const [range, setRange] = useState<DraggedRange | null>(null)
  useEffect(() => {
    setRange(null)
    listeners.add(setRange)
    return () => void listeners.delete(setRange)
  }, [page])
  return range
}
