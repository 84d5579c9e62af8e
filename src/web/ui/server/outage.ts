// Whether the server can be reached. The header's notices poll it, and pages that keep showing old data mark that data.
import { useEffect, useState } from 'preact/hooks'

let currentProblem = ''
const outageEvents = new EventTarget()

/** @param problem '' if the server responds again. */
export function setOutage(problem: string): void {
  currentProblem = problem
  outageEvents.dispatchEvent(new Event('change'))
}

/** Why the server cannot be reached; '' if it can. */
export function useOutage(): string {
  const [problem, setProblem] = useState(currentProblem)
  useEffect(() => {
    const read = (): void => setProblem(currentProblem)
    read()
    outageEvents.addEventListener('change', read)
    return () => outageEvents.removeEventListener('change', read)
  }, [])
  return problem
}
