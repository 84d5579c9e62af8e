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
/** JSON that may be a dashboard. `dashboard` is null if it is something else. */
type Candidate = Omit<Document, 'dashboard'> & Readonly<{ dashboard: Json | null }>

export const isYaml = (file: string): boolean => /\.ya?ml$/i.test(file)
export const withoutBom = (text: string): string => text.replace(/^\uFEFF/, '')

/** Names the first line with bytes that could not be decoded; null if there is none. */
export function encodingProblem(text: string): string | null {
  const offset = text.indexOf('\uFFFD')
  if (offset < 0) return null
  const lineNumber = text.slice(0, offset).split('\n').length
  return `line ${lineNumber} has characters that are shown as \uFFFD: save the file as UTF-8`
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

  const candidates: readonly Candidate[] = isYaml(file)
    ? candidatesInYaml(withoutBom(text), file)
    : [{ name: '', folder: '', text, dashboard: dashboardIn(parseJson(text, file)) }]
  const documents = candidates.flatMap(({ dashboard, ...fields }) =>
    dashboard === null ? [] : [{ ...fields, dashboard }],
  )
  if (documents.length === 0)
    throw new PromhiveError('DECODE', `cannot read a dashboard from ${file}: there is none in it`)
  return documents
}

/**
 * Whether a YAML file is one of Grafana's provisioning files, which list providers of dashboards or data sources.
 * Before Grafana 5, the list of providers was the whole file.
 */
function isProvisioning(yaml: string): boolean {
  const keyOfResourceOrDashboard = /^(kind|panels|rows):/m
  // The last alternative is `type: file` in a top-level list of providers
  const keyOfProvisioning = /^(providers:|datasources:|[- ] type: *['"]?file\b)/m
  return !keyOfResourceOrDashboard.test(yaml) && keyOfProvisioning.test(yaml)
}

function parseJson(text: string, file: string): unknown {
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
  const json = recordOf(value)
  if (Object.keys(recordOf(json['dashboard'])).length > 0) return dashboardIn(json['dashboard'])

  const spec = recordOf(json['spec'])
  if (Object.keys(spec).length > 0) {
    const metadata = recordOf(json['metadata'])
    const folderTitle = recordOf(metadata['annotations'])['grafana_folder']
    return dashboardIn({ uid: textOf(metadata['name']), folderTitle, ...spec })
  }

  if ('elements' in json && 'layout' in json) return classicForm(json)
  return Array.isArray(json['panels']) || Array.isArray(json['rows']) ? json : null
}

function candidatesInYaml(text: string, file: string): readonly Candidate[] {
  const hasContent = (yamlDocument: string): boolean => /^[^#\s]/m.test(yamlDocument)
  const yamlDocuments = text.split(/^---[ \t]*$/m).filter(hasContent)

  return yamlDocuments.flatMap((yamlDocument) => {
    const { remainingYaml, blocks } = extractJsonBlocks(yamlDocument)
    const { root, problems } = parseYaml(remainingYaml, file)
    const problem = problems[0]
    if (problem !== undefined)
      throw new PromhiveError('DECODE', `cannot read dashboards from ${file}: line ${problem.line}: ${problem.message}`)

    // A YAML document is a resource, or a list of them in `items`
    const value = recordOf(valueOf(root))
    const resources = Array.isArray(value['items']) ? recordsOf(value['items']) : [value]
    return resources.flatMap((resource) => candidatesInResource(resource, blocks, file))
  })
}

/** A line such as `  name.json: |`. The groups are its indentation, and the key with its colon. */
const jsonBlockStart = /^( *)(\S+\.json["']?:) *\|[-+]?\s*$/i

/**
 * Cuts out the text block below each `name.json: |`, and leaves its index in `blocks` as the key's value. These blocks
 * are long dashboards: for those of a typical cluster, the YAML parser would take most of a second.
 */
function extractJsonBlocks(text: string): Readonly<{ remainingYaml: string; blocks: readonly string[] }> {
  const blocks: string[] = []
  const remainingLines: string[] = []
  const lines = text.split('\n')
  let next = 0
  while (next < lines.length) {
    const line = lines[next++]!
    const match = jsonBlockStart.exec(line)
    if (match === null) {
      remainingLines.push(line)
      continue
    }
    const [, keyIndent = '', key = ''] = match
    remainingLines.push(`${keyIndent}${key} ${blocks.length}`)

    const isInBlock = (later: string): boolean => later.trim() === '' || indentOf(later) > keyIndent.length
    const blockStart = next
    while (next < lines.length && isInBlock(lines[next]!)) next++

    const blockIndent = indentOf(lines[blockStart] ?? '')
    const unindent = (blockLine: string): string => blockLine.slice(Math.min(blockIndent, indentOf(blockLine)))
    blocks.push(lines.slice(blockStart, next).map(unindent).join('\n'))
  }
  return { remainingYaml: remainingLines.join('\n'), blocks }
}

const indentOf = (line: string): number => line.length - line.trimStart().length

/** The JSON files of a ConfigMap. Any other resource may itself be a dashboard. */
function candidatesInResource(resource: Json, blocks: readonly string[], file: string): readonly Candidate[] {
  const metadata = recordOf(resource['metadata'])
  const folder = textOf(recordOf(metadata['annotations'])['grafana_folder'])
  if (resource['kind'] !== 'ConfigMap')
    return [{ name: '', folder, text: JSON.stringify(resource, null, 2), dashboard: dashboardIn(resource) }]

  return Object.entries(recordOf(resource['data']))
    .filter(([name]) => /\.json$/i.test(name))
    .map(([name, value]) => {
      // A number is the index that `extractJsonBlocks` has left
      const text = typeof value === 'number' ? blocks[value]! : textOf(value)
      return { name, folder, text, dashboard: dashboardIn(parseJson(text, `${file}: ${name}`)) }
    })
}

/** The value of a YAML node as JSON has it. */
function valueOf(node: YamlNode): unknown {
  if (node.kind === 'list') return node.items.map(valueOf)
  if (node.kind === 'map') return Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, valueOf(value)]))
  const scalar = resolveScalar(node)
  if (scalar.tag === '!!null') return null
  return typeof scalar.value === 'bigint' ? Number(scalar.value) : scalar.value
}
