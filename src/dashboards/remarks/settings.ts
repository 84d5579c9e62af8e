// The settings of a panel that would change its values, rows or times, but are not applied. Those that only change its
// look are not named.
import { dateMath, isDateFormat } from '../../../protocols/http/dashboard-syntax.ts'
import type { PanelKind } from '../../../protocols/http/dashboards.ts'
import { isSavedSelection, propertiesOf } from '../fields.ts'
import { listOf, recordOf, recordsOf, textOf, type Json } from '../json.ts'
import { anything, off, oneOf, reducer, unsupported, type Rule, type Rules } from './options.ts'
import { leftOverOptions, panelOptions } from './panel-options.ts'

const among = (rules: Rules): Rules => ({ '*': anything, ...rules })

/** A variable is only known in the browser. */
const distance: Rule = (value) => {
  const text = textOf(value).replace(/\s/g, '')
  return (
    /\$|\[\[|^(\d+(\.\d+)?(ms|[smhdwMy]|$))+$/.test(text) ||
    dateMath.test(text.startsWith('now') ? text.slice(3) : `-${text}`)
  )
}

const ofPanels = among({
  timeFrom: distance,
  timeShift: distance,
  timeTo: oneOf('now'),
  timeCompare: off,
  compareWith: off,
})

const ofFields = among({
  unit: (unit) => !textOf(unit).startsWith('time:') || isDateFormat(textOf(unit).slice(5)),
  mappings: among({ type: oneOf('value', 'range', 'regex', 'special', 1, 2, '1', '2') }),
  thresholds: among({ mode: oneOf('absolute', 'percentage') }),
  custom: among({
    transform: oneOf('negative-Y', 'constant'),
    stacking: among({ mode: oneOf('none', 'off', 'normal', 'percent') }),
    scaleDistribution: among({ type: oneOf('linear', 'log') }),
    footer: among({ reducers: reducer }),
  }),
})

const buckets = among({ value: off, scale: among({ type: oneOf('linear') }) })

/** For all panels, also those without queries. */
export function unappliedOptions(kind: PanelKind, options: Json): readonly string[] {
  const rules = panelOptions[kind]
  return rules === undefined
    ? []
    : unsupported(options, { ...leftOverOptions, ...rules }).map(({ text }) => `the option ${text}`)
}

export function unappliedSettings(kind: PanelKind, panel: Json): readonly string[] {
  const options = recordOf(panel['options'])
  const config = recordOf(panel['fieldConfig'])
  const overrides = recordsOf(config['overrides'])
  const findings = [
    ...unsupported(panel, ofPanels),
    ...unsupported(
      kind === 'heat' && options['calculate'] === true ? options['calculation'] : null,
      { '*': buckets },
      'calculation',
    ),
    ...unsupported([config['defaults'], ...overrides.map(propertiesOf)], ofFields),
    ...unsupported(overrides, among({ matcher: among({ options: among({ reducer }) }) })),
  ]
  const hasBuckets = recordsOf(panel['targets']).some(({ format }) => format === 'heatmap')
  return [
    ...findings.map(({ text }) => `the option ${text}`),
    ...(kind === 'table' && listOf(options['sortBy']).length > 1 ? ['the order by a second column'] : []),
    ...(kind === 'histogram' && hasBuckets ? ['the buckets of the query'] : []),
    ...(['graph', 'columns', 'pie', 'histogram'].includes(kind) && overrides.some(isSavedSelection)
      ? ['the saved selection of series']
      : []),
  ]
}
