// Follows links between pages without loading the application again.
import { pages } from '../pages.ts'
import { goTo } from './address.ts'

/** For clicks anywhere in the document. Leaves to the browser what is to be opened in another tab or window, or is not a page. */
export function followLink(event: MouseEvent): void {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey || event.button !== 0) return
  const anchor = (event.target as Element).closest('a')
  const link = anchor?.getAttribute('href') ?? ''
  if (anchor?.target !== '' || link.includes('#') || !Object.hasOwn(pages, link.split('?')[0]!)) return
  // A page may keep state for the subject in its address, so a link to the same page loads it afresh, unless it is in the navigation
  if (anchor.pathname === location.pathname && anchor.closest('body > header') === null) return
  event.preventDefault()
  goTo(link)
  scrollTo(0, 0)
}
