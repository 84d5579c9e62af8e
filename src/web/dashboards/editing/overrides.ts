// Edits the settings of a panel's individual series, queries and columns. Grafana stores most of them as overrides:
// `{ matcher: { id, options }, properties: [{ id, value }] }`, where the matcher selects a series by its name or query.
// Columns are hidden and renamed by the transformation `organize`.
import { listOf, recordOf, textOf } from '../json.ts'
import { listAt, mutable, objectAt, removeWhere, type EditablePanel, type Mutable } from './format.ts'

function overridesFor(panel: EditablePanel, name: string, matcherId = 'byName'): readonly Mutable[] {
  const isWanted = ({ id, options }: Mutable): boolean => id === matcherId && options === name
  return listOf(panel.fieldConfig()['overrides'])
    .map(mutable)
    .filter(({ matcher }) => isWanted(mutable(matcher)))
}

/** Removes a property from the matching overrides, and an override itself if that was its only property. */
function removeProperty(panel: EditablePanel, name: string, id: string, matcherId = 'byName'): void {
  for (const override of overridesFor(panel, name, matcherId)) {
    const properties = listAt(override, 'properties')
    const countBefore = properties.length
    removeWhere(properties, (property) => property['id'] === id)
    if (countBefore === 1 && properties.length === 0)
      removeWhere(listAt(panel.fieldConfig(), 'overrides'), (candidate) => candidate === override)
  }
}

const colorProperty = (override: unknown): Mutable | undefined =>
  listOf(mutable(override)['properties'])
    .map(mutable)
    .findLast(({ id }) => id === 'color')

/** The colour '' removes the setting. */
export function setSeriesColor(panel: EditablePanel, name: string, color: string): void {
  if (color === '') return removeProperty(panel, name, 'color')
  const overrides = listAt(panel.fieldConfig(), 'overrides')
  const value = { fixedColor: color, mode: 'fixed' }
  const existing = overridesFor(panel, name).at(-1)

  // The last override wins. If a later one with a pattern may colour this series too, move the colour to the end
  const colorsByPattern = (override: unknown): boolean =>
    colorProperty(override) !== undefined && recordOf(mutable(override)['matcher'])['id'] !== 'byName'
  if (existing === undefined || overrides.slice(overrides.indexOf(existing)).some(colorsByPattern)) {
    removeProperty(panel, name, 'color')
    overrides.push({ matcher: { id: 'byName', options: name }, properties: [{ id: 'color', value }] })
    return
  }

  const property = colorProperty(existing)
  if (property === undefined) listAt(existing, 'properties').push({ id: 'color', value })
  else Object.assign(objectAt(property, 'value'), value)
}

/** Grafana's matcher for all series of one query, which it names by its ref, such as A. */
const queryMatcherId = 'byFrameRefID'

/** Sets the property `id` for all series of a query. The value '' removes the property. */
function setForQuery(panel: EditablePanel, ref: string, id: string, value: string): void {
  removeProperty(panel, ref, id, queryMatcherId)
  if (value === '') return
  const existing = overridesFor(panel, ref, queryMatcherId).at(-1)
  if (existing !== undefined) listAt(existing, 'properties').push({ id, value })
  else
    listAt(panel.fieldConfig(), 'overrides').push({
      matcher: { id: queryMatcherId, options: ref },
      properties: [{ id, value }],
    })
}

/** `name` is the ref of a query, such as A. An undefined `unit` stays unchanged. */
type AxisChange = Readonly<{ name: string; isOn: boolean; unit?: string | undefined }>

export function setRightAxis(panel: EditablePanel, { name, isOn, unit }: AxisChange): void {
  setForQuery(panel, name, 'custom.axisPlacement', isOn ? 'right' : '')
  // Leaving the right axis also removes the query's unit, which would keep it on a second axis
  const queryUnit = isOn ? unit : ''
  if (queryUnit !== undefined) setForQuery(panel, name, 'unit', queryUnit)
}

/** The options of the `organize` at the end of the panel's transformations, which is added if there is none. */
function organizeOptions(panel: EditablePanel): Mutable {
  const transformations = panel.transformations()
  const last = transformations.findLast(({ spec }) => spec['disabled'] !== true)
  // One with a `filter` applies only to some queries, so it cannot be reused
  if (last?.id === 'organize' && !('filter' in last.spec)) return objectAt(last.spec, 'options')
  const options = { excludeByName: {}, includeByName: {}, indexByName: {}, renameByName: {} }
  panel.addTransformation(transformations.length, 'organize', options)
  return options
}

/** Series need their times. Removes the `organize` if it has done nothing but hide them and the metric name. */
export function showTimeColumn(panel: EditablePanel): void {
  const transformations = panel.transformations()
  const last = transformations.at(-1)
  if (last?.id !== 'organize') return
  const options = mutable(last.spec['options'])
  const excluded = mutable(options['excludeByName'])
  if (excluded['Time'] !== true) return

  delete excluded['Time']
  const namedColumns = Object.values(options).flatMap((byName) => Object.keys(recordOf(byName)))
  if (namedColumns.every((name) => name === '__name__')) panel.removeTransformation(transformations.length - 1)
}

type ColumnChange = Readonly<{ name: string; title?: string | undefined; isHidden?: boolean | undefined }>

export function setColumn(panel: EditablePanel, { name, title, isHidden }: ColumnChange): void {
  const options = organizeOptions(panel)
  const setForColumn = (option: string, value: unknown): void => {
    // Unlike an assignment, a computed key in a literal also works for a column that is named `__proto__`
    options[option] = { ...recordOf(options[option]), [name]: value }
  }
  const shownName = textOf(recordOf(options['renameByName'])[name]) || name

  if (isHidden !== undefined) setForColumn('excludeByName', isHidden)
  if (isHidden === false) {
    // A column can also be hidden by its absence from a non-empty `includeByName`, or by an override
    if (Object.keys(recordOf(options['includeByName'])).length > 0) setForColumn('includeByName', true)
    removeProperty(panel, shownName, 'custom.hidden')
  }

  if (title === undefined) return
  setForColumn('renameByName', title)
  removeProperty(panel, shownName, 'displayName')
  // Overrides and sorting refer to a column by its shown name, so they must follow the rename
  for (const override of overridesFor(panel, shownName)) objectAt(override, 'matcher')['options'] = title || name
  for (const sort of listOf(panel.options()['sortBy']).map(mutable))
    if (sort['displayName'] === shownName) sort['displayName'] = title || name
}
