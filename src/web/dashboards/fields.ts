// Converts the `fieldConfig` of a Grafana panel, which says how the values of a field (a series or a table column) are
// shown. Its `defaults` apply to all fields, and each of its `overrides` to those that a matcher selects. Both become
// `FieldData`.
import type { FieldData, LinkData, MappingData, OverrideData } from '../../../protocols/http/dashboards/dashboards.ts'
import { defined, listOf, numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'

const optionalText = (value: unknown): string | undefined => textOf(value) || undefined
const optionalNumber = (value: unknown): number | undefined => numberOf(value) ?? undefined
const optionalBoolean = (value: unknown): boolean | undefined => (typeof value === 'boolean' ? value : undefined)

/** The `logBase` that stands for a linear scale. */
const linearScale = 0

/** A setting that the file lacks stays undefined, so that an override changes only what it names. */
export function fieldOf(config: Json): FieldData {
  const custom = recordOf(config['custom'])
  const hideFrom = recordOf(custom['hideFrom'])
  const scale = recordOf(custom['scaleDistribution'])
  const stacking = recordOf(custom['stacking'])
  const color = recordOf(config['color'])
  const cell = recordOf(custom['cellOptions'])
  const footer = textsOf(recordOf(custom['footer'])['reducers'])
  const thresholds = recordOf(config['thresholds'])
  const lineFill = recordOf(custom['lineStyle'])['fill']
  const logBase = scale['type'] === 'log' ? (numberOf(scale['log']) ?? 10) : linearScale

  return defined<FieldData>({
    unit: optionalText(config['unit']),
    decimals: optionalNumber(config['decimals']),
    min: optionalNumber(config['min']),
    max: optionalNumber(config['max']),
    displayName: optionalText(config['displayName']),
    noValue: optionalText(config['noValue']),
    thresholds: Object.keys(thresholds).length > 0 ? thresholdsOf(thresholds) : undefined,
    mappings: listOf(config['mappings']).length > 0 ? recordsOf(config['mappings']).flatMap(mappingsOf) : undefined,
    colorMode: optionalText(color['mode']),
    color: optionalText(color['fixedColor']),
    links: listOf(config['links']).length > 0 ? recordsOf(config['links']).map(linkOf) : undefined,

    drawStyle: optionalText(custom['drawStyle']),
    lineWidth: optionalNumber(custom['lineWidth']),
    fillOpacity: optionalNumber(custom['fillOpacity']),
    isDashed: 'lineStyle' in custom ? lineFill === 'dash' || lineFill === 'dot' : undefined,
    isStepped: 'lineInterpolation' in custom ? textOf(custom['lineInterpolation']).startsWith('step') : undefined,
    points: optionalText(custom['showPoints']),
    // `spanNulls` may also be a number, the longest gap to span. That counts as true here
    spansGaps: 'spanNulls' in custom ? custom['spanNulls'] !== false : undefined,
    stacking: 'stacking' in custom ? textOf(stacking['mode'], 'none') : undefined,
    stackGroup: optionalText(stacking['group']),
    isNegative: custom['transform'] === 'negative-Y' ? true : undefined,

    axis: optionalText(custom['axisPlacement']),
    axisLabel: optionalText(custom['axisLabel']),
    logBase: 'scaleDistribution' in custom ? logBase : undefined,
    axisMin: optionalNumber(custom['axisSoftMin']),
    axisMax: optionalNumber(custom['axisSoftMax']),
    thresholdsStyle: optionalText(recordOf(custom['thresholdsStyle'])['mode']),

    isHidden: hideFrom['viz'] === true || optionalBoolean(custom['hidden']),
    isOutOfLegend: hideFrom['legend'] === true ? true : undefined,
    width: optionalNumber(custom['width']),
    align: optionalText(custom['align']),
    cell: optionalText(cell['type']) ?? optionalText(custom['displayMode']),
    footer: footer.length > 0 ? footer : undefined,
    isNullZero: config['nullValueMode'] === 'null as zero' || undefined,
    isConstant: custom['transform'] === 'constant' || undefined,
    hasOwnRange: config['fieldMinMax'] === true || undefined,
    isFilterable: optionalBoolean(custom['filterable']),
  })
}

function thresholdsOf(thresholds: Json): FieldData['thresholds'] {
  const steps = recordsOf(thresholds['steps']).map(({ color, value }) => ({
    color: textOf(color),
    value: numberOf(value),
  }))
  return { isPercentage: thresholds['mode'] === 'percentage', steps }
}

/** Before Grafana 8, the type of a mapping was a number. */
const oldMappingTypes = { value: 1, range: 2 }

/**
 * Converts a value mapping, which shows a text or colour in place of matching values. One of the type `value` lists
 * several values, and gives a mapping for each.
 */
export function mappingsOf(entry: Json): readonly MappingData[] {
  const options = recordOf(entry['options'])
  const result = recordOf(options['result'])
  const defaults = {
    kind: 'value',
    match: '',
    from: null,
    to: null,
    text: textOf(result['text']),
    color: textOf(result['color']),
  } as const

  if (entry['type'] === 'value')
    return Object.entries(options).map(([match, valueResult]) => ({
      ...defaults,
      match,
      text: textOf(recordOf(valueResult)['text']),
      color: textOf(recordOf(valueResult)['color']),
    }))
  if (entry['type'] === 'range')
    return [{ ...defaults, kind: 'range', from: numberOf(options['from']), to: numberOf(options['to']) }]
  if (entry['type'] === 'regex') return [{ ...defaults, kind: 'regex', match: textOf(options['pattern']) }]
  if (entry['type'] === 'special') return [{ ...defaults, kind: 'special', match: textOf(options['match']) }]
  // An unknown type of the current format
  if (typeof entry['type'] === 'string' && numberOf(entry['type']) === null) return []

  // The format before Grafana 8
  const text = textOf(entry['text'])
  if (entry['from'] === 'null') return [{ ...defaults, kind: 'special', match: 'null', text }]
  if (numberOf(entry['type']) === oldMappingTypes.range)
    return [{ ...defaults, kind: 'range', from: numberOf(entry['from']), to: numberOf(entry['to']), text }]
  const match = textOf(entry['value'])
  return [{ ...defaults, kind: match === 'null' ? 'special' : 'value', match, text }]
}

export function linkOf(link: Json): LinkData {
  return {
    title: textOf(link['title']),
    url: textOf(link['url']),
    tags: textsOf(link['tags']),
    keepsTime: link['keepTime'] === true,
    keepsVariables: link['includeVars'] === true,
  }
}

const matchers = ['byName', 'byNames', 'byRegexp', 'byType', 'byFrameRefID', 'byValue'] as const

/** The names of the matchers in these overrides that are not supported. */
export const unknownMatchers = (overrides: readonly Json[]): readonly string[] =>
  overrides
    .map((override) => textOf(recordOf(override['matcher'])['id']))
    .filter((id) => id !== '' && !matchers.some((supported) => supported === id))

/**
 * Whether an override is a click on the legend that Grafana has saved, which hides all other series. Such overrides are
 * ignored, because viewers could not bring these series back.
 */
export const isSavedSelection = ({ __systemRef: origin }: Json): boolean => origin === 'hideSeriesFrom'

/** Further keys in the id of an override's property are ignored. */
const propertyDepthMax = 3

/** A copy of `object` that has the value below these keys. */
function withValue(object: unknown, [key, ...innerKeys]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value
  return { ...recordOf(object), [key]: withValue(recordOf(object)[key], innerKeys, value) }
}

/**
 * The properties of an override, whose ids are paths such as `custom.hideFrom.viz`, in the shape of a panel's defaults.
 */
export function propertiesOf(override: Json): Json {
  let properties: Json = {}
  for (const { id, value } of recordsOf(override['properties'])) {
    const keys = textOf(id).split('.', propertyDepthMax)
    properties = recordOf(withValue(properties, keys, value))
  }
  return properties
}

/** An override that names one of these settings without a value removes the panel's default for it. */
const clearable = ['unit', 'decimals', 'min', 'max', 'displayName', 'noValue', 'mappings', 'links'] as const

/** Null for an override that selects fields in an unsupported way. */
export function overrideOf(override: Json): OverrideData | null {
  const matcher = recordOf(override['matcher'])
  const matcherId = matchers.find((supported) => supported === matcher['id'])
  // The options are an object for `byNames` and `byValue`, and a string for the other matchers
  const options = matcher['options']
  const optionsObject = recordOf(options)
  if (matcherId === undefined || isSavedSelection(override)) return null

  const properties = propertiesOf(override)
  const field = fieldOf(properties)
  const cleared = clearable.filter((name) => name in properties && !(name in field))
  const match = matcherId === 'byNames' ? textsOf(optionsObject['names']) : [textOf(options)]

  return {
    matcher: matcherId === 'byNames' && optionsObject['mode'] === 'exclude' ? 'byOtherNames' : matcherId,
    match: matcherId === 'byValue' ? [] : match,
    value:
      matcherId === 'byValue'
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
