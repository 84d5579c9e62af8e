// relabel_configs, wherever the configuration contains them. Source: prometheus model/relabel. Names such as
// 'relabel.plain' are its Go types, which appear in error messages. `zero` is a schema's value for a missing key.
import { isLegacyLabelName, quote } from '../core/model/labels.ts'
import { isMetricType, metricTypeLabel } from '../core/model/metadata.ts'
import { regexProblem } from '../core/model/regex.ts'
import { isTemplate } from '../ingest/relabel/relabel.ts'
import { defaultRelabelRule, relabelActions } from '../ingest/relabel/rule.ts'
import type { NameValidation, RelabelAction, RelabelRule } from '../ingest/relabel/rule.ts'
import { isNull } from '../core/yaml/scalar.ts'
import { FlowList } from '../core/schema/dump.ts'
import { alwaysPrinted, field, isValidName, list, nullableList, struct, text, uint64 } from '../core/schema/schema.ts'
import type { Reader, Report, Schema, ValueOf } from '../core/schema/schema.ts'
import { wholeSection } from './places.ts'

const regexText = text({ check: (source) => regexProblem(source, { anchored: true, isTrusted: true }) })
/** The value is null if the key is missing: some actions forbid the key even with its default value. */
const regex: Schema<string | null> = {
  read: (node, reader, path) => (isNull(node) ? '' : regexText.read(node, reader, path)),
  zero: () => null,
  isZero: (value) => value === null,
  print: (value) => value ?? '',
}

const actionText = text({
  check: (name) => (isAction(name.toLowerCase()) ? null : `unknown relabel action ${quote(name)}`),
})
const action: Schema<RelabelAction | ''> = {
  ...actionText,
  read: (node, reader, path) => actionText.read(node, reader, path)?.toLowerCase() as RelabelAction | '' | undefined,
  zero: () => '',
}
function isAction(name: string): name is RelabelAction {
  return (relabelActions as readonly string[]).includes(name)
}

const sourceLabels = nullableList(
  text({ check: (name) => (isValidName(name) ? null : `${quote(name)} is not a valid label name`) }),
  'model.LabelNames',
)

const relabelConfig = struct('relabel.plain', {
  source_labels: field({ ...sourceLabels, print: (value) => new FlowList(value ?? []) }),
  separator: alwaysPrinted(text(), defaultRelabelRule.separator),
  regex: field(regex),
  modulus: field(uint64()),
  target_label: field(text()),
  replacement: alwaysPrinted(text(), defaultRelabelRule.replacement),
  action: field(action, defaultRelabelRule.action),
})
export type RelabelValue = ValueOf<typeof relabelConfig>

/** `nullItem` is the message about an item that is null, which depends on the section. */
export function relabelConfigs(nullItem: string): Schema<readonly RelabelValue[]> {
  return list(relabelConfig, '[]*relabel.Config', nullItem)
}

/**
 * A legacy label name that may contain references such as `$1` or `${name}`. It accepts the same texts as
 * relabelTargetLegacy of prometheus model/relabel, whose nested repetitions would take exponential time in V8.
 */
const legacyTemplate = /^(?!\d)(?:\$?\w|\$\{\w+\})+$/
const legacyTemplateLengthMax = 256

const actionsWithoutTarget: readonly RelabelAction[] = ['keep', 'drop', 'labelmap', 'labeldrop', 'labelkeep']

/**
 * Converts rules to those of src/ingest/relabel. Combinations of keys are checked here and not during reading, because
 * the checks depend on the validation scheme of the surrounding job.
 */
export function toRelabelRules(
  values: readonly RelabelValue[],
  scheme: NameValidation,
  reader: Reader,
): readonly RelabelRule[] {
  return Object.freeze(values.map((value) => toRelabelRule(value, scheme, reader)))
}

function toRelabelRule(value: RelabelValue, scheme: NameValidation, reader: Reader): RelabelRule {
  // A rule that could not be read completely has a problem already
  if (!reader.isBroken(value)) checkRule(value, scheme, (key, message) => reader.problemIn(value, key, message))
  return Object.freeze({
    sourceLabels: value.source_labels ?? [],
    separator: value.separator,
    regex: value.regex ?? defaultRelabelRule.regex,
    modulus: value.modulus,
    targetLabel: value.target_label,
    replacement: value.replacement,
    action: value.action === '' ? 'replace' : value.action,
    nameValidation: scheme,
  })
}

function checkRule(value: RelabelValue, scheme: NameValidation, report: Report): void {
  const { action, target_label: target, replacement, separator } = value
  const isName = scheme === 'legacy' ? isLegacyLabelName : isValidName
  const isNameTemplate = (text: string): boolean =>
    scheme === 'legacy' ? text.length <= legacyTemplateLengthMax && legacyTemplate.test(text) : isValidName(text)
  const invalidTarget = `${quote(target)} is invalid 'target_label' for ${action} action`
  // Whether `modulus`, `separator` and `replacement` all have their defaults
  const hasOtherDefaults =
    value.modulus === 0 && separator === defaultRelabelRule.separator && replacement === defaultRelabelRule.replacement

  if (action === '') return report('action', 'relabel action cannot be empty')
  if (action === 'hashmod' && value.modulus === 0) {
    return report('modulus', 'relabel configuration for hashmod requires non-zero modulus')
  }
  if (!actionsWithoutTarget.includes(action) && target === '') {
    return report('target_label', `relabel configuration for ${action} action requires 'target_label' value`)
  }

  switch (action) {
    case 'replace': {
      const isValidTarget = isTemplate(target) ? isNameTemplate(target) : isName(target)
      if (!isValidTarget) return report('target_label', invalidTarget)
      const isFixedReplacement = replacement !== '' && !isTemplate(replacement)
      if (target === metricTypeLabel && isFixedReplacement && !isMetricType(replacement)) {
        report(
          'replacement',
          `${quote(replacement)} is invalid 'replacement' for ${action} action on ${metricTypeLabel}`,
        )
      }
      return
    }
    case 'hashmod':
      if (!isName(target)) report('target_label', invalidTarget)
      return
    case 'lowercase':
    case 'uppercase':
    case 'keepequal':
    case 'dropequal':
      if (!isName(target)) return report('target_label', invalidTarget)
      if (replacement !== defaultRelabelRule.replacement)
        return report('replacement', `'replacement' can not be set for ${action} action`)
      if (action.endsWith('equal') && (value.regex !== null || !hasOtherDefaults)) {
        report(wholeSection, `${action} action requires only 'source_labels' and \`target_label\`, and no other fields`)
      }
      return
    case 'labelmap':
      if (!isNameTemplate(replacement))
        report('replacement', `${quote(replacement)} is invalid 'replacement' for labelmap action`)
      return
    case 'labeldrop':
    case 'labelkeep':
      if (value.source_labels !== null || target !== '' || !hasOtherDefaults) {
        report(wholeSection, `${action} action requires only 'regex', and no other fields`)
      }
  }
}
