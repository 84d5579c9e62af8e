// Whether the server can be reached. The header's notices poll it, and pages that keep showing old data mark that data.
import { useEffect, useState } from 'preact/hooks'

let current = ''
const changed = new EventTarget()

/** @param problem '' if the server responds again. */
export function setOutage(problem: string): void {
  current = problem
  changed.dispatchEvent(new Event('change'))
}

/** Why the server cannot be reached; '' if it can. */
export function useOutage(): string {
  const [problem, setProblem] = useState(current)
  useEffect(() => {
    const read = (): void => setProblem(current)
    read()
    changed.addEventListener('change', read)
    return () => changed.removeEventListener('change', read)
  }, [])
  return problem
}
