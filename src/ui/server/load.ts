// Loads the data of a page, and refreshes it while the page is visible. After an error, the previous data stays.
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { againMs, callApi, formOf, isPassing, unreachable, type ApiResponse, type Parameters } from './api.ts'

export type Loaded<T> = Readonly<{ answer: ApiResponse<T> | null; problem: string; isLoading: boolean; again: () => void }>

/** Whether the page is not visible, or text is selected that a refresh would remove. */
const isBadMoment = (): boolean => document.hidden || document.getSelection()?.isCollapsed === false

/** Time without movement of the pointer before the page changes, so that nobody clicks on something that has just moved. */
const restMs = 600
let movedMs = -Infinity
addEventListener('pointermove', ({ timeStamp }) => (movedMs = timeStamp), { passive: true })

async function goodMoment(signal: AbortSignal): Promise<void> {
  while (!signal.aborted && (isBadMoment() || performance.now() - movedMs < restMs))
    await new Promise((resolve) => setTimeout(resolve, 200))
}

/**
 * A server that hangs, or whose network drops packets, causes no error. After so many refreshes without a response, it is reported and
 * the request is sent again. Earlier refreshes are skipped, because a slow response would never arrive if each of them cancelled it.
 */
const unansweredMax = 3

/** @param path '' if there is nothing to request yet. @param everyMs 0: loads only once. */
export function useApi<T>(path: string, parameters: Parameters = {}, everyMs = 0): Loaded<T> {
  const [answer, setAnswer] = useState<ApiResponse<T> | null>(null)
  const [problem, setProblem] = useState('')
  const [isLoading, setLoading] = useState(true)
  const request = useRef<AbortController | null>(null)
  /** Refreshes that were due since the pending request was sent; null if none is pending. */
  const unanswered = useRef<number | null>(null)
  const key = `${path}?${formOf(parameters).toString()}`
  const load = useCallback(
    (isRefresh: boolean) => {
      if (path === '') return
      if (isRefresh && unanswered.current !== null) {
        unanswered.current++
        if (unanswered.current <= unansweredMax) return
        setProblem(unreachable)
      }
      request.current?.abort()
      unanswered.current = 0
      const own = new AbortController()
      request.current = own
      setLoading(true)
      callApi<T>(path, parameters, own.signal).then(
        async (next) => {
          if (own.signal.aborted) return
          unanswered.current = null
          if (isRefresh) await goodMoment(own.signal)
          if (own.signal.aborted) return
          setAnswer(next)
          setProblem('')
          setLoading(false)
        },
        (thrown: unknown) => {
          if (own.signal.aborted) return
          unanswered.current = null
          setProblem(thrown instanceof Error ? thrown.message : String(thrown))
          setLoading(false)
          if (isPassing(thrown)) window.setTimeout(() => own.signal.aborted || load(isRefresh), againMs)
        },
      )
    },
    [key],
  )
  const again = useCallback(() => load(false), [load])
  useEffect(() => {
    again()
    const timer = everyMs === 0 ? 0 : window.setInterval(() => isBadMoment() || load(true), everyMs)
    return () => {
      window.clearInterval(timer)
      request.current?.abort()
    }
  }, [again, everyMs])
  return { answer, problem, isLoading, again }
}
