// Creates the labels of a series from the attributes of its resource, scope and data point. This happens once per
// series, when a request contains it for the first time.
//
//   resource   service.namespace/service.name ─▶ job    service.instance.id ─▶ instance    promoted attributes ─▶ labels    the rest ─▶ target_info
//   scope      ─▶ otel_scope_*, if configured
//   data point ─▶ labels; if names become equal, their values are joined with `;`
import { compareText, labelsFrom, metricNameLabel, type Labels } from '../../src/core/model/labels.ts'
import type { Attribute } from './attributes.ts'
import { escapes, labelNameOf, type NamingOptions } from './names.ts'

/** The `otlp` section of a configuration. */
export type OtlpTranslation = NamingOptions &
  Readonly<{
    promoteAllResourceAttributes: boolean
    promoteResourceAttributes: readonly string[]
    ignoreResourceAttributes: readonly string[]
    keepIdentifyingResourceAttributes: boolean
    convertHistogramsToNhcb: boolean
    promoteScopeMetadata: boolean
  }>

export type ScopeText = Readonly<{ name: string; version: string; schemaUrl: string; attributes: readonly Attribute[] }>

/** Labels that every series of a resource has: a data point's attributes override `promoted`, but not `identity`. */
export type ResourceLabels = Readonly<{ promoted: ReadonlyMap<string, string>; identity: readonly Attribute[] }>

/** An attribute or a metric has a name that can't be converted, which rejects its metric. */
export class NamingProblem extends Error {}

const identifying = ['service.namespace', 'service.name', 'service.instance.id']

export class SeriesLabels {
  readonly #options: OtlpTranslation
  /** Names of labels by the names of their attributes; a few hundred in practice. */
  readonly #names = new Map<string, string>()
  /** For the current request: labels that several attributes were converted to, with the warning for each. */
  readonly collisions = new Map<string, string>()

  constructor(options: OtlpTranslation) {
    this.#options = options
  }

  #name(attribute: string): string {
    const known = this.#names.get(attribute)
    if (known !== undefined) return known
    const { value: name, problem } = labelNameOf(attribute, this.#options)
    if (problem !== null) throw new NamingProblem(problem)
    if (this.#names.size >= 10_000) this.#names.clear()
    this.#names.set(attribute, name)
    return name
  }

  ofResource(attributes: readonly Attribute[]): ResourceLabels {
    const {
      promoteAllResourceAttributes: all,
      promoteResourceAttributes: promoted,
      ignoreResourceAttributes: ignored,
    } = this.#options
    const labels = new Map<string, string>()
    for (const [key, value] of attributes) {
      if (all ? !ignored.includes(key) : promoted.includes(key)) labels.set(this.#name(key), value)
    }
    return { promoted: labels, identity: identityOf(attributes) }
  }

  /** The additional labels of every series of a scope. */
  ofScope({ name, version, schemaUrl, attributes }: ScopeText): ReadonlyMap<string, string> {
    const labels = new Map<string, string>()
    if (!this.#options.promoteScopeMetadata || name === '') return labels
    for (const [key, value] of attributes) labels.set(this.#name(`otel_scope_${key}`), value)
    return labels
      .set('otel_scope_name', name)
      .set('otel_scope_version', version)
      .set('otel_scope_schema_url', schemaUrl)
  }

  /** @param more labels that override all attributes: the name of the metric, `le`, … */
  ofPoint(
    attributes: readonly Attribute[],
    { promoted, identity }: ResourceLabels,
    scope: ReadonlyMap<string, string>,
    more: readonly Attribute[],
  ): Labels {
    const labels = this.#joined(attributes, 'data point')
    for (const [name, value] of promoted) if (!labels.get(name)) labels.set(name, value)
    for (const [name, value] of [...identity, ...scope, ...more]) labels.set(name, value)
    return labelsFrom([...labels].filter(([, value]) => value !== ''))
  }

  /** Null if the resource has no further attributes, or neither job nor instance. */
  ofTargetInfo(attributes: readonly Attribute[]): Labels | null {
    const rest = attributes.filter(([key]) => !identifying.includes(key))
    // job and instance alone add no information
    if (attributes.length === 0 || (rest.length === 0 && !this.#options.keepIdentifyingResourceAttributes)) return null
    const labels = this.#joined(this.#options.keepIdentifyingResourceAttributes ? attributes : rest, 'resource')
    for (const [name, value] of identityOf(attributes)) labels.set(name, value)
    labels.set(metricNameLabel, 'target_info')
    if (!labels.get('job') && !labels.get('instance')) return null
    return labelsFrom([...labels].filter(([, value]) => value !== ''))
  }

  /** Converts attributes to labels, and joins the values of those that get the same name. `source` is for warnings. */
  #joined(attributes: readonly Attribute[], source: string): Map<string, string> {
    const labels = new Map<string, string>()
    const sorted = attributes.filter(([key]) => key !== metricNameLabel).sort(([a], [b]) => compareText(a, b))
    for (const [key, value] of sorted) {
      const name = this.#name(key)
      const before = labels.get(name) ?? ''
      if (before !== '' && escapes(this.#options)) this.#collide(name, sorted, source)
      labels.set(name, before === '' || !escapes(this.#options) ? value : `${before};${value}`)
    }
    return labels
  }

  /** Records a warning that several attributes have become the label `name`. */
  #collide(name: string, attributes: readonly Attribute[], source: string): void {
    if (this.collisions.has(name)) return
    const keys = attributes.filter(([key]) => this.#name(key) === name).map(([key]) => JSON.stringify(key))
    this.collisions.set(
      name,
      `OTLP ${source} attributes ${keys.join(', ')} collide as label ${JSON.stringify(name)} after name sanitization, values are concatenated with ';'`,
    )
  }
}

/** The labels `job` and `instance` of a resource, as far as it has them. */
function identityOf(attributes: readonly Attribute[]): Attribute[] {
  const [namespace, service, instance] = identifying.map((key) => attributes.find(([one]) => one === key)?.[1])
  const job = service === undefined ? '' : namespace === undefined ? service : `${namespace}/${service}`
  const both: Attribute[] = [
    ['job', job],
    ['instance', instance ?? ''],
  ]
  return both.filter(([, value]) => value !== '')
}
