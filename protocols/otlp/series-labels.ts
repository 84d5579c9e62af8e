// Creates the labels of a series from the attributes of its resource, scope and data point. This happens once per
// series, when a request contains it for the first time.
//
//   attributes of    which ones                           become
//   the resource     service.namespace and service.name   the label job
//                    service.instance.id                  the label instance
//                    those that are promoted              labels of all its series
//                    all, by default except the first 3   labels of its series target_info
//   the scope        all, if configured                   labels otel_scope_*
//   the data point   all                                  labels; values whose names become equal are joined with `;`
import { compareText, labelsFrom, metricNameLabel, type Labels } from '../../src/core/model/labels.ts'
import type { Attribute } from './attributes.ts'
import { escapesNames, labelNameOf, type NamingOptions } from './names.ts'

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

const identifyingKeys = ['service.namespace', 'service.name', 'service.instance.id']

/** The cache of label names is emptied when it reaches this size. */
const cachedNamesMax = 10_000

export class SeriesLabels {
  readonly #options: OtlpTranslation
  /** Names of labels by the names of their attributes; a few hundred in practice. */
  readonly #labelNames = new Map<string, string>()
  /** For the current request: labels that several attributes were converted to, with the warning for each. */
  readonly collisions = new Map<string, string>()

  constructor(options: OtlpTranslation) {
    this.#options = options
  }

  #labelName(attribute: string): string {
    const cached = this.#labelNames.get(attribute)
    if (cached !== undefined) return cached
    const { value: name, problem } = labelNameOf(attribute, this.#options)
    if (problem !== null) throw new NamingProblem(problem)
    if (this.#labelNames.size >= cachedNamesMax) this.#labelNames.clear()
    this.#labelNames.set(attribute, name)
    return name
  }

  ofResource(attributes: readonly Attribute[]): ResourceLabels {
    const {
      promoteAllResourceAttributes: promotesAll,
      promoteResourceAttributes: promoted,
      ignoreResourceAttributes: ignored,
    } = this.#options
    const labels = new Map<string, string>()
    for (const [key, value] of attributes) {
      const isPromoted = promotesAll ? !ignored.includes(key) : promoted.includes(key)
      if (isPromoted) labels.set(this.#labelName(key), value)
    }
    return { promoted: labels, identity: jobAndInstance(attributes) }
  }

  /** The additional labels of every series of a scope. */
  ofScope({ name, version, schemaUrl, attributes }: ScopeText): ReadonlyMap<string, string> {
    const labels = new Map<string, string>()
    if (!this.#options.promoteScopeMetadata || name === '') return labels
    for (const [key, value] of attributes) labels.set(this.#labelName(`otel_scope_${key}`), value)
    return labels
      .set('otel_scope_name', name)
      .set('otel_scope_version', version)
      .set('otel_scope_schema_url', schemaUrl)
  }

  /** @param overrides labels that replace all attributes of the same names, such as the metric's name and `le`. */
  ofPoint(
    attributes: readonly Attribute[],
    { promoted, identity }: ResourceLabels,
    scope: ReadonlyMap<string, string>,
    overrides: readonly Attribute[],
  ): Labels {
    const labels = this.#toLabels(attributes, 'data point')
    for (const [name, value] of promoted) if (!labels.get(name)) labels.set(name, value)
    for (const [name, value] of [...identity, ...scope, ...overrides]) labels.set(name, value)
    return labelsFrom([...labels].filter(([, value]) => value !== ''))
  }

  /** Null if the resource has no further attributes, or neither job nor instance. */
  ofTargetInfo(attributes: readonly Attribute[]): Labels | null {
    const described = this.#options.keepIdentifyingResourceAttributes
      ? attributes
      : attributes.filter(([key]) => !identifyingKeys.includes(key))
    // A target_info with nothing but job and instance would add no information
    if (described.length === 0) return null
    const labels = this.#toLabels(described, 'resource')
    for (const [name, value] of jobAndInstance(attributes)) labels.set(name, value)
    labels.set(metricNameLabel, 'target_info')
    if (!labels.get('job') && !labels.get('instance')) return null
    return labelsFrom([...labels].filter(([, value]) => value !== ''))
  }

  /** Converts attributes to labels, and joins the values of those that get the same name. `source` is for warnings. */
  #toLabels(attributes: readonly Attribute[], source: string): Map<string, string> {
    const labels = new Map<string, string>()
    const sorted = attributes.filter(([key]) => key !== metricNameLabel).sort(([a], [b]) => compareText(a, b))
    for (const [key, value] of sorted) {
      const name = this.#labelName(key)
      const earlierValue = labels.get(name) ?? ''
      const collides = earlierValue !== '' && escapesNames(this.#options)
      if (collides) this.#noteCollision(name, sorted, source)
      labels.set(name, collides ? `${earlierValue};${value}` : value)
    }
    return labels
  }

  /** Records a warning that several attributes have become the label `name`. */
  #noteCollision(name: string, attributes: readonly Attribute[], source: string): void {
    if (this.collisions.has(name)) return
    const keys = attributes.filter(([key]) => this.#labelName(key) === name).map(([key]) => JSON.stringify(key))
    this.collisions.set(
      name,
      `OTLP ${source} attributes ${keys.join(', ')} collide as label ${JSON.stringify(name)} after name sanitization, values are concatenated with ';'`,
    )
  }
}

/** The labels `job` and `instance` of a resource, as far as it has them. */
function jobAndInstance(attributes: readonly Attribute[]): Attribute[] {
  const attributeValue = (key: string): string | undefined => {
    const [, value] = attributes.find(([name]) => name === key) ?? []
    return value
  }
  const [namespace, service, instance = ''] = identifyingKeys.map(attributeValue)
  const jobPrefix = namespace === undefined ? '' : `${namespace}/`
  const job = service === undefined ? '' : jobPrefix + service

  const labels: Attribute[] = []
  if (job !== '') labels.push(['job', job])
  if (instance !== '') labels.push(['instance', instance])
  return labels
}
