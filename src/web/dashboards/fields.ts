// Converts the `fieldConfig` of a Grafana panel, which says how the values of a field (a series or a table column) are
// shown. Its `defaults` apply to all fields, and each of its `overrides` to those that a matcher selects. Both become
// `FieldData`.
import type { FieldData, LinkData, MappingData, OverrideData } from '../../../protocols/http/dashboards/dashboards.ts'
import { defined, listOf, numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'

/** A setting that the file lacks stays undefined, so that an override changes only what it names. */
export function fieldOf(from: Json): FieldData {
  const custom = recordOf(from['custom'])
  const text = (value: unknown): string | undefined => textOf(value) || undefined
  const number = (value: unknown): number | undefined => numberOf(value) ?? undefined
  const hides = recordOf(custom['hideFrom'])
  const scale = recordOf(custom['scaleDistribution'])
  const stacking = recordOf(custom['stacking'])
  const color = recordOf(from['color'])
  const cell = recordOf(custom['cellOptions'])
  const footer = textsOf(recordOf(custom['footer'])['reducers'])
  const thresholds = recordOf(from['thresholds'])
  const lineFill = recordOf(custom['lineStyle'])['fill']
  // 0 stands for a linear scale
  const logBase = scale['type'] === 'log' ? (numberOf(scale['log']) ?? 10) : 0

  return defined<FieldData>({
    unit: text(from['unit']),
    decimals: number(from['decimals']),
    min: number(from['min']),
    max: number(from['max']),
    displayName: text(from['displayName']),
    noValue: text(from['noValue']),
    thresholds: Object.keys(thresholds).length > 0 ? thresholdsOf(thresholds) : undefined,
    mappings: listOf(from['mappings']).length > 0 ? recordsOf(from['mappings']).flatMap(mappingsOf) : undefined,
    colorMode: text(color['mode']),
    color: text(color['fixedColor']),
    links: listOf(from['links']).length > 0 ? recordsOf(from['links']).map(linkOf) : undefined,

    drawStyle: text(custom['drawStyle']),
    lineWidth: number(custom['lineWidth']),
    fillOpacity: number(custom['fillOpacity']),
    isDashed: 'lineStyle' in custom ? lineFill === 'dash' || lineFill === 'dot' : undefined,
    isStepped: 'lineInterpolation' in custom ? textOf(custom['lineInterpolation']).startsWith('step') : undefined,
    points: text(custom['showPoints']),
    // `spanNulls` may also be a number, the longest gap to span. That counts as true here
    spansGaps: 'spanNulls' in custom ? custom['spanNulls'] !== false : undefined,
    stacking: 'stacking' in custom ? textOf(stacking['mode'], 'none') : undefined,
    stackGroup: text(stacking['group']),
    isNegative: custom['transform'] === 'negative-Y' ? true : undefined,

    axis: text(custom['axisPlacement']),
    axisLabel: text(custom['axisLabel']),
    logBase: 'scaleDistribution' in custom ? logBase : undefined,
    axisMin: number(custom['axisSoftMin']),
    axisMax: number(custom['axisSoftMax']),
    thresholdsStyle: text(recordOf(custom['thresholdsStyle'])['mode']),

    isHidden: hides['viz'] === true || (typeof custom['hidden'] === 'boolean' ? custom['hidden'] : undefined),
    isOutOfLegend: hides['legend'] === true ? true : undefined,
    width: number(custom['width']),
    align: text(custom['align']),
    cell: text(cell['type']) ?? text(custom['displayMode']),
    footer: footer.length > 0 ? footer : undefined,
    isNullZero: from['nullValueMode'] === 'null as zero' || undefined,
    isConstant: custom['transform'] === 'constant' || undefined,
    hasOwnRange: from['fieldMinMax'] === true || undefined,
    isFilterable: typeof custom['filterable'] === 'boolean' ? custom['filterable'] : undefined,
  })
}

function thresholdsOf(from: Json): FieldData['thresholds'] {
  const steps = recordsOf(from['steps']).map(({ color, value }) => ({ color: textOf(color), value: numberOf(value) }))
  return { isPercentage: from['mode'] === 'percentage', steps }
}

/**
 * Converts a value mapping, which shows a text or colour in place of matching values. One of the type `value` lists
 * several values, and gives a mapping for each.
 */
export function mappingsOf(from: Json): readonly MappingData[] {
  const options = recordOf(from['options'])
  const result = recordOf(options['result'])
  const mapping = {
    kind: 'value',
    match: '',
    from: null,
    to: null,
    text: textOf(result['text']),
    color: textOf(result['color']),
  } as const

  if (from['type'] === 'value')
    return Object.entries(options).map(([match, one]) => ({
      ...mapping,
      match,
      text: textOf(recordOf(one)['text']),
      color: textOf(recordOf(one)['color']),
    }))
  if (from['type'] === 'range')
    return [{ ...mapping, kind: 'range', from: numberOf(options['from']), to: numberOf(options['to']) }]
  if (from['type'] === 'regex') return [{ ...mapping, kind: 'regex', match: textOf(options['pattern']) }]
  if (from['type'] === 'special') return [{ ...mapping, kind: 'special', match: textOf(options['match']) }]
  // An unknown type of the current format
  if (typeof from['type'] === 'string' && numberOf(from['type']) === null) return []

  // The format before Grafana 8, in which type 1 is a value and type 2 a range
  const text = textOf(from['text'])
  if (from['from'] === 'null') return [{ ...mapping, kind: 'special', match: 'null', text }]
  if (numberOf(from['type']) === 2)
    return [{ ...mapping, kind: 'range', from: numberOf(from['from']), to: numberOf(from['to']), text }]
  const match = textOf(from['value'])
  return [{ ...mapping, ...(match === 'null' && { kind: 'special' }), match, text }]
}

export function linkOf(from: Json): LinkData {
  return {
    title: textOf(from['title']),
    url: textOf(from['url']),
    tags: textsOf(from['tags']),
    keepsTime: from['keepTime'] === true,
    keepsVariables: from['includeVars'] === true,
  }
}

const matchers = ['byName', 'byNames', 'byRegexp', 'byType', 'byFrameRefID', 'byValue'] as const

/** The names of the matchers in these overrides that are not supported. */
export const unknownMatchers = (overrides: readonly Json[]): readonly string[] =>
  overrides
    .map((one) => textOf(recordOf(one['matcher'])['id']))
    .filter((id) => id !== '' && !matchers.some((known) => known === id))

/**
 * Whether an override is a click on the legend that Grafana has saved, which hides all other series. Such overrides are
 * ignored, because viewers could not bring these series back.
 */
export const isSavedSelection = ({ __systemRef: origin }: Json): boolean => origin === 'hideSeriesFrom'

/**
 * The properties of an override, whose ids are paths such as `custom.hideFrom.viz`, in the shape of a panel's defaults.
 */
export function propertiesOf(override: Json): Json {
  // Returns a copy of `outer` with the value at this path
  const withValue = (outer: unknown, [key, ...rest]: readonly string[], value: unknown): unknown =>
    key === undefined ? value : { ...recordOf(outer), [key]: withValue(recordOf(outer)[key], rest, value) }
  return recordsOf(override['properties']).reduce(
    (all, { id, value }) => recordOf(withValue(all, textOf(id).split('.', 3), value)),
    {},
  )
}

/** An override that names one of these settings without a value removes the panel's default for it. */
const clearable = ['unit', 'decimals', 'min', 'max', 'displayName', 'noValue', 'mappings', 'links'] as const

/** Null for an override that selects fields in an unsupported way. */
export function overrideOf(from: Json): OverrideData | null {
  const matcher = recordOf(from['matcher'])
  const id = matchers.find((one) => one === matcher['id'])
  // The options are an object for `byNames` and `byValue`, and a string for the other matchers
  const options = matcher['options']
  const optionsObject = recordOf(options)
  if (id === undefined || isSavedSelection(from)) return null

  const properties = propertiesOf(from)
  const field = fieldOf(properties)
  const cleared = clearable.filter((name) => name in properties && !(name in field))
  const match = id === 'byNames' ? textsOf(optionsObject['names']) : [textOf(options)]

  return {
    matcher: id === 'byNames' && optionsObject['mode'] === 'exclude' ? 'byOtherNames' : id,
    match: id === 'byValue' ? [] : match,
    value:
      id === 'byValue'
        ? {
            reducer: textOf(optionsObject['reducer']),
            op: textOf(optionsObject['op'], 'eq'),
            value: numberOf(optionsObject['value']) ?? 0,
          }
        : null,
    field,
    ...(cleared.length > 0 && { cleared }),
  }
}
