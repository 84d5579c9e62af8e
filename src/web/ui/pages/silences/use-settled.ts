// Debounces a text field, so that requests wait for a pause in typing.
import { useEffect, useState } from 'preact/hooks'

const pauseMs = 250

/** False while the user types: from each change of the text until a pause. */
export function useSettled(text: string): boolean {
  const [settled, setSettled] = useState(text)
  useEffect(() => {
    const timer = window.setTimeout(() => setSettled(text), pauseMs)
    return () => window.clearTimeout(timer)
  }, [text])
  return settled === text
}
