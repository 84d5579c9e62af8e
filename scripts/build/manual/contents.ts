// The manual's navigation, which follows the tables in docs/README.md.
import { posix } from 'node:path'
import { lexer, type MarkedToken, type Tokens } from 'marked'
import { manualLink, type ManualContents, type ManualEntry, type ManualGroup } from '../../../protocols/http/manual.ts'
import { plainText } from './markdown.ts'

/** The served manual shows this file as its list of contents, not as a page. */
export const indexPath = 'docs/README.md'

/** `docs/hive.md` is `hive`, `SECURITY.md` is `security`, and `test/README.md` is `test`. */
export const pageNameOf = (path: string): string =>
  path
    .replace(/^docs\//, '')
    .replace(/(\/README)?\.md$/, '')
    .toLowerCase()

/** Capitalizes the first letter, except in commands and in names such as kube-prometheus-stack. */
const capitalized = (text: string): string =>
  /^(promhive |\S+-)/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1)

const readmeEntry: ManualEntry = { name: 'readme', title: 'About Promhive', about: 'what it is, and how mature' }

type Pages = ReadonlyMap<string, Readonly<{ path: string; page: Readonly<{ title: string }> }>>

/** The navigation groups: one for each table of the index, and a last one for pages of docs/ that it does not list. */
export function groupsOf(index: string, pages: Pages): ManualGroup[] {
  const groups = listedGroups(index)
  const listed = new Set(groups.flatMap(({ entries }) => entries.map(({ name }) => name)))
  const others = [...pages]
    .filter(([name, { path }]) => path.startsWith('docs/') && !listed.has(name))
    .map(([name, { path, page }]) => ({ name, title: page.title, about: path }))

  return others.length === 0 ? groups : [...groups, { title: 'More', entries: others }]
}

function listedGroups(index: string): ManualGroup[] {
  const tables = (lexer(index) as MarkedToken[]).filter((token) => token.type === 'table')

  return tables.map(({ header, rows }, position) => ({
    title: capitalized(header[0]!.text),
    entries: [...(position === 0 ? [readmeEntry] : []), ...rows.flatMap(entriesOf)],
  }))
}

/** The pages of one row share its description. */
function entriesOf([links, about]: readonly Tokens.TableCell[]): ManualEntry[] {
  return (links!.tokens as MarkedToken[])
    .filter((token) => token.type === 'link')
    .map(({ href, tokens }) => ({
      name: pageNameOf(posix.join('docs', href)),
      title: capitalized(plainText(tokens)),
      about: plainText(about!.tokens),
    }))
}

export function contentsMarkdown({ version, groups }: ManualContents): string {
  const lines = groups.flatMap(({ title, entries }) => [
    `\n## ${title}\n`,
    ...entries.map((entry) => `- [${entry.title}](${manualLink(entry.name)}): ${entry.about}`),
  ])
  return `# Manual of Promhive ${version}\n${lines.join('\n')}\n`
}
