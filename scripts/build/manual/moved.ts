// Keeps links to sections that have moved. Users' rule files and bookmarks have the addresses of earlier releases.
//
// A page lists its former sections at its end. The list works as it stands in the repository, and the served manual
// redirects by it:
//
//   ## Moved sections
//
//   - <a id="former-anchor"></a>[Former heading](other-page.md#anchor)
//
// A page that is gone consists of that list alone, below `# Moved sections`. Its first entry is its former title.

export type MovedSection = Readonly<{ anchor: string; href: string }>

/** `text` is empty for a page that is gone. */
export function splitMovedSections(markdown: string): Readonly<{ text: string; moved: readonly MovedSection[] }> {
  const [text = '', list = ''] = markdown.split(/^##? Moved sections\n/m)
  const entries = list.matchAll(/^- <a id="([^"]+)"><\/a>\[.*\]\((.+)\)$/gm)
  return { text, moved: Array.from(entries, ([, anchor, href]) => ({ anchor: anchor!, href: href! })) }
}
