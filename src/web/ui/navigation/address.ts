// The state of a page is in its address, so that users can send links to it and return with the browser's back button.
import { useEffect, useState } from 'preact/hooks'
import { newAddress, newPrometheusAddress, type Serves } from './old-links.ts'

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
const changed = new EventTarget()

let isTraversed = false
/** Whether the browser's back or forward button has led to the present address. */
export const isFromHistory = (): boolean => isTraversed

/**
 * Redirects a link in the format of Prometheus' or Alertmanager's own UI, also if it is entered while a page is open.
 */
export function followOldLink(): void {
  const { hash, search } = location
  const url =
    newAddress(hash, serves) ??
    (serves === 'prometheus' ? newPrometheusAddress(readAddress().page, search, hash) : null)
  if (url === null) return
  history.replaceState(null, '', url)
  changed.dispatchEvent(new Event('change'))
}

export function go(page: string, parameters: URLSearchParams = new URLSearchParams(), { replace = false } = {}): void {
  const search = parameters.toString()
  goTo(search === '' ? page : `${page}?${search}`, { replace })
}

/** Follows a link within this application. @param replace replaces the present entry in the browser's history. */
export function goTo(url: string, { replace = false } = {}): void {
  isTraversed = false
  if (replace) history.replaceState(null, '', url)
  else history.pushState(null, '', url)
  changed.dispatchEvent(new Event('change'))
}

export function useAddress(): Address {
  const [address, setAddress] = useState(readAddress)
  useEffect(() => {
    const read = (): void => setAddress(readAddress())
    const traverse = (): void => ((isTraversed = true), read())
    addEventListener('popstate', traverse)
    changed.addEventListener('change', read)
    // The effects of children run first, and may have changed the address
    if (readAddress().parameters.toString() !== address.parameters.toString()) read()
    return () => {
      removeEventListener('popstate', traverse)
      changed.removeEventListener('change', read)
    }
  }, [])
  return address
}

/**
 * A parameter of the present page, which is stored in the address. Its value is `otherwise` while it is absent, and
 * setting that value removes it.
 */
export function useParameter(name: string, otherwise = ''): [string, (value: string) => void] {
  const { page, parameters } = useAddress()
  const set = (value: string): void => {
    const next = new URLSearchParams(parameters)
    if (value === otherwise) next.delete(name)
    else next.set(name, value)
    go(page, next, { replace: true })
  }
  return [parameters.get(name) ?? otherwise, set]
}

/**
 * A parameter that may occur several times, such as `state=firing&state=pending`. Returns its values, and a function
 * that adds or removes one.
 */
export function useChoices(
  name: string,
  otherwise: readonly string[] = [],
): [readonly string[], (value: string) => void] {
  const { page, parameters } = useAddress()
  const chosen = parameters.has(name) ? parameters.getAll(name).flatMap((value) => value.split(',')) : otherwise
  const toggle = (value: string): void => {
    const next = new URLSearchParams(parameters)
    next.delete(name)
    for (const one of chosen.includes(value) ? chosen.filter((other) => other !== value) : [...chosen, value])
      next.append(name, one)
    go(page, next, { replace: true })
  }
  return [chosen, toggle]
}
