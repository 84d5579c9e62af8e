// The range over which the user has last dragged in any graph. Besides zooming, it is used to ask what changed then.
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
