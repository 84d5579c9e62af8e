// Relabelling: a list of rules rewrites a label set or drops it. Source of the semantics: prometheus model/relabel.
//
//   labels ──rule──▶ labels ──rule──▶ … ──▶ labels | null (dropped)
//
// Relabelling runs once for each new series that is scraped. So rules are compiled once, expressions without special
// characters are compared instead of matched, and results for texts are remembered.
import { threadCaches } from '../../core/base/memory/thread-caches.ts'
import { md5Modulo } from '../../core/base/md5.ts'
import { isLegacyLabelName, isUtf8Name, withoutLabels } from '../../core/model/labels.ts'
import type { Labels } from '../../core/model/labels.ts'
import { isMetricType, metricTypeLabel, metricUnitLabel, type Metadata } from '../../core/model/metadata.ts'
import { compileRegex } from '../../core/model/regex.ts'
import type { Regex } from '../../core/model/regex.ts'
import { defaultRelabelRule } from './rule.ts'
import type { RelabelRule } from './rule.ts'
import { toLowerText, toUpperText } from './text-case.ts'
import { WorkingLabels } from './working-labels.ts'

export interface Relabeling {
  /** The rewritten labels, or null if a rule drops them. Returns the same array if nothing changes. */
  apply(labels: Labels): Labels | null
  /** The result of each rule, in order. Ends with the rule that drops the labels, if one does. */
  steps(labels: Labels): RelabelStep[]
  /** True if there are no rules. */
  readonly empty: boolean
}
export type RelabelStep = Readonly<{ rule: RelabelRule; labels: Labels; keep: boolean }>

/** Changes the working labels. Returns false to drop them. */
type Step = (working: WorkingLabels) => boolean

/**
 * Throws PromhiveError BAD_REQUEST if a regular expression does not compile. Rules from the configuration have been
 * checked before.
 */
export function compileRelabel(rules: readonly RelabelRule[]): Relabeling {
  const steps = rules.map((rule) => compileRule(rule))
  const working = new WorkingLabels()
  return {
    empty: steps.length === 0,
    apply(labels) {
      if (steps.length === 0) return labels
      working.reset(labels)
      for (let i = 0; i < steps.length; i++) if (!steps[i]!(working)) return null
      return working.result()
    },
    steps(labels) {
      const out: RelabelStep[] = []
      working.reset(labels)
      for (let i = 0; i < steps.length; i++) {
        const keep = steps[i]!(working)
        out.push({ rule: rules[i]!, labels: keep ? working.result() : [], keep })
        if (!keep) break
      }
      return out
    },
  }
}

export type MetadataRelabeling = (
  labels: Labels,
  metadata: Metadata,
) => Readonly<{ labels: Labels; metadata: Metadata }> | null

const helpLabel = '__help__'
const describing: ReadonlySet<string> = new Set([metricTypeLabel, metricUnitLabel, helpLabel])

/**
 * For --enable-feature=metadata-relabeling: rules see type, unit and help text of a metric as the labels `__type__`,
 * `__unit__` and `__help__`, and may change them there. Rules that affect many labels at once ignore these three.
 * The three labels are not part of the result.
 */
export function compileMetadataRelabel(rules: readonly RelabelRule[]): MetadataRelabeling {
  const steps = rules.map((rule) => compileRule(rule, describing))
  const working = new WorkingLabels()
  return (labels, metadata) => {
    working.reset(withoutLabels(labels, describing))
    working.set(metricTypeLabel, metadata.type === 'unknown' ? '' : metadata.type)
    working.set(metricUnitLabel, metadata.unit)
    working.set(helpLabel, metadata.help)
    for (let i = 0; i < steps.length; i++) {
      if (!steps[i]!(working)) return null
      // An unknown type counts as a missing label
      if (working.get(metricTypeLabel) === 'unknown') working.delete(metricTypeLabel)
    }
    const type = working.get(metricTypeLabel)
    const changed = {
      type: isMetricType(type) ? type : 'unknown',
      unit: working.get(metricUnitLabel),
      help: working.get(helpLabel),
    } as const
    for (const name of describing) working.delete(name)
    return { labels: working.result(), metadata: changed }
  }
}

/** Whether `target_label` or `replacement` refers to groups of the regular expression. */
export function isTemplate(text: string): boolean {
  return text.includes('$')
}

const none: ReadonlySet<string> = new Set()

/** @param apart labels that are ignored by rules that affect many labels. */
function compileRule(rule: RelabelRule, apart = none): Step {
  const source = sourceOf(rule)
  const { targetLabel } = rule
  switch (rule.action) {
    case 'keep': {
      const test = compileTest(rule.regex)
      return (working) => test(source(working))
    }
    case 'drop': {
      const test = compileTest(rule.regex)
      return (working) => !test(source(working))
    }
    case 'keepequal':
      return (working) => working.get(targetLabel) === source(working)
    case 'dropequal':
      return (working) => working.get(targetLabel) !== source(working)
    case 'replace':
      return compileReplace(rule, source)
    case 'lowercase':
      return (working) => {
        working.set(targetLabel, toLowerText(source(working)))
        return true
      }
    case 'uppercase':
      return (working) => {
        working.set(targetLabel, toUpperText(source(working)))
        return true
      }
    case 'hashmod':
      return hashmod(rule, source)
    case 'labelmap': {
      const rename = compileRename(rule)
      return (working) => {
        const pairs = working.pairs()
        for (let i = 0; i < pairs.length; i += 2) {
          const name = apart.has(pairs[i]!) ? null : rename(pairs[i]!)
          if (name !== null && !apart.has(name)) working.set(name, pairs[i + 1]!)
        }
        return true
      }
    }
    case 'labeldrop':
    case 'labelkeep': {
      const test = compileTest(rule.regex)
      const dropWhere = rule.action === 'labeldrop'
      return (working) => {
        const pairs = working.pairs()
        for (let i = 0; i < pairs.length; i += 2)
          if (!apart.has(pairs[i]!) && test(pairs[i]!) === dropWhere) working.delete(pairs[i]!)
        return true
      }
    }
  }
}

function hashmod(rule: RelabelRule, source: (working: WorkingLabels) => string): Step {
  const hash = remember((text) => String(md5Modulo(text, rule.modulus)))
  return (working) => {
    working.set(rule.targetLabel, hash(source(working)))
    return true
  }
}

function compileReplace(rule: RelabelRule, source: (working: WorkingLabels) => string): Step {
  const { targetLabel, replacement } = rule
  const isValidName = rule.nameValidation === 'legacy' ? isLegacyLabelName : isUtf8Name
  const fixedTarget = !isTemplate(targetLabel)
  if (fixedTarget && !isValidName(targetLabel)) return () => true
  if (rule.regex === defaultRelabelRule.regex && fixedTarget) {
    // (.*) matches any text: the whole match and group 1 are the text itself
    if (!isTemplate(replacement)) {
      return (working) => {
        working.set(targetLabel, replacement)
        return true
      }
    }
    if (replacement === '$1' || replacement === '${1}') {
      return (working) => {
        working.set(targetLabel, source(working))
        return true
      }
    }
  }
  const regex = compileRegex(rule.regex, { anchored: true, isTrusted: true })
  if (fixedTarget && !isTemplate(replacement)) {
    const test = compileTest(rule.regex)
    return (working) => {
      if (test(source(working))) working.set(targetLabel, replacement)
      return true
    }
  }
  const rewrite = remember((text) => {
    const match = regex.match(text)
    if (match === null) return null
    const target = fixedTarget ? targetLabel : regex.expand(targetLabel, match)
    return fixedTarget || isValidName(target) ? { target, value: regex.expand(replacement, match) } : null
  })
  return (working) => {
    const rewritten = rewrite(source(working))
    if (rewritten !== null) working.set(rewritten.target, rewritten.value)
    return true
  }
}

/** Returns a function that joins the values of the source labels. */
function sourceOf(rule: RelabelRule): (working: WorkingLabels) => string {
  const { sourceLabels, separator } = rule
  if (sourceLabels.length === 0) return () => ''
  if (sourceLabels.length === 1) {
    const only = sourceLabels[0]!
    return (working) => working.get(only)
  }
  return (working) => {
    let text = working.get(sourceLabels[0]!)
    for (let i = 1; i < sourceLabels.length; i++) text += separator + working.get(sourceLabels[i]!)
    return text
  }
}

/**
 * Returns a function that tests whether a whole text matches.
 * Plain words joined by | are looked up, and a plain word followed by .* or .+ is compared.
 */
function compileTest(source: string): (text: string) => boolean {
  if (/^[\w:/ -]+(\|[\w:/ -]+)*$/.test(source)) {
    const words = source.split('|')
    if (words.length === 1) return (text) => text === source
    const set = new Set(words)
    return (text) => set.has(text)
  }
  const prefixed = /^([\w:/ -]*)\.([*+])$/.exec(source)
  if (prefixed !== null) {
    const prefix = prefixed[1]!
    const least = prefixed[2] === '+' ? prefix.length + 1 : 0
    return (text) => text.length >= least && text.startsWith(prefix)
  }
  const regex: Regex = compileRegex(source, { anchored: true, isTrusted: true })
  return remember((text) => regex.test(text))
}

function compileRename(rule: RelabelRule): (name: string) => string | null {
  const regex = compileRegex(rule.regex, { anchored: true, isTrusted: true })
  return remember((name) => (regex.test(name) ? regex.replaceAll(name, rule.replacement) : null))
}

/** A result has at most a few strings, made of parts of the text. */
const resultBytes = 64

/** Remembers results, because texts repeat: the series of a target share most of their labels. */
function remember<T>(compute: (text: string) => T): (text: string) => T {
  const known = new Map<string, T>()
  return (text) => {
    const before = known.get(text)
    if (before !== undefined) return before
    // Stores the result in `known`, within a memory limit that the thread's caches share, and returns it.
    return threadCaches.results.keep(known, text, compute(text), resultBytes + text.length)
  }
}
