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

/** A server that hangs, or whose network drops packets, causes no error. It is reported after so many refreshes without a response. */
const unansweredMax = 3

/** @param path '' if there is nothing to request yet. @param everyMs 0: loads only once. */
export function useApi<T>(path: string, parameters: Parameters = {}, everyMs = 0): Loaded<T> {
  const [answer, setAnswer] = useState<ApiResponse<T> | null>(null)
  const [problem, setProblem] = useState('')
  const [isLoading, setLoading] = useState(true)
  const under = useRef<AbortController | null>(null)
  const unanswered = useRef(0)
  const key = `${path}?${formOf(parameters).toString()}`
  const load = useCallback(
    (isRefresh: boolean) => {
      under.current?.abort()
      if (path === '') return
      unanswered.current = isRefresh ? unanswered.current + 1 : 0
      if (unanswered.current > unansweredMax) setProblem(unreachable)
      const own = new AbortController()
      under.current = own
      setLoading(true)
      callApi<T>(path, parameters, own.signal).then(
        async (next) => {
          unanswered.current = 0
          if (isRefresh) await goodMoment(own.signal)
          if (own.signal.aborted) return
          setAnswer(next)
          setProblem('')
          setLoading(false)
        },
        (thrown: unknown) => {
          if (own.signal.aborted) return
          unanswered.current = 0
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
      under.current?.abort()
    }
  }, [again, everyMs])
  return { answer, problem, isLoading, again }
}
