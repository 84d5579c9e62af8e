// The parts from which the pages of the reference are made.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { wrapWords } from '../../src/config/help/flag-help.ts'
import { root } from '../tidy/source.ts'

/** The texts of generated files, by their paths from the root. */
export type Files = Record<string, string>

export const read = (path: string): string => readFileSync(join(root, path), 'utf8')

export const code = (text: string): string => (text === '' ? '' : `\`${text}\``)
export const codeBlock = (language: string, text: string): string => `\`\`\`${language}\n${text.trim()}\n\`\`\``
export const paragraph = (text: string): string => wrapWords(text.trim(), 120).join('\n')

/** Plain text as Markdown. Flags, URLs and mail addresses become code, so that examples do not turn into links. */
export function fromPlainText(text: string): string {
  const special = /(`[^`]*`)|((?<![\w-])--[a-z][\w.=*-]*[\w*]|\b[a-z]+:\/\/[^\s,]*[\w/]|\w+@[\w.]*\w)|[\\*<[$~]|\b_/g
  return text.replace(special, (found, span?: string, literal?: string) => {
    return span ?? (literal === undefined ? `\\${found}` : code(literal))
  })
}

export function anchorOf(heading: string): string {
  return `#${heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-')}`
}

/** A link to a page below docs/. */
export const guideLink = (target: string): string => `See the [guide](../${target}).`

/** The keys of the rows are the headings. Empty columns are left out; without rows, the result is ''. */
export function table(rows: readonly Readonly<Record<string, string>>[]): string {
  if (rows.length === 0) return ''

  const headings = Object.keys(rows[0]!).filter((heading) => rows.some((row) => row[heading] !== ''))
  const lines = [headings, headings.map(() => '---'), ...rows.map((row) => headings.map((heading) => row[heading]!))]
  const escaped = (cell: string): string => cell.replaceAll('|', '\\|').replace(/\s+/g, ' ')
  return lines.map((cells) => `| ${cells.map(escaped).join(' | ')} |`).join('\n')
}

/** @param blocks empty ones are left out. */
export function page(name: string, title: string, blocks: readonly string[]): Files {
  const origin = '*This page is generated from the code by `npm run reference`.*'
  const text = [`# ${title}`, origin, ...blocks].filter((block) => block !== '').join('\n\n')
  return { [`docs/reference/${name}.md`]: `${text}\n` }
}
