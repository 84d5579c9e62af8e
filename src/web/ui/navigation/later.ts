// Hooks that load code on demand, so that it stays out of a page's first load. `load` wraps a dynamic `import()`.
import { useRef } from 'preact/hooks'
import { useLoad } from '../server/load.ts'

/** Starts loading at the first rendering. Returns null until the code has arrived. */
export const useLater = <T>(load: () => Promise<T>): T | null => useLaterIf(true, load)

/** Starts loading when `isWanted` is first true. Returns null until the code has arrived. */
export function useLaterIf<T>(isWanted: boolean, load: () => Promise<T>): T | null {
  const wasWanted = useRef(false)
  wasWanted.current ||= isWanted
  const fail = () =>
    Promise.reject(
      new Error('A part of this page cannot be loaded: the server was unreachable, or has been updated. Reload it.'),
    )
  // With the key null, nothing is loaded. Any constant key loads the code once
  const key = wasWanted.current ? 'code' : null
  return useLoad(key, () => load().catch(fail)).answer
}
