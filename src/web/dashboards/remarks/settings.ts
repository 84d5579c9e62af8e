// Finds the settings of a panel that would change its values, rows or times, but that Promhive does not apply. The
// panel lists the returned phrases after "not shown:". Settings that only change its look are not reported.
//
// A rule says which values of a setting are supported (options.ts): `off` accepts only false, `reducer` the known
// functions that reduce a series to one value, and `*` stands for all other members of an object.
import { dateMath, isDateFormat } from '../../../../protocols/http/dashboards/syntax.ts'
import type { PanelKind } from '../../../../protocols/http/dashboards/dashboards.ts'
import { isSavedSelection, propertiesOf } from '../fields.ts'
import { listOf, recordOf, recordsOf, textOf, type Json } from '../json.ts'
import { anything, off, oneOf, reducer, unsupported, type Rule, type Rules } from './options.ts'
import { leftOverOptions, panelOptions } from './panel-options.ts'

/** Checks these members of an object, and accepts all others. */
const checkOnly = (rules: Rules): Rules => ({ '*': anything, ...rules })

const startOfVariable = /\$|\[\[/
/** Such as `1h30m`. The last unit may be left out. */
const duration = /^(\d+(\.\d+)?(ms|[smhdwMy]|$))+$/

/** Accepts a duration, date math (`now-1d/d`), or text with a variable, which only the browser can check. */
const relativeTime: Rule = (value) => {
  const text = textOf(value).replace(/\s/g, '')
  if (startOfVariable.test(text) || duration.test(text)) return true
  const afterNow = text.startsWith('now') ? text.slice('now'.length) : `-${text}`
  return dateMath.test(afterNow)
}

const panelRules = checkOnly({
  timeFrom: relativeTime,
  timeShift: relativeTime,
  timeTo: oneOf('now'),
  timeCompare: off,
  compareWith: off,
})

const fieldRules = checkOnly({
  // The unit `time:‹format›` shows values as dates, and needs a supported format
  unit: (unit) => !textOf(unit).startsWith('time:') || isDateFormat(textOf(unit).slice('time:'.length)),
  // The numbers are the types of mappings before Grafana 8
  mappings: checkOnly({ type: oneOf('value', 'range', 'regex', 'special', 1, 2, '1', '2') }),
  thresholds: checkOnly({ mode: oneOf('absolute', 'percentage') }),
  custom: checkOnly({
    transform: oneOf('negative-Y', 'constant'),
    stacking: checkOnly({ mode: oneOf('none', 'off', 'normal', 'percent') }),
    scaleDistribution: checkOnly({ type: oneOf('linear', 'log') }),
    footer: checkOnly({ reducers: reducer }),
  }),
})

/** The rules for an axis of a heat map that makes its own buckets: automatic sizes on a linear scale. */
const bucketRules = checkOnly({ value: off, scale: checkOnly({ type: oneOf('linear') }) })

/** An override may select series by a value, which it computes with a reducer. */
const overrideRules = checkOnly({ matcher: checkOnly({ options: checkOnly({ reducer }) }) })

/** The kinds of panels in which Grafana applies a saved click on the legend. */
const kindsWithSelection: readonly PanelKind[] = ['graph', 'columns', 'pie', 'histogram']

/** Checks a panel's `options`. This applies to all panels, also those without queries. */
export function unappliedOptions(kind: PanelKind, options: Json): readonly string[] {
  const rules = panelOptions[kind]
  return rules === undefined
    ? []
    : unsupported(options, { ...leftOverOptions, ...rules }).map(({ text }) => `the option ${text}`)
}

/** Checks the time range, field settings and overrides of a panel with queries. */
export function unappliedSettings(kind: PanelKind, panel: Json): readonly string[] {
  const options = recordOf(panel['options'])
  const config = recordOf(panel['fieldConfig'])
  const overrides = recordsOf(config['overrides'])

  const makesBuckets = kind === 'heat' && options['calculate'] === true
  const findings = [
    ...unsupported(panel, panelRules),
    ...(makesBuckets ? unsupported(options['calculation'], { '*': bucketRules }, 'calculation') : []),
    ...unsupported([config['defaults'], ...overrides.map(propertiesOf)], fieldRules),
    ...unsupported(overrides, overrideRules),
  ]
  const remarks = findings.map(({ text }) => `the option ${text}`)

  const queriesBuckets = recordsOf(panel['targets']).some(({ format }) => format === 'heatmap')
  if (kind === 'table' && listOf(options['sortBy']).length > 1) remarks.push('the order by a second column')
  if (kind === 'histogram' && queriesBuckets) remarks.push('the buckets of the query')
  if (kindsWithSelection.includes(kind) && overrides.some(isSavedSelection))
    remarks.push('the saved selection of series')
  return remarks
}
