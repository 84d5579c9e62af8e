// Finds Promhive's own metrics in the sources, because no running server has all of them: many exist only in a hive, on
// Kubernetes or after a failure. test/e2e/reference.test.ts compares the result with a real /metrics.
//
// A declaration is a call, an object or a list with a name and a help text. A function of the same file may complete
// the name, as in: const gauge = (name, help) => singleMetric('gauge', `promhive_cluster_${name}`, help)
import { parseAst } from 'rolldown/parseAst'
import { blindSpotMetricName, vanishedMetricsName } from '../../src/alerting/rules/selectors/needs.ts'
import { sourceFiles } from '../tidy/source.ts'

export type Metric = Readonly<{ name: string; kind: string; help: string; labels: readonly string[] }>
// oxlint-disable-next-line typescript/no-explicit-any -- each kind of node has other fields
type Node = Readonly<{ type: string; start: number; [field: string]: any }>

export const ownMetricName = /^(promhive|nodejs)_\w+$/
const kinds = ['counter', 'gauge', 'histogram', 'summary']
/** Names that are defined in another file than their metric. */
const importedNames = new Map([
  ['vanishedMetricsName', vanishedMetricsName],
  ['blindSpotMetricName', blindSpotMetricName],
])

/** The files of the servers that mention one of their own metrics. */
export function metricSources(): ReturnType<typeof sourceFiles> {
  const signs = ['promhive_', 'nodejs_', ...importedNames.keys()]
  return sourceFiles()
    .filter(({ path }) => /^(actors|cluster|src)\/(?!(web\/ui|web\/dashboards|cli|library|simulation)\/)/.test(path))
    .filter(({ text }) => signs.some((sign) => text.includes(sign)))
    .sort((a, b) => (a.path < b.path ? -1 : 1))
}

/** Sorted by name. */
export function declaredMetrics(): Metric[] {
  const found = metricSources().flatMap(({ text }) => new SourceFile(text).metrics())
  const byName = new Map(found.map((metric) => [metric.name, metric]))
  return [...byName.keys()].sort().map((name) => byName.get(name)!)
}

function nodesIn(value: unknown): Node[] {
  if (typeof value !== 'object' || value === null) return []
  const inner = Object.values(value).flatMap(nodesIn)
  return 'type' in value ? [value as Node, ...inner] : inner
}

const isText = (node: Node | null): boolean => node?.type === 'Literal' && typeof node.value === 'string'

class SourceFile {
  readonly #nodes: readonly Node[]
  readonly #variables: readonly Node[]

  constructor(text: string) {
    this.#nodes = nodesIn(parseAst(text, { lang: 'ts' }).body)
    this.#variables = this.#nodes.filter(({ type }) => type === 'VariableDeclarator' || type === 'FunctionDeclaration')
  }

  metrics(): Metric[] {
    const candidates = this.#nodes.filter(({ type }) => /^(Array|Call|New|Object)Expression$/.test(type))
    return candidates.flatMap((node) => this.#metricOf(node) ?? [])
  }

  #metricOf(node: Node): Metric | null {
    const written: Node[] = node.arguments ?? node.elements ?? node.properties.flatMap(({ value }: Node) => value ?? [])
    const parts = written.map((part) => this.#valueOf(part))
    const texts: string[] = parts.filter(isText).map(({ value }) => value)
    const help = texts.find((text) => text.includes(' '))
    const nameOrSuffix = texts.find((text) => /^\w+$/.test(text) && !kinds.includes(text))
    if (help === undefined || nameOrSuffix === undefined) return null

    const callee = this.#calleeOf(node)
    const template = callee.find(({ type, value }) => type === 'TemplateElement' && /^promhive_\w*$/.test(value.raw))
    const name = (template?.value.raw ?? '') + nameOrSuffix
    if (!ownMetricName.test(name)) return null

    const words = [...texts, node.callee?.name, ...callee.map((inner) => inner.value ?? inner.name)]
    const kind = words.find((word) => kinds.includes(word))
    if (kind === undefined) throw new Error(`cannot find the type of ${name}`)

    const isOfRegistry = node.callee?.type === 'MemberExpression' || node.type === 'NewExpression'
    const labels = isOfRegistry ? this.#listedLabels(parts.at(-1)!) : this.#sampleLabels(node)
    return { name, kind, help, labels: [...new Set(labels)] }
  }

  /** Replaces a variable by the value in its last declaration before this place. */
  #valueOf(node: Node): Node {
    if (node.type !== 'Identifier') return node
    if (importedNames.has(node.name)) return { ...node, type: 'Literal', value: importedNames.get(node.name) }

    const declarations = this.#variables.filter(({ id }) => id.name === node.name)
    const found = declarations.findLast(({ start }) => start < node.start) ?? declarations[0]
    return found?.init ?? found?.body ?? node
  }

  /** The nodes of the function that is called here, if any. */
  #calleeOf({ callee }: Node): Node[] {
    return callee === undefined ? [] : nodesIn(this.#valueOf(callee))
  }

  /** The registry takes the names as a list: `['kind', ...others]`. */
  #listedLabels(list: Node): string[] {
    const elements: Node[] = nodesIn(list).flatMap((node) => node.elements ?? [])
    return elements.flatMap((element) =>
      element.type === 'SpreadElement' ? this.#listedLabels(this.#valueOf(element.argument)) : element.value,
    )
  }

  /** In samples, names and values alternate: `['member', name, 'state', state]`. */
  #sampleLabels(declaration: Node): string[] {
    return nodesIn(declaration)
      .flatMap((node) => [node, ...this.#calleeOf(node), ...(node.shorthand ? nodesIn(this.#valueOf(node.value)) : [])])
      .filter(({ type, elements }) => type === 'ArrayExpression' && elements.length % 2 === 0)
      .map(({ elements }): Node[] => elements.filter((_: Node, index: number) => index % 2 === 0))
      .filter((names) => names.every(isText))
      .flatMap((names) => names.map(({ value }) => value))
  }
}
