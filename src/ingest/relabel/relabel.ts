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
type CompiledRule = (working: WorkingLabels) => boolean

/**
 * Throws PromhiveError BAD_REQUEST if a regular expression does not compile. Rules from the configuration have been
 * checked before.
 */
export function compileRelabel(rules: readonly RelabelRule[]): Relabeling {
  const compiledRules = rules.map((rule) => compileRule(rule))
  const working = new WorkingLabels()
  return {
    empty: compiledRules.length === 0,
    apply(labels) {
      if (compiledRules.length === 0) return labels
      working.reset(labels)
      for (let i = 0; i < compiledRules.length; i++) if (!compiledRules[i]!(working)) return null
      return working.result()
    },
    steps(labels) {
      const out: RelabelStep[] = []
      working.reset(labels)
      for (let i = 0; i < compiledRules.length; i++) {
        const keep = compiledRules[i]!(working)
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
const metadataLabels: ReadonlySet<string> = new Set([metricTypeLabel, metricUnitLabel, helpLabel])

/**
 * For --enable-feature=metadata-relabeling: rules see type, unit and help text of a metric as the labels `__type__`,
 * `__unit__` and `__help__`, and may change them there. Rules that affect many labels at once ignore these three.
 * The three labels are not part of the result.
 */
export function compileMetadataRelabel(rules: readonly RelabelRule[]): MetadataRelabeling {
  const compiledRules = rules.map((rule) => compileRule(rule, metadataLabels))
  const working = new WorkingLabels()
  return (labels, metadata) => {
    working.reset(withoutLabels(labels, metadataLabels))
    working.set(metricTypeLabel, metadata.type === 'unknown' ? '' : metadata.type)
    working.set(metricUnitLabel, metadata.unit)
    working.set(helpLabel, metadata.help)
    for (let i = 0; i < compiledRules.length; i++) {
      if (!compiledRules[i]!(working)) return null
      // An unknown type counts as a missing label
      if (working.get(metricTypeLabel) === 'unknown') working.delete(metricTypeLabel)
    }
    const type = working.get(metricTypeLabel)
    const relabelledMetadata = {
      type: isMetricType(type) ? type : 'unknown',
      unit: working.get(metricUnitLabel),
      help: working.get(helpLabel),
    } as const
    for (const name of metadataLabels) working.delete(name)
    return { labels: working.result(), metadata: relabelledMetadata }
  }
}

/** Whether `target_label` or `replacement` refers to groups of the regular expression. */
export function isTemplate(text: string): boolean {
  return text.includes('$')
}

const noLabels: ReadonlySet<string> = new Set()

/** @param ignoredLabels labels that are ignored by rules that affect many labels. */
function compileRule(rule: RelabelRule, ignoredLabels = noLabels): CompiledRule {
  const readSource = compileSource(rule)
  const { targetLabel } = rule
  switch (rule.action) {
    case 'keep': {
      const test = compileTest(rule.regex)
      return (working) => test(readSource(working))
    }
    case 'drop': {
      const test = compileTest(rule.regex)
      return (working) => !test(readSource(working))
    }
    case 'keepequal':
      return (working) => working.get(targetLabel) === readSource(working)
    case 'dropequal':
      return (working) => working.get(targetLabel) !== readSource(working)
    case 'replace':
      return compileReplace(rule, readSource)
    case 'lowercase':
      return (working) => {
        working.set(targetLabel, toLowerText(readSource(working)))
        return true
      }
    case 'uppercase':
      return (working) => {
        working.set(targetLabel, toUpperText(readSource(working)))
        return true
      }
    case 'hashmod':
      return compileHashmod(rule, readSource)
    case 'labelmap': {
      const rename = compileRename(rule)
      return (working) => {
        const pairs = working.pairs()
        for (let i = 0; i < pairs.length; i += 2) {
          const name = pairs[i]!
          if (ignoredLabels.has(name)) continue
          const newName = rename(name)
          if (newName !== null && !ignoredLabels.has(newName)) working.set(newName, pairs[i + 1]!)
        }
        return true
      }
    }
    case 'labeldrop':
    case 'labelkeep': {
      const test = compileTest(rule.regex)
      const dropsMatches = rule.action === 'labeldrop'
      return (working) => {
        const pairs = working.pairs()
        for (let i = 0; i < pairs.length; i += 2) {
          const name = pairs[i]!
          if (!ignoredLabels.has(name) && test(name) === dropsMatches) working.delete(name)
        }
        return true
      }
    }
  }
}

function compileHashmod(rule: RelabelRule, readSource: (working: WorkingLabels) => string): CompiledRule {
  const hash = memoize((text) => String(md5Modulo(text, rule.modulus)))
  return (working) => {
    working.set(rule.targetLabel, hash(readSource(working)))
    return true
  }
}

function compileReplace(rule: RelabelRule, readSource: (working: WorkingLabels) => string): CompiledRule {
  const { targetLabel, replacement } = rule
  const isValidName = rule.nameValidation === 'legacy' ? isLegacyLabelName : isUtf8Name
  const isTargetFixed = !isTemplate(targetLabel)
  // A rule with an invalid target label changes nothing.
  if (isTargetFixed && !isValidName(targetLabel)) return () => true

  if (rule.regex === defaultRelabelRule.regex && isTargetFixed) {
    // The default, (.*), matches any text, and its group 1 is the text itself. So it need not be run.
    if (!isTemplate(replacement)) {
      return (working) => {
        working.set(targetLabel, replacement)
        return true
      }
    }
    if (replacement === '$1' || replacement === '${1}') {
      return (working) => {
        working.set(targetLabel, readSource(working))
        return true
      }
    }
  }

  const regex = compileRegex(rule.regex, { anchored: true, isTrusted: true })
  if (isTargetFixed && !isTemplate(replacement)) {
    const test = compileTest(rule.regex)
    return (working) => {
      if (test(readSource(working))) working.set(targetLabel, replacement)
      return true
    }
  }

  const rewrite = memoize((text) => {
    const match = regex.match(text)
    if (match === null) return null
    const target = isTargetFixed ? targetLabel : regex.expand(targetLabel, match)
    if (!isTargetFixed && !isValidName(target)) return null
    return { target, value: regex.expand(replacement, match) }
  })
  return (working) => {
    const rewritten = rewrite(readSource(working))
    if (rewritten !== null) working.set(rewritten.target, rewritten.value)
    return true
  }
}

/** Returns a function that joins the values of the source labels. */
function compileSource(rule: RelabelRule): (working: WorkingLabels) => string {
  const { sourceLabels, separator } = rule
  if (sourceLabels.length === 0) return () => ''
  if (sourceLabels.length === 1) {
    const sourceLabel = sourceLabels[0]!
    return (working) => working.get(sourceLabel)
  }
  return (working) => {
    let text = working.get(sourceLabels[0]!)
    for (let i = 1; i < sourceLabels.length; i++) text += separator + working.get(sourceLabels[i]!)
    return text
  }
}

/** Matches patterns such as `a` and `a|b`: plain words joined by |. */
const plainAlternatives = /^[\w:/ -]+(\|[\w:/ -]+)*$/
/** Matches patterns such as `a.*` and `a.+`: a plain word followed by any text. */
const plainPrefix = /^([\w:/ -]*)\.([*+])$/

/** Returns a function that tests whether a whole text matches. Simple patterns are tested by comparing strings. */
function compileTest(pattern: string): (text: string) => boolean {
  if (plainAlternatives.test(pattern)) {
    const words = pattern.split('|')
    if (words.length === 1) return (text) => text === pattern
    const set = new Set(words)
    return (text) => set.has(text)
  }

  const [, prefix, quantifier] = plainPrefix.exec(pattern) ?? []
  if (prefix !== undefined) {
    const lengthMin = quantifier === '+' ? prefix.length + 1 : 0
    return (text) => text.length >= lengthMin && text.startsWith(prefix)
  }

  const regex: Regex = compileRegex(pattern, { anchored: true, isTrusted: true })
  return memoize((text) => regex.test(text))
}

function compileRename(rule: RelabelRule): (name: string) => string | null {
  const regex = compileRegex(rule.regex, { anchored: true, isTrusted: true })
  return memoize((name) => (regex.test(name) ? regex.replaceAll(name, rule.replacement) : null))
}

/** A result has at most a few strings, made of parts of the text. */
const resultBytes = 64

/** Remembers results, because texts repeat: the series of a target share most of their labels. */
function memoize<T>(compute: (text: string) => T): (text: string) => T {
  const cache = new Map<string, T>()
  return (text) => {
    const cached = cache.get(text)
    if (cached !== undefined) return cached
    // Stores the result in `cache`, within a memory limit that the thread's caches share, and returns it.
    return threadCaches.results.keep(cache, text, compute(text), resultBytes + text.length)
  }
}
