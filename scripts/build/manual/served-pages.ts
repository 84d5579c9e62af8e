// Applies the redirects to the pages of the manual, for browsers and for clients that read the Markdown.
import { manualLink, type ManualPage } from '../../../protocols/http/manual.ts'
import type { Collected } from './pages.ts'
import { redirects } from './redirects.ts'

export type ServedPage = Readonly<{ page: ManualPage; markdown: string }>
type Redirect = Readonly<{ name: string; anchor: string; target: string }>

/** The present pages and those that are gone, by name. */
export function servedPages(pages: Collected['pages'], table = redirects): Map<string, ServedPage> {
  const served = new Map<string, ServedPage>(pages)
  const all = Object.entries(table).map(([former, target]): Redirect => {
    const [name = '', anchor = ''] = former.split('#')
    return { name, anchor, target }
  })

  for (const [name, ofPage] of Map.groupBy(all, (redirect) => redirect.name)) {
    const moved = Object.fromEntries(ofPage.map(({ anchor, target }) => [anchor, manualLink(target)]))
    const present = pages.get(name)

    if (present === undefined) {
      const page = { title: '', headings: [], blocks: [], moved }
      served.set(name, { page, markdown: successorsMarkdown(ofPage, pages) })
    } else {
      served.set(name, { page: { ...present.page, moved }, markdown: present.markdown + movedListMarkdown(ofPage) })
    }
  }
  return served
}

/** A request has no anchor, so a client without a browser gets all pages that have some of the former text. */
function successorsMarkdown(ofPage: readonly Redirect[], pages: Collected['pages']): string {
  const names = new Set(ofPage.map(({ target }) => target.replace(/#.*/, '')))
  return [...names].flatMap((name) => pages.get(name)?.markdown ?? []).join('\n')
}

function movedListMarkdown(ofPage: readonly Redirect[]): string {
  const lines = ofPage.map(({ anchor, target }) => `- [#${anchor}](${manualLink(target)})\n`)
  return `\n## Moved sections\n\n${lines.join('')}`
}
