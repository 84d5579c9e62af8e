// Follows links between pages without loading the application again.
import { pages } from '../pages.ts'
import { goTo } from './address.ts'

/** A page that grows later than this has not been loading, but has new rows. */
const loadingMsMax = 3_000

/**
 * For clicks anywhere in the document. Leaves to the browser what is to be opened in another tab or window, or is not a
 * page.
 */
export function followLink(event: MouseEvent): void {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey || event.button !== 0)
    return
  const anchor = (event.target as Element).closest('a')
  const link = anchor?.getAttribute('href') ?? ''
  if (anchor?.target !== '' || !Object.hasOwn(pages, link.split('?')[0]!)) return
  const isInNavigation = anchor.closest('body > header') !== null
  // A page may keep state for the subject in its address, so a link to the same page loads it afresh, unless it is in
  // the navigation
  const needsLoad = link.includes('#') || (anchor.pathname === location.pathname && !isInNavigation)
  // The manual keeps no such state, and scrolls to its anchors itself
  if (needsLoad && !link.startsWith('manual?')) return
  event.preventDefault()
  history.replaceState({ ...history.state, scrollY }, '')
  goTo(link)
  scrollTo(0, 0)
  // The link disappears with its page, and would take the focus along
  if (!isInNavigation) document.querySelector('main')?.focus({ preventScroll: true })
}

/**
 * For `popstate`. The browser's own attempt comes too early: the page is empty until its data has been loaded again.
 */
export function restoreScrolling(): void {
  const { scrollY: top = 0, ...state } = (history.state ?? {}) as Readonly<{ scrollY?: number }>
  if (top === 0) return
  history.replaceState(state, '')
  scrollWhileLoading(() => scrollTo(0, top))
}

/** A ref for an element that a link may name after `#`. The browser looks for it before it has been loaded. */
export function scrollIfLinked(element: HTMLElement | null): void {
  if (element !== null && location.hash === `#${element.id}`)
    scrollWhileLoading(() => element.scrollIntoView({ block: 'center' }))
}

/** Scrolls again whenever the page grows, until the user takes over. */
function scrollWhileLoading(scroll: () => void): void {
  const observer = new ResizeObserver(scroll)
  observer.observe(document.querySelector('main')!)
  const own = new AbortController()
  const end = (): void => (observer.disconnect(), own.abort())
  for (const kind of ['wheel', 'pointerdown', 'keydown', 'popstate']) addEventListener(kind, end, own)
  window.setTimeout(end, loadingMsMax)
}
