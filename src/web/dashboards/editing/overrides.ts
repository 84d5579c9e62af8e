// Edits the settings of a panel's individual series, queries and columns. Grafana stores most of them as overrides:
// `{ matcher: { id, options }, properties: [{ id, value }] }`, where the matcher selects a series by its name or query.
// Columns are hidden and renamed by the transformation `organize`.
//
// `objectAt` and `listAt` create a missing value; `mutable`, `recordOf` and `listOf` only read.
import { listOf, recordOf, textOf } from '../json.ts'
import { listAt, mutable, objectAt, removeWhere, type EditablePanel, type Mutable } from './format.ts'

function overridesFor(panel: EditablePanel, name: string, matcherId = 'byName'): readonly Mutable[] {
  const isMeant = ({ id, options }: Mutable): boolean => id === matcherId && options === name
  return listOf(panel.fieldConfig()['overrides'])
    .map(mutable)
    .filter(({ matcher }) => isMeant(mutable(matcher)))
}

/** Removes a property from the matching overrides, and an override itself if that was its only property. */
function removeProperty(panel: EditablePanel, name: string, id: string, matcherId = 'byName'): void {
  for (const override of overridesFor(panel, name, matcherId)) {
    const properties = listAt(override, 'properties')
    const count = properties.length
    removeWhere(properties, (one) => one['id'] === id)
    if (count === 1 && properties.length === 0)
      removeWhere(listAt(panel.fieldConfig(), 'overrides'), (one) => one === override)
  }
}

const colorIn = (override: unknown): Mutable | undefined =>
  listOf(mutable(override)['properties'])
    .map(mutable)
    .findLast(({ id }) => id === 'color')

/** The colour '' removes the setting. */
export function setSeriesColor(panel: EditablePanel, name: string, color: string): void {
  if (color === '') return removeProperty(panel, name, 'color')
  const all = listAt(panel.fieldConfig(), 'overrides')
  const value = { fixedColor: color, mode: 'fixed' }
  const existing = overridesFor(panel, name).at(-1)

  // The last override wins. If a later one with a pattern may colour this series too, move the colour to the end
  const mayWin = (one: unknown): boolean =>
    colorIn(one) !== undefined && recordOf(mutable(one)['matcher'])['id'] !== 'byName'
  if (existing === undefined || all.slice(all.indexOf(existing)).some(mayWin)) {
    removeProperty(panel, name, 'color')
    all.push({ matcher: { id: 'byName', options: name }, properties: [{ id: 'color', value }] })
  } else if (colorIn(existing) === undefined) listAt(existing, 'properties').push({ id: 'color', value })
  else Object.assign(objectAt(colorIn(existing)!, 'value'), value)
}

/** Grafana's matcher for all series of one query, which it names by its ref, such as A. */
const byQuery = 'byFrameRefID'

/** The value '' removes the property. */
function setForQuery(panel: EditablePanel, ref: string, id: string, value: string): void {
  removeProperty(panel, ref, id, byQuery)
  if (value === '') return
  const existing = overridesFor(panel, ref, byQuery).at(-1)
  if (existing !== undefined) listAt(existing, 'properties').push({ id, value })
  else
    listAt(panel.fieldConfig(), 'overrides').push({
      matcher: { id: byQuery, options: ref },
      properties: [{ id, value }],
    })
}

/** `name` is the ref of a query, such as A. An undefined `unit` stays unchanged. */
type AxisChange = Readonly<{ name: string; isOn: boolean; unit?: string | undefined }>

export function setRightAxis(panel: EditablePanel, { name, isOn, unit }: AxisChange): void {
  setForQuery(panel, name, 'custom.axisPlacement', isOn ? 'right' : '')
  // Leaving the right axis also removes the query's unit, which would keep it on a second axis
  const ownUnit = isOn ? unit : ''
  if (ownUnit !== undefined) setForQuery(panel, name, 'unit', ownUnit)
}

/** The options of the `organize` at the end of the panel's transformations, which is added if there is none. */
function organizeOptions(panel: EditablePanel): Mutable {
  const all = panel.transformations()
  const last = all.findLast(({ spec }) => spec['disabled'] !== true)
  // One with a `filter` applies only to some queries, so it cannot be reused
  if (last?.id === 'organize' && !('filter' in last.spec)) return objectAt(last.spec, 'options')
  const options = { excludeByName: {}, includeByName: {}, indexByName: {}, renameByName: {} }
  panel.addTransformation(all.length, 'organize', options)
  return options
}

type ColumnChange = Readonly<{ name: string; title?: string | undefined; isHidden?: boolean | undefined }>

export function setColumn(panel: EditablePanel, { name, title, isHidden }: ColumnChange): void {
  const options = organizeOptions(panel)
  // A computed key is an own property, also for the label `__proto__`
  const set = (key: string, value: unknown): void => void (options[key] = { ...recordOf(options[key]), [name]: value })
  const shownName = textOf(recordOf(options['renameByName'])[name]) || name

  if (isHidden !== undefined) set('excludeByName', isHidden)
  if (isHidden === false) {
    // A column can also be hidden by its absence from a non-empty `includeByName`, or by an override
    if (Object.keys(recordOf(options['includeByName'])).length > 0) set('includeByName', true)
    removeProperty(panel, shownName, 'custom.hidden')
  }

  if (title === undefined) return
  set('renameByName', title)
  removeProperty(panel, shownName, 'displayName')
  // Overrides and sorting refer to a column by its shown name, so they must follow the rename
  for (const override of overridesFor(panel, shownName)) objectAt(override, 'matcher')['options'] = title || name
  for (const sort of listOf(panel.options()['sortBy']).map(mutable))
    if (sort['displayName'] === shownName) sort['displayName'] = title || name
}
