// Renders one Markdown file of the manual, with the anchors that GitHub gives its headings.
import GithubSlugger from 'github-slugger'
import { Marked, type MarkedToken, type Token, type Tokens } from 'marked'
import type { ManualBlock, ManualHeading, ManualPage } from '../../../protocols/http/manual.ts'
import { escapeHtml } from '../../../src/core/base/escapes.ts'

/** Where the links and images of a page are in the served manual; null if their file does not exist. */
export type LinkTargets = Readonly<{
  link(href: string): string | null
  image(href: string): Readonly<{ src: string; size: Readonly<{ width: number; height: number }> | null }> | null
}>

export type Rendered = Readonly<{
  page: ManualPage
  /** The plain text below each heading, by its anchor. */
  texts: ReadonlyMap<string, string>
}>

export const isExternal = (href: string): boolean => /^[a-z]+:/.test(href)
const isComment = (html: string): boolean => html.trimStart().startsWith('<!--')
const isLineBreak = (html: string): boolean => /^<br ?\/?>$/.test(html)

export function renderMarkdown(markdown: string, targets: LinkTargets): Rendered {
  const headings: ManualHeading[] = []
  const marked = markedFor(targets, (heading) => headings.push(heading))
  const blocks: ManualBlock[] = []
  const texts = new Map<string, string>()

  for (const token of marked.lexer(markdown) as MarkedToken[]) {
    if (token.type === 'code') {
      blocks.push({ kind: 'code', text: token.text, language: token.lang ?? '' })
    } else {
      const html = marked.parser([token])
      if (html !== '') blocks.push({ kind: 'html', html })
    }

    const anchor = headings.at(-1)?.anchor
    if (anchor !== undefined && token.type !== 'heading')
      texts.set(anchor, `${texts.get(anchor) ?? ''} ${plainText([token])}`)
  }

  return { page: { title: headings[0]?.text ?? '', headings, blocks }, texts }
}

function markedFor(targets: LinkTargets, onHeading: (heading: ManualHeading) => void): Marked {
  const slugger = new GithubSlugger()

  return new Marked({
    // Bare addresses in the manual are examples, such as http://localhost:9090, and would be dead links
    tokenizer: { url: () => undefined },
    renderer: {
      heading({ tokens, depth }) {
        const text = plainText(tokens)
        const anchor = slugger.slug(text)
        onHeading({ text, anchor, depth })

        const self = `<a href="#${anchor}" data-anchor aria-label="Link to this section"></a>`
        return `<h${depth} id="${anchor}">${this.parser.parseInline(tokens)}${depth > 1 ? self : ''}</h${depth}>`
      },

      link({ href, tokens }) {
        const content = this.parser.parseInline(tokens)
        if (isExternal(href)) return `<a href="${escapeHtml(href)}" rel="noreferrer">${content}</a>`

        const link = targets.link(href)
        return link === null ? content : `<a href="${escapeHtml(link)}">${content}</a>`
      },

      image({ href, text }) {
        const image = targets.image(href)
        if (image === null) return escapeHtml(text)

        // Without its size, an image that arrives late would push away the section that a link has scrolled to
        const size = image.size === null ? '' : ` width="${image.size.width}" height="${image.size.height}"`
        const src = escapeHtml(image.src)
        return `<a href="${src}"><img src="${src}" alt="${escapeHtml(text)}"${size} loading="lazy"></a>`
      },

      codespan: ({ text }) => `<code>${breakable(escapeHtml(text))}</code>`,

      table({ header, rows }) {
        const head = header.map(({ tokens }) => `<th>${this.parser.parseInline(tokens)}</th>`).join('')
        // A phone shows the cells of a row below each other, each with the name of its column
        const names = header.map(({ tokens }) => escapeHtml(plainText(tokens)))
        const cell = ({ tokens }: Tokens.TableCell, column: number): string =>
          `<td data-column="${names[column]}">${this.parser.parseInline(tokens)}</td>`
        const body = rows.map((cells) => `<tr>${cells.map(cell).join('')}</tr>`).join('')

        // A wide table scrolls within its frame, also by keyboard
        return `<div data-table tabindex="0"><table><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table></div>`
      },

      // What looks like a tag is usually a placeholder, such as <name>
      html({ text }) {
        if (isComment(text)) return ''
        return isLineBreak(text) ? '<br>' : escapeHtml(text)
      },
    },
  })
}

/** Lets a line break within a long name, but not after the dashes that begin a flag. */
const breakable = (html: string): string =>
  html.replace(/[\w./]{22,}?[_./](?=\w)/g, '$&<wbr>').replace(/(?<!\w)--?\w/g, '<span data-unbroken>$&</span>')

export const plainText = (tokens: readonly Token[]): string => (tokens as MarkedToken[]).map(textOf).join('')

function textOf(token: MarkedToken): string {
  if (token.type === 'table')
    return token.rows.map((cells) => cells.map(({ tokens }) => plainText(tokens)).join(' – ')).join(' · ')
  if (token.type === 'list') return token.items.map(textOf).join(' ')
  if (token.type === 'html' && (isComment(token.text) || isLineBreak(token.text))) return ' '
  if ('tokens' in token && token.tokens !== undefined) return plainText(token.tokens)
  return 'text' in token ? token.text : ' '
}
