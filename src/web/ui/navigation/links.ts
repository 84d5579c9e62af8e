// Follows links between pages without loading the application again.
import { pages } from '../pages.ts'
import { goTo } from './address.ts'
import { leaveFor } from './unsaved.ts'

/** How long scrolling follows a page that grows. Later growth comes from new rows, not from the first load. */
const loadingMsMax = 3_000
const leftButton = 0

/**
 * Handles all clicks in the document. The browser still handles links that open another tab or window, and those that
 * do not lead to a page of this application.
 */
export function followLink(event: MouseEvent): void {
  const hasModifierKey = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey
  if (event.defaultPrevented || hasModifierKey || event.button !== leftButton) return

  const anchor = (event.target as Element).closest('a')
  if (anchor === null || anchor.target !== '') return
  const link = anchor.getAttribute('href') ?? ''
  const [page = ''] = link.split('?')
  if (!Object.hasOwn(pages, page)) return

  const isInNavigation = anchor.closest('body > header') !== null
  // A link to the current page reloads the application, because the page may hold state for the alert or dashboard that
  // its old URL named. Links in the navigation are exempt
  const needsReload = link.includes('#') || (anchor.pathname === location.pathname && !isInNavigation)
  // The manual keeps no such state, and scrolls to its anchors itself
  if (needsReload && !link.startsWith('manual?')) return

  event.preventDefault()
  leaveFor(link, () => {
    // Stores the scroll position, which `restoreScrolling` needs when the user comes back
    history.replaceState({ ...history.state, scrollY }, '')
    goTo(link)
    scrollTo(0, 0)
    // The focused link is removed with the old page, so the focus would be lost
    if (!isInNavigation) document.querySelector('main')?.focus({ preventScroll: true })
  })
}

/**
 * Restores the scroll position after `popstate`. The browser's own attempt comes too early: the page is empty until its
 * data has been loaded again.
 */
export function restoreScrolling(): void {
  const { scrollY: top = 0, ...state } = (history.state ?? {}) as Readonly<{ scrollY?: number }>
  if (top === 0) return
  history.replaceState(state, '')
  scrollWhileLoading(() => scrollTo(0, top))
}

/** A ref callback that scrolls to the element if the URL names it after `#`. The browser looks for it too early. */
export function scrollIfLinked(element: HTMLElement | null): void {
  if (element !== null && location.hash === `#${element.id}`)
    scrollWhileLoading(() => element.scrollIntoView({ block: 'center' }))
}

/** Scrolls again whenever the page grows, until the user takes over. */
function scrollWhileLoading(scroll: () => void): void {
  const observer = new ResizeObserver(scroll)
  observer.observe(document.querySelector('main')!)
  const untilStopped = new AbortController()
  const stop = (): void => {
    observer.disconnect()
    untilStopped.abort()
  }
  for (const kind of ['wheel', 'pointerdown', 'keydown', 'popstate'])
    addEventListener(kind, stop, { signal: untilStopped.signal })
  window.setTimeout(stop, loadingMsMax)
}
