// Finds out which changes between Prometheus versions (changes.ts) affect the flags, configuration and queries of an
// older Prometheus, for `promhive try` and `promhive migrate`. The configuration is read as plain YAML, because some of
// the changes make a file invalid for Promhive.
//
// The `findIn…` generators find every use of a behaviour that has changed in some release. Only the changes that are
// newer than the old server are returned. changes.ts describes each `id`.
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatcher } from '../../core/model/matching.ts'
import { openMetricsFloat } from '../../core/model/number-text.ts'
import type { Expr } from '../../promql/ast.ts'
import { allFeatures, parseExpr } from '../../promql/parse/parse.ts'
import { nodesOf } from '../../promql/walk.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import { describeChange, predates, type VersionChangeId } from './changes.ts'

export type NamedExpression = Readonly<{ name: string; query: string }>

export type OldServer = Readonly<{
  version: string
  /** The names in --enable-feature. */
  features: readonly string[]
  /** The text of prometheus.yml. */
  configYaml: string
  queries: readonly NamedExpression[]
}>

/**
 *   refused   Promhive does not load the file
 *   changed   Promhive runs, but behaves differently
 *   possible  it depends on targets or receivers
 */
export type ChangeEffect = 'refused' | 'changed' | 'possible'

/** `name` is the affected flag, section, job or query. */
type Finding = Readonly<{ id: VersionChangeId; effect: ChangeEffect; name: string }>
export type ApplicableChange = Finding & Readonly<{ detail: string; remedy: string }>

/** Never throws. Text that cannot be parsed has no changes. */
export function applicableChanges({ version, features, configYaml, queries }: OldServer): ApplicableChange[] {
  const config = parseYaml(configYaml, 'prometheus.yml').root
  const findings = [
    ...findInFeatures(features),
    ...findInOutputs(config, features),
    ...findInScraping(config, features),
    ...queries.flatMap((query) => [...findInQuery(query)]),
  ]
  return findings
    .filter(({ id }) => predates(version, id))
    .map((finding) => ({ ...finding, ...describeChange(finding.id) }))
}

const replacedFeatures: ReadonlyMap<string, VersionChangeId> = new Map([
  ['agent', 'agentFeature'],
  ['remote-write-receiver', 'remoteWriteFeature'],
  ['otlp-write-receiver', 'otlpFeature'],
])

function* findInFeatures(features: readonly string[]): Generator<Finding> {
  for (const [feature, id] of replacedFeatures)
    if (features.includes(feature)) yield { id, effect: 'changed', name: `--enable-feature=${feature}` }
}

/** Undefined for a missing section. The helpers below treat a missing or wrongly typed node as empty. */
type Section = YamlNode | undefined

const pairsOf = (node: Section) => (node?.kind === 'map' ? node.pairs : [])
const child = (node: Section, name: string): Section => pairsOf(node).find(({ key }) => key.text === name)?.value
const textOf = (node: Section): string => (node?.kind === 'scalar' ? node.text : '')
const setting = (node: Section, name: string): string => textOf(child(node, name))

function itemsOf(node: Section, name: string): readonly YamlNode[] {
  const list = child(node, name)
  return list?.kind === 'list' ? list.items : []
}

function* findInOutputs(config: Section, features: readonly string[]): Generator<Finding> {
  const externalLabels = child(child(config, 'global'), 'external_labels')
  for (const { key, value } of pairsOf(externalLabels)) {
    const hasVariable = /\$[\w{]/.test(textOf(value).replaceAll('$$', ''))
    if (hasVariable && !features.includes('expand-external-labels'))
      yield { id: 'externalLabels', effect: 'changed', name: `External label ${key.text}` }
  }

  const alertmanagers = itemsOf(child(config, 'alerting'), 'alertmanagers')
  if (alertmanagers.some((entry) => setting(entry, 'api_version') === 'v1'))
    yield { id: 'alertmanagerV1', effect: 'refused', name: 'alerting.alertmanagers' }

  const usedHttp2ByDefault = (entry: Section): boolean =>
    setting(entry, 'url').startsWith('https:') && setting(entry, 'enable_http2') === ''
  if (itemsOf(config, 'remote_write').some(usedHttp2ByDefault))
    yield { id: 'remoteWriteHttp2', effect: 'possible', name: 'remote_write' }
}

function* findInScraping(config: Section, features: readonly string[]): Generator<Finding> {
  const jobs = itemsOf(config, 'scrape_configs')
  for (const job of jobs) {
    const name = `Job ${setting(job, 'job_name')}`
    if (child(job, 'scrape_classic_histograms') !== undefined)
      yield { id: 'classicHistograms', effect: 'refused', name }
    if (lacksPort(job) && !features.includes('no-default-scrape-port'))
      yield { id: 'defaultPort', effect: 'changed', name }
    if (itemsOf(job, 'metric_relabel_configs').some(relabelsWholeBound)) yield { id: 'bounds', effect: 'changed', name }
  }

  // The files of `scrape_config_files` are not read. Each entry counts as a job without settings of its own
  const allJobs = [...jobs, ...itemsOf(config, 'scrape_config_files')]
  const inherited = (job: Section, name: string): string => setting(job, name) || setting(child(config, 'global'), name)
  const asksForUtf8 = (job: Section): boolean =>
    inherited(job, 'metric_name_escaping_scheme') !== 'underscores' &&
    inherited(job, 'metric_name_validation_scheme') !== 'legacy'
  const lacksHistogramSetting = (job: Section): boolean => inherited(job, 'scrape_native_histograms') === ''

  if (features.includes('native-histograms') && allJobs.some(lacksHistogramSetting))
    yield { id: 'nativeHistograms', effect: 'changed', name: '--enable-feature=native-histograms' }
  if (allJobs.some(asksForUtf8)) yield { id: 'utf8Names', effect: 'possible', name: 'scrape_configs' }
  if (allJobs.some((job) => setting(job, 'fallback_scrape_protocol') === ''))
    yield { id: 'contentType', effect: 'possible', name: 'scrape_configs' }
}

/**
 * Whether the `instance` of a static target is its address, and has no port. Prometheus 2 added the default port, so
 * the label changes. Jobs that relabel the address or instance are not judged.
 */
function lacksPort(job: Section): boolean {
  const relabelled = itemsOf(job, 'relabel_configs').map((rule) => setting(rule, 'target_label'))
  if (relabelled.includes('instance') || relabelled.includes('__address__')) return false

  return itemsOf(job, 'static_configs')
    .filter((group) => setting(child(group, 'labels'), 'instance') === '')
    .some((group) => itemsOf(group, 'targets').some((target) => !/:\d+$/.test(textOf(target))))
}

/**
 * The labels of histogram buckets and summary quantiles, whose values this file calls bounds. Prometheus 3 normalizes
 * these values to floats when it scrapes: "1" becomes "1.0".
 */
const boundLabels = ['le', 'quantile']

/**
 * Whether a relabelling rule seems to match a bound as "1", which is now stored as "1.0". This is a heuristic, because
 * the regex may span several labels: it must have a whole number as an alternative, and no ".0" anywhere.
 */
function relabelsWholeBound(rule: Section): boolean {
  const readsBound = itemsOf(rule, 'source_labels').some((label) => boundLabels.includes(textOf(label)))
  const regex = setting(rule, 'regex')
  const hasWholeNumber = /(^|[;(|])\d+($|[;)|])/.test(regex)
  const hasPointZero = /\.0(?!\d)/.test(regex)
  return readsBound && hasWholeNumber && !hasPointZero
}

function* findInQuery({ name, query }: NamedExpression): Generator<Finding> {
  if (callsHoltWinters(query)) yield { id: 'holtWinters', effect: 'refused', name }

  const { expr } = parseExpr(query, allFeatures)
  const nodes = expr === null ? [] : nodesOf(expr)
  if (nodes.some((node) => node.kind === 'selector' && node.matchers.some(dependsOnSpelling)))
    yield { id: 'bounds', effect: 'changed', name }
  if (nodes.some(lacksSecondStep)) yield { id: 'openRanges', effect: 'changed', name }
}

/** Whether only the old name of the function makes a query invalid. */
export function callsHoltWinters(query: string): boolean {
  const renamed = query.replace(/\bholt_winters\b/g, 'double_exponential_smoothing')
  const isValid = (text: string): boolean => parseExpr(text, allFeatures).expr !== null
  return renamed !== query && !isValid(query) && isValid(renamed)
}

/** Whether a matcher names a bound, such as 1 or 1000000, but not the float that is now stored for it: 1.0 or 1e+06. */
function dependsOnSpelling(matcher: Matcher): boolean {
  if (!boundLabels.includes(matcher.name)) return false
  // A negated matcher names the same values, so test it without the negation
  const positive = compileMatcher({ ...matcher, kind: matcher.kind.endsWith('~') ? '=~' : '=' })
  const unescapedValue = matcher.value.replaceAll('\\', '')
  const numbers = unescapedValue.match(/-?\d+(\.\d+)?(e[+-]?\d+)?/gi) ?? []
  return numbers.some((text) => positive.matches(text) && !positive.matches(openMetricsFloat(Number(text))))
}

const needTwoSamples = ['rate', 'irate', 'increase', 'delta', 'idelta', 'deriv', 'predict_linear', 'changes', 'resets']

/** Finds calls such as `rate(x[1m:1m])`. Ranges now exclude their start, so this subquery has only one sample. */
function lacksSecondStep(node: Expr): boolean {
  if (node.kind !== 'call' || !needTwoSamples.includes(node.func)) return false
  const [window] = node.args
  return (
    window?.kind === 'subquery' &&
    window.range.kind === 'constant' &&
    window.step?.kind === 'constant' &&
    window.range.ms === window.step.ms
  )
}
