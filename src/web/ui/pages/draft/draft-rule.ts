// An alerting rule that is being drafted: as the parameters of /draft, and as the files that users copy.
import type { AlertingRuleData, RulesData } from '../../../../../protocols/http/prometheus-responses.ts'

export type Pairs = readonly (readonly [name: string, value: string])[]

export type DraftRule = Readonly<{
  name: string
  expr: string
  /** Durations as typed; '' for none. */
  for: string
  keepFiringFor: string
  labels: Pairs
  annotations: Pairs
  /** The group and interval of an existing rule, so that the backtest uses its evaluation times. '' for a new rule. */
  group: string
  interval: string
}>

/**
 * The suggested `summary` annotation. It contains the alert's name, because a notification often shows nothing else.
 * The name is inserted as text, because the template of an annotation cannot read it.
 */
const suggestedSummary = (name: string): string =>
  `${name.replaceAll('{', '{{ "{" }}')}{{ with $labels.instance }} on {{ . }}{{ end }}: the value is {{ $value | humanize }}`

/** A suggested summary follows the name, until the user changes it. */
export function renamed(rule: DraftRule, name: string): DraftRule {
  const update = (text: string): string => (text === suggestedSummary(rule.name) ? suggestedSummary(name) : text)
  return { ...rule, name, annotations: rule.annotations.map(([key, text]) => [key, update(text)]) }
}

/** A link from a query has only `expr`, and gets suggestions for the rest. */
export function readDraft(parameters: URLSearchParams): DraftRule {
  const read = (name: string): string => parameters.get(name) ?? ''
  const pairs = (prefix: string): Pairs =>
    [...parameters].flatMap(([name, value]) =>
      name.startsWith(prefix) ? [[name.slice(prefix.length), value] as const] : [],
    )
  const name = read('name') || 'NewAlert'
  const suggestions = {
    for: '5m',
    labels: [['severity', 'warning']],
    annotations: [['summary', suggestedSummary(name)]],
  } as const
  return {
    name,
    expr: read('expr'),
    keepFiringFor: read('keep_firing_for'),
    group: read('group'),
    interval: read('interval'),
    ...(parameters.has('for')
      ? { for: read('for'), labels: pairs('label.'), annotations: pairs('annotation.') }
      : suggestions),
  }
}

export function draftParameters({
  name,
  expr,
  keepFiringFor,
  labels,
  annotations,
  group,
  interval,
  ...rule
}: DraftRule): URLSearchParams {
  const optional = Object.entries({ keep_firing_for: keepFiringFor, group, interval }).filter(
    ([, value]) => value !== '',
  )
  const prefixed = (prefix: string, pairs: Pairs): string[][] =>
    pairs.filter(([key]) => key !== '').map(([key, value]) => [prefix + key, value])
  return new URLSearchParams([
    ...Object.entries({ name, expr, for: rule.for }),
    ...optional,
    ...prefixed('label.', labels),
    ...prefixed('annotation.', annotations),
  ])
}

/**
 * Appends a comparison to a query. `and`, `or` and `unless` bind more loosely than it, so a query with them needs
 * parentheses.
 */
export function withComparison(query: string, operator: string, threshold: string): string {
  // Removes strings, and reduces each comment to `#`
  const code = query.replace(stringsAndComments, (text) => (text.startsWith('#') ? '#' : ''))
  const needsParentheses = /\b(and|or|unless)\b/i.test(outsideParentheses(code))
  // A line break ends a comment, which would otherwise swallow the comparison
  const left = code.includes('#') ? `${query.trim()}\n` : query.trim()
  return `${needsParentheses ? `(${left})` : left} ${operator} ${threshold.trim()}`
}

/** PromQL's strings in double quotes, single quotes and backticks, and its comments. */
export const stringsAndComments = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|#.*/g

/** The text outside of all parentheses. Each parenthesis becomes a space. */
function outsideParentheses(code: string): string {
  let depth = 0
  let outside = ''
  for (const char of code) {
    if (char === '(') depth++
    if (char === ')') depth--

    if (char === '(' || char === ')') outside += ' '
    else if (depth === 0) outside += char
  }
  return outside
}

/** Printable ASCII that begins with a letter, `_` or `(`. */
const simpleText = /^[a-z_(][ -~]*$/i
/** What YAML reads as a key, a comment or trailing space. */
const yamlSyntax = /: | #|[: ]$/
/** What some version of YAML reads as a boolean, null or a number. */
const yamlNonString = /^(y|n|yes|no|on|off|true|false|null|_[\d_.]*)$/i
const durationPattern = /^(\d+(ms|[smhdwy]))+$/
/** Characters that are line breaks or not allowed in YAML. JSON does not escape all of them. */
const specialCharacters = /[\p{Cc}\u2028\u2029\ufeff\ufffe\uffff]/gu

const unicodeEscape = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`

/** A YAML scalar, without quotes where no version of YAML would read anything but this text. */
export function yamlScalar(text: string): string {
  const isPlain = simpleText.test(text) && !yamlSyntax.test(text) && !yamlNonString.test(text)
  if (isPlain || durationPattern.test(text)) return text
  if (text.search(specialCharacters) < 0) return `'${text.replaceAll("'", "''")}'`
  return JSON.stringify(text).replace(specialCharacters, unicodeEscape)
}

const indented = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`)

function singleGroupLines(rule: DraftRule): string[] {
  const field = (name: string, value: string): string[] =>
    value.trim() === '' ? [] : [`${name}: ${yamlScalar(value.trim())}`]
  const map = (name: string, pairs: Pairs): string[] =>
    pairs.length === 0
      ? []
      : [`${name}:`, ...indented(pairs.map(([key, value]) => `${yamlScalar(key)}: ${yamlScalar(value)}`))]
  const fields = [
    ...field('expr', rule.expr),
    ...field('for', rule.for),
    ...field('keep_firing_for', rule.keepFiringFor),
    ...map('labels', rule.labels),
    ...map('annotations', rule.annotations),
  ]
  const group = [
    ...field('interval', rule.interval),
    'rules:',
    ...indented([`- alert: ${yamlScalar(rule.name)}`, ...indented(fields)]),
  ]
  return [`name: ${yamlScalar(rule.group || rule.name)}`, ...group]
}

function groupLines(rule: DraftRule): string[] {
  const [first, ...others] = singleGroupLines(rule)
  return ['groups:', ...indented([`- ${first}`, ...indented(others)])]
}

/** The rule as the body of a request to the ruler API. */
export const ruleGroup = (rule: DraftRule): string => `${singleGroupLines(rule).join('\n')}\n`
export const ruleFile = (rule: DraftRule): string => `${groupLines(rule).join('\n')}\n`

/** The rule as a resource of prometheus-operator. */
export function prometheusRule(rule: DraftRule): string {
  // `DiskFull` becomes `disk-full`, because Kubernetes allows no capital letters in names
  const words = rule.name
    .replace(/([a-z\d])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .match(/[a-z\d]+/g) ?? ['alert']
  const head = [
    'apiVersion: monitoring.coreos.com/v1',
    'kind: PrometheusRule',
    'metadata:',
    `  name: ${yamlScalar(words.join('-'))}`,
    'spec:',
  ]
  return `${[...head, ...indented(groupLines(rule))].join('\n')}\n`
}

/** A duration in Prometheus' syntax; '' for zero. */
function formatDuration(seconds: number): string {
  if (seconds === 0) return ''
  if (seconds % 60 === 0) return `${seconds / 60}m`
  if (seconds % 1 === 0) return `${seconds}s`
  return `${Math.round(seconds * 1000)}ms`
}

/**
 * The parameters that open a rule as a draft, with the evaluation times of its group. For a saved rule, they also name
 * its position, so that the draft replaces it.
 * @param groupData must have all rules of the group.
 */
export function draftOfRule(groupData: RulesData['groups'][number], rule: AlertingRuleData): URLSearchParams {
  const { name: group, interval, saved, rules } = groupData
  const durations = {
    for: formatDuration(rule.duration),
    keepFiringFor: formatDuration(rule.keepFiringFor ?? 0),
    interval: formatDuration(interval),
  }
  const texts = { labels: Object.entries(rule.labels), annotations: Object.entries(rule.annotations) }
  const parameters = draftParameters({ name: rule.name, expr: rule.query, group, ...durations, ...texts })
  // The rule of an objective has no position in its group's text
  if (saved !== undefined && rule.builtIn !== true)
    for (const [key, value] of Object.entries({ ...saved, index: rules.indexOf(rule) }))
      parameters.set(key, String(value))
  return parameters
}
