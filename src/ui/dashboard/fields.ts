// How a field is shown: combines the settings of the panel with overrides for the field, and formats values with unit, colour and mappings.
import type { FieldData, MappingData, OverrideData, PanelData } from '../../../protocols/http/dashboards.ts'
import { continuous, palettes, visible, type Theme } from './colors.ts'
import { nameOf, type Field, type Frame } from './frames.ts'
import { ofRow } from './links.ts'
import { tests } from './patterns/patterns.ts'
import { reduced, type Cell } from './reduce.ts'
import { shortNamesOf } from './short-names.ts'
import { withUnit } from './units.ts'

function isMeant({ matcher, match, value }: OverrideData, field: Field, frame: Frame): boolean {
  const [first = ''] = match
  switch (matcher) {
    case 'byName':
    case 'byNames':
      return match.includes(nameOf(field, frame)) || match.includes(field.name)
    case 'byRegexp':
      return tests(first, nameOf(field, frame))
    case 'byType':
      return first === field.kind
    case 'byFrameRefID':
      return first === frame.ref
    case 'byValue':
      return value !== null && compares(reduced(field.values, value.reducer), value.op, value.value)
  }
}

export function compares(value: Cell, op: string, other: number): boolean {
  if (typeof value !== 'number') return false
  const found = {
    gt: value > other,
    gte: value >= other,
    lt: value < other,
    lte: value <= other,
    eq: value === other,
    neq: value !== other,
  }[op]
  return found ?? { '>': value > other, '>=': value >= other, '<': value < other, '<=': value <= other, '=': value === other, '==': value === other, '!=': value !== other }[op] ?? false // prettier-ignore
}

export function displayOf({ field: all, overrides }: Pick<PanelData, 'field' | 'overrides'>, field: Field, frame: Frame): FieldData {
  const own = overrides.filter((one) => isMeant(one, field, frame))
  return own.reduce((merged, one) => ({ ...merged, ...one.field }), all)
}

export type Range = Readonly<{ min: number; max: number }>
/** A value as it is shown. `color` is '' if it has no special colour. */
export type ShownValue = Readonly<{ text: string; color: string }>

const usualSteps: NonNullable<FieldData['thresholds']> = { isPercentage: false, steps: [{ color: 'green', value: null }, { color: 'red', value: 80 }] } // prettier-ignore

/** The colour of the last threshold that is not above the value; that of the first one if all are. */
export function thresholdColor(value: number, thresholds: FieldData['thresholds'] = usualSteps, { min, max }: Range): string {
  const compared = thresholds.isPercentage ? (100 * (value - min)) / (max - min || 1) : value
  let found = thresholds.steps[0]?.color ?? ''
  for (const { value: from, color } of thresholds.steps) if (from === null || compared >= from) found = color
  return found
}

function mappingFor(value: Cell, mappings: readonly MappingData[]): MappingData | undefined {
  return mappings.find(({ kind, match, from, to }) => {
    if (kind === 'value')
      return value !== null && (String(value) === match || (typeof value === 'number' && match !== '' && Number(match) === value))
    if (kind === 'regex') return value !== null && tests(match, String(value))
    if (kind === 'range') return typeof value === 'number' && value >= (from ?? -Infinity) && value <= (to ?? Infinity)
    const isNull = value === null
    const isNaN = typeof value === 'number' && Number.isNaN(value)
    return { null: isNull, nan: isNaN, 'null+nan': isNull || isNaN, empty: value === '', true: String(value) === 'true', false: String(value) === 'false' }[match] ?? false // prettier-ignore
  })
}

/**
 * @param index index of the field among all fields, for the colours of the palette.
 * @param ratio contrast of the colour: 4.5 if it is used for text.
 */
export function shownValue(
  value: Cell,
  display: FieldData,
  range: Range,
  index: number,
  theme: Theme,
  ratio = 4.5,
  kind: Field['kind'] = 'number',
): ShownValue {
  const mapping = mappingFor(value, display.mappings ?? [])
  const color = visible(mapping?.color || colorFor(value, display, range, index, theme), theme, ratio)
  if (mapping !== undefined && mapping.text !== '') return { text: mapping.text, color }
  if (value === null) return { text: display.noValue ?? 'No data', color }
  // The unit of a panel's numbers does not apply to its times
  if (kind === 'time')
    return { text: withUnit(value as number, /^(dateTime|time:)/.test(display.unit ?? '') ? display.unit : 'dateTimeAsIso'), color }
  return { text: typeof value === 'number' ? withUnit(value, display.unit, display.decimals) : value, color }
}

export function colorFor(value: Cell, display: FieldData, range: Range, index: number, theme: Theme): string {
  const { colorMode = 'thresholds', color = '' } = display
  if (colorMode === 'fixed' || colorMode === 'shades') return color || 'green'
  if (colorMode.startsWith('palette')) return palettes[theme][index % palettes[theme].length]!
  if (typeof value !== 'number' || Number.isNaN(value)) return ''
  if (colorMode.startsWith('continuous')) return continuous(colorMode, (value - range.min) / (range.max - range.min || 1), theme)
  return thresholdColor(value, display.thresholds, range)
}

/** The range of a panel. If the file does not define it, it follows from the values. */
export function rangeOf(display: FieldData, fields: readonly Field[]): Range {
  if (display.min !== undefined && display.max !== undefined) return { min: display.min, max: display.max }
  let [min, max] = [Infinity, -Infinity]
  for (const { kind, values } of fields) {
    if (kind !== 'number') continue
    for (const value of values)
      if (typeof value === 'number' && Number.isFinite(value)) [min, max] = [Math.min(min, value), Math.max(max, value)]
  }
  return { min: display.min ?? (min === Infinity ? 0 : min), max: display.max ?? (max === -Infinity ? 100 : max) }
}

/** A field with its settings, for all kinds of panels. `name` is the one in Grafana; `shortName` is for places with little room. */
export type Item = Readonly<{ field: Field; frame: Frame; display: FieldData; name: string; shortName: string; index: number }>

export function itemsOf(panel: PanelData, frames: readonly Frame[]): readonly Item[] {
  let index = 0
  const shortNames = shortNamesOf(frames.flatMap(({ fields }) => fields))
  return frames.flatMap((frame) =>
    frame.fields.flatMap((field): readonly Item[] => {
      const display = displayOf(panel, field, frame)
      const own = nameOf(field, frame)
      const name =
        display.displayName === undefined
          ? own
          : ofRow(display.displayName, { value: '', name: own, cells: [], labels: field.labels }, String)
      const shortName = name === own ? (shortNames.get(field) ?? name) : name
      return [{ field, frame, display, name, shortName, index: field.kind === 'number' ? index++ : 0 }]
    }),
  )
}

/** A single value for a stat, gauge, bar or slice: one for each series, or for each row of a table. */
export type Single = Readonly<{ name: string; shortName: string; value: Cell; item: Item }>

const singlesMax = 25

/** `count` and `total`, the sum of positive values, include the values beyond the limit. */
export function singlesOf(
  panel: PanelData,
  frames: readonly Frame[],
): Readonly<{ singles: readonly Single[]; count: number; total: number }> {
  const { calcs = [], showsRows = false, fields = '', limit } = panel.options
  const wanted = (item: Item): boolean =>
    item.display.isHidden !== true &&
    (fields === '' || fields === '/.*/' ? item.field.kind === 'number' || fields !== '' : fields === item.name || tests(fields, item.name))
  const items = itemsOf(panel, frames).filter((item) => wanted(item) && (item.field.kind !== 'time' || fields !== ''))
  const all = items.flatMap((item): readonly Single[] => {
    if (!showsRows)
      return [{ name: item.name, shortName: item.shortName, value: reduced(item.field.values, calcs[0] ?? 'lastNotNull'), item }]
    const names = item.frame.fields.find(({ kind }) => kind === 'string')
    return item.field.values.slice(0, limit ?? singlesMax).map((value, i) => {
      const cell = names?.values[i]
      return { name: String(cell ?? item.name), shortName: String(cell ?? item.shortName), value, item }
    })
  })
  const total = all.reduce((sum, { value }) => (typeof value === 'number' && value > 0 ? sum + value : sum), 0)
  return { singles: all.slice(0, singlesMax), count: all.length, total }
}
