// Loads parts that only some pages need.
import { useRef } from 'preact/hooks'
import { useLoad } from '../server/load.ts'

/** Loads a part at once. Null until it is there. */
export const useLater = <T>(load: () => Promise<T>): T | null => useLaterIf(true, load)

/** Loads a part when it is first wanted. Null until it is there. */
export function useLaterIf<T>(isWanted: boolean, load: () => Promise<T>): T | null {
  const wasWanted = useRef(false)
  wasWanted.current ||= isWanted
  const fail = () =>
    Promise.reject(
      new Error('A part of this page cannot be loaded: the server may have been updated. Reload the page.'),
    )
  return useLoad(wasWanted.current ? 'code' : null, () => load().catch(fail)).answer
}
