// The hooks by which pages load data. `useApi` and `useLoad` report their state to the nearest `LoadBoundary`, which
// shows it. Every page is inside one, so it cannot hide a failure by reading only the answer. Good news, such as
// "Nothing is firing", needs `isReliable`.
import { createContext } from 'preact'
import { useContext, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { callApi, formOf, type ApiResponse, type Parameters, gapsIn } from './api.ts'
import { Loader, type Load, type LoadState } from './loader.ts'
import { whileVisible } from './clock.ts'

/** `gaps` are the server's warnings that the answer is incomplete. */
export type Loaded<T> = LoadState<T> & Readonly<{ isWanted: boolean; gaps: readonly string[]; again: () => void }>
export type LoadedApi<T> = Loaded<ApiResponse<T>>

type Options = Readonly<{
  /**
   * What the data is about; default: the key. After a change of the key, the previous answer stays only if it has the
   * same subject.
   */
  subject?: string
  /** Refreshes this often while the page is visible. */
  everyMs?: number
  /** Refreshes when this changes, for requests that follow the clock. */
  tick?: string
  isPaused?: boolean
}>

/** Like `useLoad`, for callers that show all four states themselves or pass them to a `LoadBoundary`. */
export function useLoadState<T>(key: string | null, load: Load<T>, options: Options = {}): Loaded<T> {
  const { subject = key, everyMs = 0, tick = '', isPaused = false } = options
  const [, redraw] = useState({})
  const last = useRef<Readonly<{ subject: string | null; loader: Loader<T> }> | null>(null)
  const loader = useMemo(
    () => new Loader(load, last.current?.subject === subject ? last.current.loader.value : null, () => redraw({})),
    [key, subject],
  )
  last.current = { subject, loader }
  loader.load = load
  loader.everyMs = everyMs
  const isWanted = key !== null && !isPaused
  useEffect(() => () => loader.cancel(), [loader, isWanted])
  useEffect(() => void (isWanted && loader.advance(tick)), [loader, isWanted, tick])
  useEffect(
    () => (isWanted && everyMs > 0 ? whileVisible(everyMs, () => loader.refresh({ isPoll: true })) : undefined),
    [loader, isWanted, everyMs],
  )
  return useMemo(() => ({ ...loader.value, isWanted, gaps: [], again: loader.again }), [loader.value, isWanted])
}

/** Like `useApi`, for callers that show all four states themselves or pass them to a `LoadBoundary`. */
export function useApiState<T>(
  path: string,
  parameters: Parameters = {},
  everyMs = 0,
  times: Parameters = {},
): LoadedApi<T> {
  const urlOf = (some: Parameters): string => `${path}?${formOf(some).toString()}`
  const load: Load<ApiResponse<T>> = (signal) => callApi<T>(path, { ...parameters, ...times }, signal)
  // A list must not vanish at each letter of a search
  const subject = urlOf({ ...parameters, search: [] })
  const loaded = useLoadState(path === '' ? null : urlOf(parameters), load, { subject, everyMs, tick: urlOf(times) })
  return useMemo(() => ({ ...loaded, gaps: gapsIn(loaded.answer?.warnings ?? []) }), [loaded])
}

/** Adds a state to the nearest boundary, and returns a function that removes it. */
export const LoadReports = createContext<((loaded: Loaded<unknown>) => () => void) | null>(null)

/** Whether good news may be concluded from the answer. */
export const isReliable = ({ state, gaps }: Loaded<unknown>): boolean => state === 'current' && gaps.length === 0

function useReported<T>(loaded: Loaded<T>): Loaded<T> {
  const report = useContext(LoadReports)
  if (report === null) throw new Error('BUG: data is loaded outside of a LoadBoundary')
  useLayoutEffect(() => (loaded.isWanted && !isReliable(loaded) ? report(loaded) : undefined), [loaded])
  return loaded
}

/** Reports the gaps of data that was loaded without these hooks. */
export function useGaps(gaps: readonly string[] | undefined): void {
  useReported(
    useMemo(
      () =>
        ({
          state: 'current',
          answer: null,
          atMs: 0,
          problem: '',
          isWanted: true,
          gaps: gaps ?? [],
          again() {},
        }) as const,
      [gaps],
    ),
  )
}

/** @param key identifies the request; null if there is nothing to request. */
export const useLoad = <T>(key: string | null, load: Load<T>, options?: Options): Loaded<T> =>
  useReported(useLoadState(key, load, options))

/**
 * @param path '' if there is nothing to request.
 * @param everyMs 0: loads only once.
 * @param times further parameters, which follow the clock. Unlike a change of the others, theirs keeps the answer until
 * the next one.
 */
export const useApi = <T>(path: string, parameters?: Parameters, everyMs?: number, times?: Parameters): LoadedApi<T> =>
  useReported(useApiState<T>(path, parameters, everyMs, times))
