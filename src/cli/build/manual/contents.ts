// The manual's navigation, which follows the tables below "Documentation" in the README.
import { lexer, type MarkedToken, type Tokens } from 'marked'
import {
  manualLink,
  type ManualContents,
  type ManualEntry,
  type ManualGroup,
} from '../../../../protocols/http/manual.ts'
import { plainText } from './markdown.ts'

/** `docs/hive.md` is `hive`, `SECURITY.md` is `security`, and `test/README.md` is `test`. */
export const pageNameOf = (path: string): string =>
  path
    .replace(/^docs\//, '')
    .replace(/(\/README)?\.md$/, '')
    .toLowerCase()

/** Commands, and names such as kube-prometheus-stack, stay as they are typed. */
const capitalized = (text: string): string =>
  /^(promhive |\S+-)/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1)

const readmeEntry: ManualEntry = { name: 'readme', title: 'About Promhive', about: 'what it is, and how mature' }

type Pages = ReadonlyMap<string, Readonly<{ path: string; page: Readonly<{ title: string }> }>>

/** Pages of docs/ that the README does not list come last. */
export function groupsOf(readme: string, pages: Pages): ManualGroup[] {
  const groups = listedGroups(readme)
  const listed = new Set(groups.flatMap(({ entries }) => entries.map(({ name }) => name)))
  const others = [...pages]
    .filter(([name, { path }]) => path.startsWith('docs/') && !listed.has(name))
    .map(([name, { path, page }]) => ({ name, title: page.title, about: path }))

  return others.length === 0 ? groups : [...groups, { title: 'More', entries: others }]
}

function listedGroups(readme: string): ManualGroup[] {
  const section = readme.split(/^## /m).find((text) => text.startsWith('Documentation')) ?? ''
  const tables = (lexer(section) as MarkedToken[]).filter((token) => token.type === 'table')

  return tables.map(({ header, rows }, index) => ({
    title: capitalized(header[0]!.text),
    entries: [...(index === 0 ? [readmeEntry] : []), ...rows.flatMap(entriesOf)],
  }))
}

/** The pages of one row share its description. */
function entriesOf([links, about]: readonly Tokens.TableCell[]): ManualEntry[] {
  return (links!.tokens as MarkedToken[])
    .filter((token) => token.type === 'link')
    .map(({ href, tokens }) => ({
      name: pageNameOf(href),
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
