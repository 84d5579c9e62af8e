// Writes the settings of single series, queries and columns: overrides, and the transformation `organize`.
import { listOf, recordOf, textOf } from '../json.ts'
import { listAt, mutable, objectAt, removeWhere, type EditablePanel, type Mutable } from './format.ts'

function overridesFor(panel: EditablePanel, name: string, by = 'byName'): readonly Mutable[] {
  const isMeant = ({ id, options }: Mutable): boolean => id === by && options === name
  return listOf(panel.fieldConfig()['overrides'])
    .map(mutable)
    .filter(({ matcher }) => isMeant(mutable(matcher)))
}

/** Also removes an override that has no other property. */
function removeProperty(panel: EditablePanel, name: string, id: string, by = 'byName'): void {
  for (const override of overridesFor(panel, name, by)) {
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

export function setSeriesColor(panel: EditablePanel, name: string, color: string): void {
  if (color === '') return removeProperty(panel, name, 'color')
  const all = listAt(panel.fieldConfig(), 'overrides')
  const value = { fixedColor: color, mode: 'fixed' }
  const own = overridesFor(panel, name).at(-1)
  // The last override wins, and one with a pattern may match this series too
  const mayWin = (one: unknown): boolean =>
    colorIn(one) !== undefined && recordOf(mutable(one)['matcher'])['id'] !== 'byName'
  if (own === undefined || all.slice(all.indexOf(own)).some(mayWin)) {
    removeProperty(panel, name, 'color')
    all.push({ matcher: { id: 'byName', options: name }, properties: [{ id: 'color', value }] })
  } else if (colorIn(own) === undefined) listAt(own, 'properties').push({ id: 'color', value })
  else Object.assign(objectAt(colorIn(own)!, 'value'), value)
}

const byQuery = 'byFrameRefID'

/** The value '' removes the property. */
function setForQuery(panel: EditablePanel, ref: string, id: string, value: string): void {
  removeProperty(panel, ref, id, byQuery)
  if (value === '') return
  const own = overridesFor(panel, ref, byQuery).at(-1)
  if (own !== undefined) listAt(own, 'properties').push({ id, value })
  else
    listAt(panel.fieldConfig(), 'overrides').push({
      matcher: { id: byQuery, options: ref },
      properties: [{ id, value }],
    })
}

type AxisChange = Readonly<{ name: string; isOn: boolean; unit?: string | undefined }>

export function setRightAxis(panel: EditablePanel, { name, isOn, unit }: AxisChange): void {
  setForQuery(panel, name, 'custom.axisPlacement', isOn ? 'right' : '')
  // A unit of its own would keep the query on a second axis
  const ownUnit = isOn ? unit : ''
  if (ownUnit !== undefined) setForQuery(panel, name, 'unit', ownUnit)
}

/** The options of the last transformation, after adding `organize` if that is another one. */
function organizeOptions(panel: EditablePanel): Mutable {
  const all = panel.transformations()
  const last = all.findLast(({ spec }) => spec['disabled'] !== true)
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
    if (Object.keys(recordOf(options['includeByName'])).length > 0) set('includeByName', true)
    removeProperty(panel, shownName, 'custom.hidden')
  }
  if (title === undefined) return
  set('renameByName', title)
  removeProperty(panel, shownName, 'displayName')
  // The column keeps its unit, its links and the order of the rows
  for (const override of overridesFor(panel, shownName)) objectAt(override, 'matcher')['options'] = title || name
  for (const sort of listOf(panel.options()['sortBy']).map(mutable))
    if (sort['displayName'] === shownName) sort['displayName'] = title || name
}
