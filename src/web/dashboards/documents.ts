// Reads the dashboards in a file below --web.dashboards. The file is JSON as Grafana exports it, a response of its API,
// a resource of its new API, or YAML with ConfigMaps that hold such JSON.
//
// Grafana has two formats: the classic one with `panels` or `rows`, and a new one with `elements` and `layout`.
import { PromhiveError, messageOf } from '../../core/base/errors.ts'
import { resolveScalar } from '../../core/yaml/scalar.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import { recordOf, recordsOf, textOf, type Json } from './json.ts'
import { classicForm } from './new-format.ts'

export type Document = Readonly<{
  /** Distinguishes the dashboards of one file; '' if there is only one. */
  name: string
  /** '': the folder of the file. */
  folder: string
  /** In the classic format. */
  dashboard: Json
  /** The JSON as it was written, with a byte order mark if it has one. */
  text: string
}>
/** A candidate, whose `dashboard` is null if its JSON is something else. */
type Found = Omit<Document, 'dashboard'> & Readonly<{ dashboard: Json | null }>

export const isYaml = (file: string): boolean => /\.ya?ml$/i.test(file)
export const withoutBom = (text: string): string => text.replace(/^\uFEFF/, '')

/** Names the first line with bytes that could not be decoded; null if there is none. */
export function encodingProblem(text: string): string | null {
  const at = text.indexOf('\uFFFD')
  return at < 0
    ? null
    : `line ${text.slice(0, at).split('\n').length} has characters that are shown as \uFFFD: save the file as UTF-8`
}

/**
 * Empty for a provisioning file of Grafana, which people keep beside their dashboards.
 * @throws PromhiveError DECODE for any other file without dashboards.
 */
export function documentsOf(text: string, file: string): readonly Document[] {
  // PowerShell's `>` writes UTF-16, whose byte order mark is invalid in UTF-8
  if (text.startsWith('\uFFFD\uFFFD') && text.includes('\0'))
    throw new PromhiveError('DECODE', `cannot read a dashboard from ${file}: it is in UTF-16; save it as UTF-8`)
  if (isYaml(file) && isProvisioning(withoutBom(text))) return []

  const found: readonly Found[] = isYaml(file)
    ? ofYaml(withoutBom(text), file)
    : [{ name: '', folder: '', text, dashboard: dashboardIn(parsed(text, file)) }]
  const good = found.flatMap(({ dashboard, ...rest }) => (dashboard === null ? [] : [{ ...rest, dashboard }]))
  if (good.length === 0) throw new PromhiveError('DECODE', `cannot read a dashboard from ${file}: there is none in it`)
  return good
}

/**
 * Whether a YAML file is one of Grafana's provisioning files, which list providers of dashboards or data sources.
 * Before Grafana 5, the list of providers was the whole file.
 */
const isProvisioning = (yaml: string): boolean =>
  !/^(kind|panels|rows):/m.test(yaml) && /^(providers:|datasources:|[- ] type: *['"]?file\b)/m.test(yaml)

function parsed(text: string, file: string): unknown {
  try {
    return JSON.parse(withoutBom(text)) as unknown
  } catch (thrown) {
    throw new PromhiveError('DECODE', `cannot read a dashboard from ${file}: ${messageOf(thrown)}`)
  }
}

/**
 * Unwraps a response of Grafana's API (`dashboard`) or a resource (`spec`), and converts the new format to the classic
 * one. Null for other JSON, such as a list of alert rules.
 */
function dashboardIn(value: unknown): Json | null {
  const outer = recordOf(value)
  if (Object.keys(recordOf(outer['dashboard'])).length > 0) return dashboardIn(outer['dashboard'])
  if (Object.keys(recordOf(outer['spec'])).length > 0) {
    const spec = recordOf(outer['spec'])
    const uid = textOf(recordOf(outer['metadata'])['name'])
    return dashboardIn({
      uid,
      folderTitle: recordOf(recordOf(outer['metadata'])['annotations'])['grafana_folder'],
      ...spec,
    })
  }
  if ('elements' in outer && 'layout' in outer) return classicForm(outer)
  return Array.isArray(outer['panels']) || Array.isArray(outer['rows']) ? outer : null
}

function ofYaml(text: string, file: string): readonly Found[] {
  // Each YAML document is a resource, or a list of them in `items`. Documents with only comments are skipped
  const parts = text.split(/^---[ \t]*$/m).filter((part) => /^[^#\s]/m.test(part))
  return parts.flatMap((part) => {
    const { short, blocks } = withoutDashboards(part)
    const { root, problems } = parseYaml(short, file)
    const problem = problems[0]
    if (problem !== undefined)
      throw new PromhiveError('DECODE', `cannot read dashboards from ${file}: line ${problem.line}: ${problem.message}`)
    const resource = recordOf(valueOf(root))
    return (Array.isArray(resource['items']) ? recordsOf(resource['items']) : [resource]).flatMap((item) =>
      ofResource(item, blocks, file),
    )
  })
}

/**
 * Cuts out the text block below each `name.json: |`, and leaves its index in `blocks` as the key's value. These blocks
 * are long dashboards: for those of a typical cluster, the YAML parser would take most of a second.
 */
function withoutDashboards(text: string): Readonly<{ short: string; blocks: readonly string[] }> {
  const blocks: string[] = []
  const short: string[] = []
  const lines = text.split('\n')
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at]!
    const key = /^( *)(\S+\.json["']?:) *\|[-+]?\s*$/i.exec(line)
    if (key === null) {
      short.push(line)
      continue
    }

    // The block has all following lines that are blank, or indented deeper than the key
    const outer = key[1]!.length
    const from = at + 1
    while (at + 1 < lines.length && (lines[at + 1]!.trim() === '' || indentOf(lines[at + 1]!) > outer)) at++
    short.push(`${key[1]!}${key[2]!} ${blocks.length}`)

    const indent = indentOf(lines[from] ?? '')
    blocks.push(
      lines
        .slice(from, at + 1)
        .map((one) => one.slice(Math.min(indent, indentOf(one))))
        .join('\n'),
    )
  }
  return { short: short.join('\n'), blocks }
}

const indentOf = (line: string): number => line.length - line.trimStart().length

/** The JSON files of a ConfigMap. Any other resource may itself be a dashboard. */
function ofResource(resource: Json, blocks: readonly string[], file: string): readonly Found[] {
  const metadata = recordOf(resource['metadata'])
  const folder = textOf(recordOf(metadata['annotations'])['grafana_folder'])
  if (resource['kind'] !== 'ConfigMap')
    return [{ name: '', folder, text: JSON.stringify(resource, null, 2), dashboard: dashboardIn(resource) }]
  return Object.entries(recordOf(resource['data']))
    .filter(([name]) => /\.json$/i.test(name))
    .map(([name, value]) => {
      // A number is the index that `withoutDashboards` has left
      const text = typeof value === 'number' ? blocks[value]! : textOf(value)
      return { name, folder, text, dashboard: dashboardIn(parsed(text, `${file}: ${name}`)) }
    })
}

/** The value of a YAML node as JSON has it. */
function valueOf(node: YamlNode): unknown {
  if (node.kind === 'list') return node.items.map(valueOf)
  if (node.kind === 'map') return Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, valueOf(value)]))
  const found = resolveScalar(node)
  if (found.tag === '!!null') return null
  return typeof found.value === 'bigint' ? Number(found.value) : found.value
}
