// Rule files: groups of recording and alerting rules. Source: prometheus model/rulefmt.
// The caller provides the functions that check expressions and templates, so this folder depends on neither PromQL nor
// templates.
//
// Names such as 'rulefmt.Rule' are Prometheus' Go types, which appear in error messages. Generators (`Steps`) yield now
// and then, so that a reload does not block the server. A `Reader` collects problems with their positions in the file.
import type { ObjectiveDefinition } from '../../protocols/http/availability/objectives.ts'
import { appendAll } from '../core/base/append-all.ts'
import { crc32c } from '../core/base/crc32c.ts'
import { finishSteps, type Steps } from '../core/base/steps.ts'
import {
  isLegacyLabelName,
  isLegacyMetricName,
  metricNameLabel,
  compareText,
  labelsToObject,
  labelValue,
  quote,
  type Labels,
} from '../core/model/labels.ts'
import { isMetricType } from '../core/model/metadata.ts'
import type { NameValidation } from '../ingest/relabel/rule.ts'
import type { RuleGroup, RuleOptions, RulePairs } from '../alerting/rules/options.ts'
import { isNull } from '../core/yaml/scalar.ts'
import { parseYamlSteps, type YamlNode } from '../core/yaml/tree.ts'
import type { ConfigProblem } from '../core/schema/problem.ts'
import { readText } from './config-files.ts'
import type { ConfigFiles } from './config-files.ts'
import {
  Reader,
  alwaysPrinted,
  duration,
  field,
  int,
  isValidName,
  list,
  map,
  optional,
  readSteps,
  struct,
  text,
} from '../core/schema/schema.ts'
import type { ValueOf, Where } from '../core/schema/schema.ts'
import type { Dump } from '../core/schema/dump.ts'
import { neverExpandedWarnings } from '../core/schema/variables.ts'
import { rulesOfObjective } from './objectives/request-rules.ts'
import { objectiveSchema, readObjective, repeatedObjective, type WrittenObjective } from './objectives/section.ts'
import { rootPath, wholeSection } from './places.ts'

/** Prometheus reads rule files with Go's yaml.v3. */
const yamlVersion = 3

const metadata = struct('metadata.Metadata', { type: field(text()), unit: field(text()), help: field(text()) })
const rule = struct('rulefmt.Rule', {
  record: field(text()),
  alert: field(text()),
  expr: alwaysPrinted(text()),
  for: field(duration()),
  keep_firing_for: field(duration()),
  labels: field(map(text())),
  annotations: field(map(text())),
  metadata: field(optional(metadata)),
})
const group = struct('rulefmt.RuleGroup', {
  name: alwaysPrinted(text()),
  interval: field(duration()),
  query_offset: field(optional(duration())),
  limit: field(int()),
  rules: alwaysPrinted(list(rule, '[]rulefmt.Rule')),
  labels: field(map(text())),
  objectives: field(list(objectiveSchema)),
})
const ruleFile = struct('rulefmt.RuleGroups', { groups: alwaysPrinted(list(group, '[]rulefmt.RuleGroup')) })

type RuleValue = ValueOf<typeof rule>

export type RuleChecks = Readonly<{
  /** Returns the problem with an expression, in PromQL's words, or null. */
  checkExpr: (expr: string) => string | null
  /** Returns a hint for an expression that has a problem, if there is one. */
  hintForExpr?: (expr: string) => string | undefined
  /** Returns the problem with a template of an alert's labels or annotations, or null. */
  checkTemplate: (template: string, alert: string) => string | null
  nameValidation?: NameValidation
  /** Accepts unknown keys. */
  ignoreUnknownFields?: boolean
  /** Also accepts a PrometheusRule of prometheus-operator. */
  acceptsResource?: boolean
  /**
   * The labels of the tenant that owns the rules, which all their results get. A rule that sets one of these labels to
   * another fixed value is reported, because that value would have no effect.
   */
  owner?: Labels
}>

export type RuleFilesResult = Readonly<{
  groups: readonly RuleGroup[]
  problems: readonly ConfigProblem[]
  /** Warnings about further YAML documents in a file (ignored), and about environment variables (not replaced). */
  warnings: readonly string[]
  /** All files that were read. */
  files: readonly string[]
}>

/**
 * The results for each path when the files were last read: a file with the same `stamp`, which changes with its text,
 * is not parsed again and keeps its groups.
 */
export type KnownRuleFiles = ReadonlyMap<string, Readonly<{ stamp: string; result: RuleFilesResult }>>

/** Reads all files that match the globs, each once. The groups must only be used if there are no problems. */
export function loadRuleFiles(globs: readonly string[], options: ConfigFiles & RuleChecks): RuleFilesResult {
  return finishSteps(loadRuleFilesSteps(globs, options, new Map()))
}

export function* loadRuleFilesSteps(
  globs: readonly string[],
  options: ConfigFiles & RuleChecks,
  previousFiles: KnownRuleFiles,
): Steps<RuleFilesResult & Readonly<{ known: KnownRuleFiles }>> {
  const groups: RuleGroup[] = []
  const problems: ConfigProblem[] = []
  const warnings: string[] = []
  const known = new Map<string, Readonly<{ stamp: string; result: RuleFilesResult }>>()
  const files = new Set(globs.flatMap((pattern) => options.glob(pattern)))
  for (const file of files) {
    yield
    const content = readRuleFile(file, options, problems)
    if (content === null) continue

    const previous = previousFiles.get(file)
    const result =
      previous?.stamp === content.stamp ? previous.result : yield* parseRuleFileSteps(content.text, file, options)
    known.set(file, { stamp: content.stamp, result })
    for (const ruleGroup of result.groups) {
      const message = repeatedObjective(ruleGroup, groups)
      if (message !== null) problems.push({ file, line: 0, column: 0, path: '', message })
      groups.push(ruleGroup)
    }
    appendAll(problems, result.problems)
    appendAll(warnings, result.warnings)
  }
  return { groups: Object.freeze(groups), problems, warnings, files: [...files], known }
}

/**
 * Returns the text of a file, and a stamp that changes with the text and with the validation of names.
 * Returns null after reporting a problem.
 */
function readRuleFile(
  file: string,
  options: Pick<ConfigFiles, 'readFile'> & Pick<RuleChecks, 'nameValidation'>,
  problems: ConfigProblem[],
): Readonly<{ stamp: string; text: string }> | null {
  // `readText` returns only the text. This callback keeps the bytes for the stamp, so that the file is read only once
  let bytes: Uint8Array | null = null
  const readFile = (path: string): Uint8Array => {
    bytes = options.readFile(path)
    return bytes
  }
  const text = readText(file, { readFile }, problems)
  if (text === null || bytes === null) return null

  const { length } = bytes as Uint8Array
  return { stamp: `${length} ${crc32c(bytes)} ${options.nameValidation ?? ''}`, text }
}

/** Parses the text of one rule file. Only its first YAML document is used. */
export function parseRuleFile(source: string, file: string, checks: RuleChecks): RuleFilesResult {
  return finishSteps(parseRuleFileSteps(source, file, checks))
}

function* parseRuleFileSteps(source: string, file: string, checks: RuleChecks): Steps<RuleFilesResult> {
  const tree = yield* parseYamlSteps(source, file, yamlVersion)
  const reader = new Reader(tree, { file, ignoreUnknown: checks.ignoreUnknownFields ?? false, yamlVersion })
  if (tree.problems.length > 0) return { groups: [], problems: tree.problems, warnings: [], files: [file] }

  const warnings =
    tree.documents > 1
      ? [`${file}: Multiple document yaml rules files are not supported, only the first document is processed`]
      : []
  appendAll(warnings, neverExpandedWarnings(source, file))

  const spec = checks.acceptsResource === true ? resourceSpec(tree.root) : undefined
  const root = spec ?? tree.root
  const value = isNull(root) ? ruleFile.defaults() : yield* readSteps(ruleFile, root, reader, rootPath)

  const names = new Set<string>()
  const groups: RuleGroup[] = []
  for (const written of value?.groups ?? []) {
    if (written.name !== '' && names.has(written.name)) {
      reader.problemIn(written, 'name', `groupname: "${written.name}" is repeated in the same file`)
    }
    names.add(written.name)
    groups.push(yield* toGroup(written, checks, reader))
  }
  const problems = reader.problems.toSorted((a, b) => a.line - b.line || a.column - b.column)
  return { groups: Object.freeze(groups), problems, warnings, files: [file] }
}

/** `printed` is the group without comments and aliases. `group` must only be used if there are no problems. */
export type ParsedGroup = Readonly<{ group: RuleGroup | null; printed: Dump; problems: readonly ConfigProblem[] }>

/** Parses a text that is a single group, as in Mimir's ruler API. */
export function* parseRuleGroup(source: string, file: string, checks: RuleChecks): Steps<ParsedGroup> {
  const tree = yield* parseYamlSteps(source, file, yamlVersion)
  const { root } = tree
  if (tree.problems.length > 0) return { group: null, printed: null, problems: tree.problems }
  const reader = new Reader(tree, { file, yamlVersion })
  const isGroup = root.kind === 'map' && !root.pairs.some(({ key }) => key.text === 'groups')
  if (!isGroup || tree.documents !== 1) {
    reader.problem(root.at, rootPath, 'expected a single group, with the keys name and rules')
    return { group: null, printed: null, problems: reader.problems }
  }

  const written = yield* readSteps(group, root, reader, rootPath)
  if (written === undefined) return { group: null, printed: null, problems: reader.problems }
  if (written.rules.length + written.objectives.length === 0)
    reader.problemIn(written, 'rules', 'the group has no rules')
  const checked = yield* toGroup(written, checks, reader)
  return { group: checked, printed: group.print(written), problems: reader.problems }
}

function* toGroup(written: ValueOf<typeof group>, checks: RuleChecks, reader: Reader): Steps<RuleGroup> {
  if (written.name === '') reader.problemIn(written, 'name', 'Groupname must not be empty')
  checkLabels(written.labels, checks, (where, message) => reader.problemIn(written, where, message))
  const rules: RuleOptions[] = []
  for (const [i, writtenRule] of written.rules.entries()) {
    // A rule that could not be read completely has a problem already
    if (!reader.isBroken(writtenRule)) checkRule(writtenRule, written.name, i, checks, reader)
    rules.push(toRule(writtenRule, reader))
    yield
  }

  const objectives: ObjectiveDefinition[] = []
  const groupLabels = { ...written.labels, ...labelsToObject(checks.owner ?? []) }
  for (const writtenObjective of written.objectives) {
    const objective = reader.isBroken(writtenObjective)
      ? null
      : toObjective(writtenObjective, objectives, checks, reader)
    if (objective === null) continue
    objectives.push(objective)
    appendAll(rules, rulesOfObjective(objective, groupLabels, reader.placeOf(writtenObjective)))
    yield
  }

  return Object.freeze({
    name: written.name,
    file: reader.file,
    intervalMs: written.interval === 0 ? null : written.interval,
    queryOffsetMs: written.query_offset,
    limit: written.limit,
    labels: toPairs(written.labels),
    rules: Object.freeze(rules),
    ...(objectives.length > 0 && { objectives }),
  })
}

/** Null after a problem. @param earlier the objectives before it in its group. */
function toObjective(
  written: WrittenObjective,
  earlier: readonly ObjectiveDefinition[],
  checks: RuleChecks,
  reader: Reader,
): ObjectiveDefinition | null {
  const report = (where: Where, message: string): void =>
    reader.problemIn(written, where, `objective ${quote(written.name)}: ${message}`)
  if (earlier.some(({ name }) => name === written.name)) report('name', 'the group already has one of this name')
  checkLabels(written.labels, checks, report)
  return readObjective(written, checks.checkExpr, report)
}

/** The `spec` of a PrometheusRule, which has the form of a rule file; undefined for any other document. */
function resourceSpec(root: YamlNode): YamlNode | undefined {
  if (root.kind !== 'map') return undefined
  const valueOfKey = (name: string): YamlNode | undefined => root.pairs.find(({ key }) => key.text === name)?.value
  const kindNode = valueOfKey('kind')
  const isResource = kindNode?.kind === 'scalar' && kindNode.text === 'PrometheusRule'
  return isResource ? valueOfKey('spec') : undefined
}

function checkRule(value: RuleValue, groupName: string, index: number, checks: RuleChecks, reader: Reader): void {
  const name = value.alert === '' ? value.record : value.alert
  const report = (where: Where, message: string, hint?: string): void =>
    reader.problemIn(value, where, `group ${quote(groupName)}, rule ${index + 1}, ${quote(name)}: ${message}`, hint)

  const { record, alert, expr } = value
  if (record !== '' && alert !== '') report('record', "only one of 'record' and 'alert' must be set")
  if (record === '' && alert === '') report(wholeSection, "one of 'record' or 'alert' must be set")
  const exprProblem = expr === '' ? null : checks.checkExpr(expr)
  if (expr === '') report('expr', "field 'expr' must be set in rule")
  else if (exprProblem !== null)
    report('expr', `could not parse expression: ${exprProblem}`, checks.hintForExpr?.(expr))

  if (record !== '') {
    if (Object.keys(value.annotations).length > 0)
      report('annotations', "invalid field 'annotations' in recording rule")
    if (value.for !== 0) report('for', "invalid field 'for' in recording rule")
    if (value.keep_firing_for !== 0) report('keep_firing_for', "invalid field 'keep_firing_for' in recording rule")
    const isName = checks.nameValidation === 'legacy' ? isLegacyMetricName(record) : isValidName(record)
    if (!isName) report('record', `invalid recording rule name: ${record}`)
    if (/[{}]/.test(record))
      report('record', `braces present in the recording rule name; should it be in expr?: ${record}`)
    checkMetadata(value.metadata, report)
  }

  if (alert !== '' && value.metadata !== null) report('metadata', "invalid field 'metadata' in alerting rule")
  checkLabels(value.labels, checks, report)
  for (const annotation of Object.keys(value.annotations)) {
    if (!isLabelName(annotation, checks)) report(['annotations', annotation], `invalid annotation name: ${annotation}`)
  }

  // Only the labels and annotations of alerts are templates
  if (alert === '') return
  for (const kind of ['label', 'annotation'] as const) {
    for (const [key, template] of Object.entries(value[`${kind}s`])) {
      const problem = checks.checkTemplate(template, alert)
      if (problem !== null) report([`${kind}s`, key], `${kind} ${quote(key)}: ${problem}`)
    }
  }
}

function checkMetadata(given: RuleValue['metadata'], report: (where: Where, message: string) => void): void {
  if (given === null) return
  const { type, help, unit } = given
  if (type !== '' && !isMetricType(type))
    report(['metadata', 'type'], `invalid metric type ${quote(type)} in recording rule`)
  if (!help.isWellFormed()) report(['metadata', 'help'], `invalid help value: ${help}`)
  if (!unit.isWellFormed()) report(['metadata', 'unit'], `invalid unit value: ${unit}`)
}

function checkLabels(
  labels: Readonly<Record<string, string>>,
  checks: RuleChecks,
  report: (where: Where, message: string) => void,
): void {
  for (const [name, value] of Object.entries(labels)) {
    if (!isLabelName(name, checks) || name === metricNameLabel) report(['labels', name], `invalid label name: ${name}`)
    if (!value.isWellFormed()) report(['labels', name], `invalid label value: ${value}`)

    // '' if the label is not one of the tenant's
    const enforced = labelValue(checks.owner ?? [], name)
    const isTemplate = value.includes('{{')
    if (enforced !== '' && value !== enforced && !isTemplate)
      report(['labels', name], `the rules of this tenant can only write ${name}=${quote(enforced)}`)
  }
}

function isLabelName(name: string, checks: RuleChecks): boolean {
  return checks.nameValidation === 'legacy' ? isLegacyLabelName(name) : isValidName(name)
}

function toRule(value: RuleValue, reader: Reader): RuleOptions {
  const commonFields = { expr: value.expr, labels: toPairs(value.labels), position: reader.placeOf(value) }
  if (value.alert === '') {
    const { type = '', unit = '', help = '' } = value.metadata ?? {}
    const hasMetadata = type !== '' || unit !== '' || help !== ''
    const metricType = isMetricType(type) ? type : 'unknown'
    return Object.freeze({
      kind: 'record',
      name: value.record,
      ...commonFields,
      ...(hasMetadata && { metadata: Object.freeze({ type: metricType, unit, help }) }),
    })
  }
  return Object.freeze({
    kind: 'alert',
    name: value.alert,
    ...commonFields,
    forMs: value.for,
    keepFiringForMs: value.keep_firing_for,
    annotations: toPairs(value.annotations),
  })
}

/** Returns names and values alternately in one list, sorted by name. */
export function toPairs(object: Readonly<Record<string, string>>): RulePairs {
  return Object.freeze(
    Object.entries(object)
      .sort(([a], [b]) => compareText(a, b))
      .flat(),
  )
}
