// How a field is shown: combines the settings of the panel with overrides for the field, and formats values with unit,
// colour and mappings.
//
// `display` is the combined settings of a field. A mapping replaces certain values by a text or a colour. A reducer,
// such as `mean`, makes one value from a column. "The file" is the dashboard's JSON.
//
// An override has settings for only the fields that it matches. A range is the minimum and maximum to which percentage
// thresholds and colour gradients refer.
import type {
  FieldData,
  MappingData,
  OverrideData,
  PanelData,
} from '../../../../protocols/http/dashboards/dashboards.ts'
import { continuous, palettes, visible, type Theme } from './colors.ts'
import { isNamed, nameOf, withoutPadding, type Field, type Frame } from './frames.ts'
import { ofRow } from './links.ts'
import { replacedBy, tests } from './patterns/patterns.ts'
import { reduced, type Cell } from './reduce.ts'
import { shortNamesOf } from './short-names.ts'
import { withUnit } from './units.ts'

function overrideApplies({ matcher, match, value }: OverrideData, field: Field, frame: Frame): boolean {
  const [matchText = ''] = match
  switch (matcher) {
    case 'byName':
    case 'byNames':
      return isNamed(match, field, frame)
    case 'byOtherNames':
      return !isNamed(match, field, frame)
    case 'byRegexp':
      return tests(matchText, nameOf(field, frame))
    case 'byType':
      return matchText === field.kind
    case 'byFrameRefID':
      return matchText === frame.ref
    case 'byValue':
      return value !== null && meetsComparison(reduced(field.values, value.reducer), value.op, value.value)
  }
}

function meetsComparison(value: Cell, op: string, other: number): boolean {
  // The reducers `allIsZero` and `allIsNull` need no comparison
  if (value === 'true' || value === 'false') return value === 'true'
  if (typeof value !== 'number') return op === 'neq'

  // The operator is a word or a symbol
  const resultByOperator: Readonly<Record<string, boolean>> = {
    gt: value > other,
    '>': value > other,
    gte: value >= other,
    '>=': value >= other,
    lt: value < other,
    '<': value < other,
    lte: value <= other,
    '<=': value <= other,
    eq: value === other,
    '=': value === other,
    '==': value === other,
    neq: value !== other,
    '!=': value !== other,
  }
  return resultByOperator[op] ?? false
}

/** The settings of a field: those of the panel, then those from transformations, then each matching override. */
export function displayOf(
  { kind, field: panelDefaults, overrides }: Pick<PanelData, 'kind' | 'field' | 'overrides'>,
  field: Field,
  frame: Frame,
): FieldData {
  const display = { ...panelDefaults, ...field.display }
  // Columns of labels do not inherit the unit. Otherwise a status code beside a rate would read "200 req/s"
  if (kind === 'table' && field.kind === 'string') delete display.unit
  // A name from a transformation takes precedence over the panel's
  if (field.title) delete display.displayName

  for (const override of overrides) {
    if (!overrideApplies(override, field, frame)) continue
    for (const name of override.cleared ?? []) delete display[name]
    Object.assign(display, override.field)
  }
  return display
}

export type Range = Readonly<{ min: number; max: number }>
/** A value as it is shown. `color` is '' if it has no special colour. */
export type ShownValue = Readonly<{ text: string; color: string }>

const defaultThresholds: NonNullable<FieldData['thresholds']> = {
  isPercentage: false,
  steps: [
    { color: 'green', value: null },
    { color: 'red', value: 80 },
  ],
}

/** The colour of the last threshold that is not above the value; that of the first one if all are. */
export function thresholdColor(
  value: number,
  thresholds: FieldData['thresholds'] = defaultThresholds,
  { min, max }: Range,
): string {
  const compared = thresholds.isPercentage ? (100 * (value - min)) / (max - min || 1) : value
  let reachedColor = thresholds.steps[0]?.color ?? ''
  for (const { value: from, color } of thresholds.steps) if (from === null || compared >= from) reachedColor = color
  return reachedColor
}

/** The first mapping that applies to the value. */
function mappingFor(value: Cell, mappings: readonly MappingData[]): MappingData | undefined {
  return mappings.find(({ kind, match, from, to }) => {
    if (kind === 'value') {
      if (value === null) return false
      const isEqualNumber = typeof value === 'number' && match !== '' && Number(match) === value
      return isEqualNumber || String(value) === match
    }
    if (kind === 'regex') return typeof value === 'string' && tests(match, value)
    const amount = Number.parseFloat(String(value))
    if (kind === 'range') return amount >= (from ?? -Infinity) && amount <= (to ?? Infinity)

    // The remaining kind is `special`
    const isNull = value === null
    const isNaN = typeof value === 'number' && Number.isNaN(value)
    return (
      {
        null: isNull,
        nan: isNaN,
        'null+nan': isNull || isNaN,
        empty: value === '',
        true: String(value) === 'true',
        false: String(value) === 'false',
      }[match] ?? false
    )
  })
}

/** A label that holds a number is formatted and coloured as one, if its field has a unit. */
function numericIfUnit(value: Cell, { unit = 'string' }: FieldData): Cell {
  if (typeof value !== 'string' || value === '' || unit === 'string') return value
  return Number.isNaN(Number(value)) ? value : Number(value)
}

/** The text to which the field maps a value; null if there is none. */
export function mappedText(value: Cell, { mappings = [] }: FieldData): string | null {
  const mapping = mappingFor(value, mappings)
  if (!mapping?.text) return null
  return mapping.kind === 'regex' ? replacedBy(mapping.match, String(value), mapping.text) : mapping.text
}

/** The text of a value: mapped, or with its unit. */
export function valueText(value: Cell, display: FieldData, kind: Field['kind'] = 'number'): string {
  const mapped = mappedText(value, display)
  if (mapped !== null) return mapped

  const amount = numericIfUnit(value, display)
  if (amount === null) return display.noValue ?? 'No data'
  if (typeof amount === 'string') return amount || (display.noValue ?? '')

  // The unit of a panel's numbers does not apply to its times
  const isPlainTime = kind === 'time' && !/^(dateTime|time:)/.test(display.unit ?? '')
  return withUnit(amount, isPlainTime ? 'dateTimeAsIso' : display.unit, display.decimals)
}

/**
 * Starts the regular expressions that drawing will need, and discards the results. Slow ones run in a worker, for which
 * the caller then waits with `settlePatterns`.
 */
export function requestPatterns({ options }: PanelData, items: readonly Item[]): void {
  for (const item of items) {
    isSelected(options.fields, item)
    if (item.field.kind === 'string' && item.display.mappings?.some(({ kind }) => kind === 'regex'))
      for (const value of new Set(item.field.values)) valueText(value, item.display)
  }
}

/** The text and the colour of a value. */
export function shownValue(
  value: Cell,
  display: FieldData,
  { range, index, theme, ratio = 1, kind = 'number' }: ValueContext,
): ShownValue {
  const mapping = mappingFor(value, display.mappings ?? [])
  const color = mapping?.color || colorFor(numericIfUnit(value, display), display, range, index, theme)
  const readableColor = visible(color, theme, ratio)
  return { text: valueText(value, display, kind), color: readableColor }
}

type ValueContext = Readonly<{
  range: Range
  /** The position of the series, which chooses its colour in a palette. */
  index: number
  theme: Theme
  /** The least contrast ratio between the colour and the background. The default, 1, changes no colour. */
  ratio?: number
  kind?: Field['kind']
}>

/** The word, or a colour with the opacity 0. */
const transparentColor = /^(transparent|#[\da-f]{6}00|rgba\(.*,\s*0\))$/i

/** Whether the file hides this value by its colour, as timelines do with the state "off". */
export function isTransparent(value: Cell, display: FieldData, range: Range): boolean {
  // No colour of a palette is transparent, so the position of the series and the theme do not matter
  const anyIndex = 0
  const mapping = mappingFor(value, display.mappings ?? [])
  const color = mapping?.color || colorFor(numericIfUnit(value, display), display, range, anyIndex, 'light')
  return transparentColor.test(color)
}

/** The colour by the field's colour mode, without mappings. '' if the mode needs a number and the value is none. */
export function colorFor(value: Cell, display: FieldData, range: Range, index: number, theme: Theme): string {
  const { colorMode = 'thresholds', color = '' } = display
  if (colorMode === 'fixed' || colorMode === 'shades') return color || 'green'
  if (colorMode.startsWith('palette')) return palettes[theme][index % palettes[theme].length]!
  if (typeof value !== 'number' || Number.isNaN(value)) return ''
  if (colorMode.startsWith('continuous'))
    return continuous(colorMode, (value - range.min) / (range.max - range.min || 1), theme)
  return thresholdColor(value, display.thresholds, range)
}

const rangeWithoutValues: Range = { min: 0, max: 100 }

/** The range of a panel. If the file does not define it, it follows from the values. */
export function rangeOf(display: FieldData, fields: readonly Field[]): Range {
  if (display.min !== undefined && display.max !== undefined) return { min: display.min, max: display.max }
  let min = Infinity
  let max = -Infinity
  for (const { kind, values } of fields) {
    if (kind !== 'number') continue
    for (const value of values) {
      if (typeof value !== 'number' || !Number.isFinite(value)) continue
      min = Math.min(min, value)
      max = Math.max(max, value)
    }
  }
  const ofValues = min === Infinity ? rangeWithoutValues : { min, max }
  return { min: display.min ?? ofValues.min, max: display.max ?? ofValues.max }
}

/**
 * Returns a function that gives an item's range. An end that is not configured comes from the values of all items, as
 * in Grafana, or with `hasOwnRange` from the item's own.
 */
export function rangesOf(items: readonly Item[]): (item: Item) => Range {
  const fields = items.map(({ field }) => field)
  const sharedRange = rangeOf({}, fields)
  return ({ display, field }) =>
    rangeOf(display.hasOwnRange === true ? display : { ...sharedRange, ...display }, [field])
}

/**
 * A field with its settings, for all kinds of panels. `name` is the one in Grafana; `shortName` is for places with
 * little room.
 */
export type Item = Readonly<{
  field: Field
  frame: Frame
  display: FieldData
  name: string
  shortName: string
  /** The position among the numeric fields, which chooses a colour of the palette. 0 for other fields. */
  index: number
}>

/** A configured name is a template, with references such as `${__field.labels.pod}`. */
const filledName = (template: string, plainName: string, { labels }: Field): string =>
  ofRow(template, { value: '', name: plainName, cells: [], labels }, String)

export function itemsOf(panel: PanelData, frames: readonly Frame[]): readonly Item[] {
  let index = 0
  const shortNames = shortNamesOf(frames.flatMap(({ fields }) => fields))
  return frames.flatMap((frame) =>
    frame.fields.flatMap((field): readonly Item[] => {
      const display = displayOf(panel, field, frame)
      const plainName = nameOf(field, frame)
      const name = display.displayName === undefined ? plainName : filledName(display.displayName, plainName, field)
      const shortName = name === plainName ? (shortNames.get(field) ?? name) : name
      return [{ field, frame, display, name, shortName, index: field.kind === 'number' ? index++ : 0 }]
    }),
  )
}

/** Whether the file names the series. Otherwise its name consists of labels or an expression. */
export function hasOwnName({ frame, display }: Item, { queries }: PanelData): boolean {
  return (
    display.displayName !== undefined ||
    queries.some(({ ref, legend }) => ref === frame.ref && legend !== '' && legend !== '__auto')
  )
}

/** A statistic in a legend, such as the mean of a series. With `isNullZero`, steps without a sample count as 0. */
export function figureOf({ field: { values }, display }: Item, reducer: string): Cell {
  const countsNullAsZero = display.isNullZero === true && !/^(first|last)/.test(reducer)
  return reduced(countsNullAsZero ? values.map((value) => value ?? 0) : values, reducer)
}

/** A single value for a stat, gauge, bar or slice: one for each series, or for each row of a table. */
export type Single = Readonly<{ name: string; shortName: string; value: Cell; item: Item }>

/** Grafana's default limit for a panel that shows each row. */
const rowsMax = 25

/** Equal to the limit of series in the response to a range query. */
const singlesMax = 1_000

/** @param fields the panel's choice of fields: a name or a pattern. Without it, all numbers are shown. */
const isSelected = (fields: string | undefined, { field, frame, name }: Item): boolean =>
  fields === undefined
    ? field.kind === 'number'
    : fields === name || tests(fields, name) || tests(fields, nameOf(field, frame))

/**
 * Names one cell of a table: by the configured template, or else by the texts in its row. The column's name is added if
 * the row has no text, or has other numbers.
 * @param columns all items of the frame.
 */
function rowName(item: Item, columns: readonly Item[], row: number, ownName: string): string {
  const cellOf = ({ field, display }: Item): string =>
    valueText(field.values[row] ?? '', { mappings: display.mappings ?? [] }, field.kind)
  if (item.display.displayName !== undefined) {
    const cells = columns.map((column) => ({ name: nameOf(column.field, column.frame), text: cellOf(column) }))
    const reference = { value: cellOf(item), name: nameOf(item.field, item.frame), cells, labels: item.field.labels }
    return ofRow(item.display.displayName, reference, String)
  }

  const others = columns.filter((column) => column !== item)
  const texts = others
    .filter(({ field }) => field.kind === 'string')
    .map(cellOf)
    .filter((text) => text !== '')
  const hasOtherNumbers = others.some(({ field }) => field.kind === 'number')
  const parts = texts.length === 0 || hasOtherNumbers ? [...texts, ownName] : texts
  return parts.join(' ')
}

/**
 * The values that a panel shows: each row of the selected fields (`showsRows`), or else the results of its reducers
 * (`calcs`). `singles` is cut at a limit. `count` counts all values, and `total` sums all positive ones.
 */
export function singlesOf(
  panel: PanelData,
  frames: readonly Frame[],
): Readonly<{ singles: readonly Single[]; count: number; total: number }> {
  const { calcs = ['lastNotNull'], showsRows = false, fields, limit } = panel.options
  const items = itemsOf(panel, frames.map(withoutPadding))
  const itemsByFrame = Map.groupBy(items, ({ frame }) => frame)
  const countMax = Math.min(singlesMax, showsRows ? limit || rowsMax : Infinity)

  const singles: Single[] = []
  let count = 0
  let total = 0
  for (const item of items.filter(
    (candidate) => candidate.display.isHidden !== true && isSelected(fields, candidate),
  )) {
    const values = showsRows ? item.field.values : calcs.map((calc) => reduced(item.field.values, calc))
    for (const [row, value] of values.entries()) {
      if (typeof value === 'number' && value > 0) total += value
      count++
      if (count > countMax) continue
      const nameOfValue = (itemName: string): string =>
        showsRows ? rowName(item, itemsByFrame.get(item.frame)!, row, itemName) : itemName
      singles.push({ name: nameOfValue(item.name), shortName: nameOfValue(item.shortName), value, item })
    }
  }
  if (count > 0) return { singles, count, total }

  // Without any value, the panel's mapping of null applies
  const field: Field = { name: '', kind: 'number', values: [], labels: {}, legend: '' }
  const item = { field, frame: { ref: '', fields: [field] }, display: panel.field, name: '', shortName: '', index: 0 }
  return { singles: [{ name: '', shortName: '', value: null, item }], count, total }
}
