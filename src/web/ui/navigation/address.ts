// The state of a page is in its address, so that users can send links to it and return with the browser's back button.
import { useEffect, useState } from 'preact/hooks'
import { newAddress, newPrometheusAddress, type Serves } from './old-links.ts'
import { askAboutUnsaved, leavesUnsaved } from './unsaved.ts'

/** The kind of server that has delivered this page, which it writes into the HTML. */
export const serves: Serves =
  document.documentElement.dataset['serves'] === 'alertmanager' ? 'alertmanager' : 'prometheus'
/** Whether the server is a trial: a temporary run beside a Prometheus, which notifies nobody. */
export const isTrial = 'trial' in document.documentElement.dataset
const home = serves === 'alertmanager' ? 'notifications' : 'overview'

export type Address = Readonly<{ page: string; parameters: URLSearchParams }>

/** Pages are one level below the server's prefix, so the last part of the path names the page. */
export function readAddress(): Address {
  const page = location.pathname.split('/').at(-1) ?? ''
  return { page: page === '' ? home : page, parameters: new URLSearchParams(location.search) }
}

/** Announces changes that the application makes, for which the browser sends no `popstate`. */
const addressEvents = new EventTarget()

const announceChange = (): void => void addressEvents.dispatchEvent(new Event('change'))

/**
 * Asks before the back and forward buttons leave unsaved edits. `popstate` cannot be cancelled, so the shown address is
 * pushed again meanwhile. Call this before anything else listens to that event.
 */
export function guardHistory(): void {
  /** During `popstate`, `location` already has the next address. */
  let shownUrl = new URL(location.href)
  let mayLeave = false
  const noteShownUrl = (): void => {
    shownUrl = new URL(location.href)
    mayLeave = false
  }
  addressEvents.addEventListener('change', noteShownUrl)

  addEventListener('popstate', (event) => {
    if (mayLeave || !leavesUnsaved(shownUrl, location)) return noteShownUrl()

    event.stopImmediatePropagation()
    history.pushState(null, '', shownUrl)
    askAboutUnsaved('Leave', () => {
      mayLeave = true
      history.back()
    })
  })
}

let cameFromHistory = false
/** Whether the browser's back or forward button has led to the present address. */
export const isFromHistory = (): boolean => cameFromHistory

/**
 * Redirects a link in the format of Prometheus' or Alertmanager's own UI, also if it is entered while a page is open.
 */
export function followOldLink(): void {
  const { hash, search } = location
  let url = newAddress(hash, serves)
  if (url === null && serves === 'prometheus') url = newPrometheusAddress(readAddress().page, search, hash)
  if (url === null) return

  history.replaceState(null, '', url)
  announceChange()
}

/** Opens a page of this application with these parameters. */
export function go(page: string, parameters: URLSearchParams = new URLSearchParams(), { replace = false } = {}): void {
  const search = parameters.toString()
  goTo(search === '' ? page : `${page}?${search}`, { replace })
}

/** Follows a link within this application. @param replace replaces the present entry in the browser's history. */
export function goTo(url: string, { replace = false } = {}): void {
  cameFromHistory = false
  if (replace) history.replaceState(null, '', url)
  else history.pushState(null, '', url)
  announceChange()
}

export function useAddress(): Address {
  const [address, setAddress] = useState(readAddress)
  useEffect(() => {
    const refresh = (): void => setAddress(readAddress())
    const readAfterHistory = (): void => {
      cameFromHistory = true
      refresh()
    }
    addEventListener('popstate', readAfterHistory)
    addressEvents.addEventListener('change', refresh)
    // The effects of children run first, and may have changed the address
    if (readAddress().parameters.toString() !== address.parameters.toString()) refresh()
    return () => {
      removeEventListener('popstate', readAfterHistory)
      addressEvents.removeEventListener('change', refresh)
    }
  }, [])
  return address
}

/**
 * A parameter of the present page, which is stored in the address. Its value is `fallback` while it is absent, and
 * setting that value removes it.
 */
export function useParameter(name: string, fallback = ''): [string, (value: string) => void] {
  const { page, parameters } = useAddress()
  const set = (value: string): void => {
    const next = new URLSearchParams(parameters)
    if (value === fallback) next.delete(name)
    else next.set(name, value)
    go(page, next, { replace: true })
  }
  return [parameters.get(name) ?? fallback, set]
}

/**
 * A parameter that may occur several times, such as `state=firing&state=pending`. Returns its values, and a function
 * that adds or removes one.
 */
export function useChoices(
  name: string,
  fallback: readonly string[] = [],
): [readonly string[], (value: string) => void] {
  const { page, parameters } = useAddress()
  const chosen = parameters.has(name) ? parameters.getAll(name).flatMap((value) => value.split(',')) : fallback
  const toggle = (value: string): void => {
    const next = new URLSearchParams(parameters)
    next.delete(name)
    const nextValues = chosen.includes(value) ? chosen.filter((other) => other !== value) : [...chosen, value]
    for (const nextValue of nextValues) next.append(name, nextValue)
    go(page, next, { replace: true })
  }
  return [chosen, toggle]
}
