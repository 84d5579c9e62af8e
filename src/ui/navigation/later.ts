// Loads parts that only some pages need.
import { useEffect, useState } from 'preact/hooks'

/** The loaded part; null until it is there. */
export function useLater<T>(isWanted: boolean, load: () => Promise<T>): T | null {
  const [found, setFound] = useState<{ part: T } | null>(null)
  useEffect(() => {
    if (isWanted && found === null) load().then((part) => setFound({ part }), () => {}) // prettier-ignore
  }, [isWanted])
  return found?.part ?? null
}
