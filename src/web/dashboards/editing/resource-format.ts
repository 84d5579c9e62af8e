// Edits the format that Grafana writes since version 13: panels are in `elements`, and a tree of layouts refers to them
// by name.
//
// Each node of the tree is `{ kind, spec }`. A RowsLayout or TabsLayout has rows or tabs, each with a layout of its
// own; tabs are treated as rows here. A GridLayout has items with a `Place`, [x, y, width, height], and an
// AutoGridLayout has items without one. Each item names a panel, whose path is `elements/‹name›`.
//
// Rows with a title count from 1 in the order of the page, and 0 is the area above them. format.ts describes the
// methods.
//
// Early versions of the format have a third kind of row: a GridLayoutRow is an item of a GridLayout, with a y and its
// own items in `spec.elements`.
//
// The grid functions lay out the panels of one grid: `compacted` removes vertical gaps and overlaps, `rearranged` also
// moves one panel, and `inserted` adds one.
import type { RepeatChange, VariableType } from '../../../../protocols/http/dashboards/edits.ts'
import {
  bottomOf,
  compacted,
  freePlace,
  inserted,
  rearranged,
  type Place,
} from '../../../../protocols/http/dashboards/grid.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, type Json } from '../json.ts'
import { classicVariableTypes } from '../new-format.ts'
import {
  cannotEdit,
  listAt,
  mutable,
  nextId,
  noPanel,
  noRow,
  objectAt,
  removeWhere,
  type EditablePanel,
  type Format,
  type Mutable,
} from './format.ts'
import { dataQuery, ResourcePanel, specOf } from './resource-panel.ts'

const variableKinds = {
  query: 'QueryVariable',
  custom: 'CustomVariable',
  interval: 'IntervalVariable',
  text: 'TextVariable',
}

/** The name of the panel to which an item refers; '' for other items, such as rows. */
const panelNameOf = (item: unknown): string => textOf(recordOf(specOf(item)['element'])['name'])

/** The size of an item that states none, in columns and lines of the grid. */
const defaultSize = { width: 12, height: 8 }

function placeOf(item: unknown): Place {
  const { x, y, width, height } = specOf(item)
  return [
    numberOf(x) ?? 0,
    numberOf(y) ?? 0,
    numberOf(width) ?? defaultSize.width,
    numberOf(height) ?? defaultSize.height,
  ]
}

function topOf(item: unknown): number {
  const [, y] = placeOf(item)
  return y
}

/** A place as the keys that an item has for it. */
const positionOf = ([x, y, width, height]: Place): Json => ({ x, y, width, height })

type Placed = Readonly<{ item: unknown; place: Place }>

/** The items that refer to panels, with their places. */
const panelsAmong = (items: unknown): readonly Placed[] =>
  listOf(items)
    .filter((item) => panelNameOf(item) !== '')
    .map((item) => ({ item, place: placeOf(item) }))

/**
 * The list of items in the JSON of a layout. `hasPlaces` is false for an AutoGridLayout, whose items get equal sizes.
 */
type Grid = Readonly<{ items: unknown[]; hasPlaces: boolean }>

/** The GridLayoutRows among these items, from top to bottom. Empty except in early versions of the format. */
const gridRowsAmong = (items: unknown): readonly Json[] =>
  recordsOf(items)
    .filter(({ kind }) => kind === 'GridLayoutRow')
    .toSorted((a, b) => topOf(a) - topOf(b))

/** A row or tab that has a title. `layout` is the one that lists it. */
type Title = Readonly<{ row: Mutable; layout: Json }>
const isGrid = (part: Grid | Title): part is Grid => 'items' in part
const isTitle = (part: Grid | Title): part is Title => 'row' in part

/** The key of a layout's rows or tabs; `items` if it has neither. */
function childrenKeyOf({ kind }: Json): string {
  if (kind === 'RowsLayout') return 'rows'
  return kind === 'TabsLayout' ? 'tabs' : 'items'
}

const childrenOf = (layout: Json): unknown[] => listAt(specOf(layout), childrenKeyOf(layout))

/** The grids of a layout and the titles of its rows, in the order of the page. */
function partsOf(layout: Json): readonly (Grid | Title)[] {
  const children = specOf(layout)[childrenKeyOf(layout)]
  if (childrenKeyOf(layout) !== 'items')
    return recordsOf(children).flatMap((row) => {
      const innerParts = partsOf(recordOf(specOf(row)['layout']))
      return specOf(row)['hideHeader'] === true ? innerParts : [{ row, layout }, ...innerParts]
    })

  // A grid: first its own items, then the title and items of each GridLayoutRow
  const grid = (items: unknown): readonly Grid[] =>
    Array.isArray(items) ? [{ items, hasPlaces: layout['kind'] !== 'AutoGridLayout' }] : []
  return [
    ...grid(children),
    ...gridRowsAmong(children).flatMap((row) => [{ row, layout }, ...grid(specOf(row)['elements'])]),
  ]
}

const gridsOf = (layout: Json): readonly Grid[] => partsOf(layout).filter(isGrid)

export class ResourceFormat implements Format {
  readonly #root: Mutable
  readonly #apiVersion: string

  /** @param apiVersion '' if the file has only the resource's `spec`. */
  constructor(root: Mutable, apiVersion: string) {
    this.#root = root
    this.#apiVersion = apiVersion
  }

  setUid(uid: string): void {
    this.#root['uid'] = uid
  }

  time(): Mutable {
    return objectAt(this.#root, 'timeSettings')
  }

  panel(path: string): EditablePanel {
    return new ResourcePanel(this.#locate(path).element, this.#apiVersion, recordOf(this.#root['elements']))
  }

  add(): string {
    const grid = gridsOf(objectAt(this.#root, 'layout')).at(-1)
    if (grid === undefined) throw cannotEdit('its layout has no grid for a new panel')

    const data = { kind: 'QueryGroup', spec: { queries: [], transformations: [], queryOptions: {} } }
    const vizConfig = {
      kind: 'VizConfig',
      group: 'timeseries',
      version: '',
      spec: { options: {}, fieldConfig: { defaults: {}, overrides: [] } },
    }
    const element = this.#addElement({
      kind: 'Panel',
      spec: { id: 0, title: '', description: '', links: [], data, vizConfig },
    })

    grid.items.push(
      grid.hasPlaces
        ? { kind: 'GridLayoutItem', spec: { ...positionOf(freePlace(grid.items.map(placeOf))), element } }
        : { kind: 'AutoGridLayoutItem', spec: { element } },
    )
    return `elements/${element.name}`
  }

  duplicate(path: string): string {
    const { element: original, grid, item } = this.#locate(path)
    const element = this.#addElement(structuredClone(original))
    const spec = { ...structuredClone(specOf(item)), element }
    grid.items.splice(grid.items.indexOf(item) + 1, 0, { ...item, spec })
    if (grid.hasPlaces) this.#arrange(grid, compacted)
    return `elements/${element.name}`
  }

  remove(path: string): void {
    const { grid, item } = this.#locate(path)
    removeWhere(grid.items, (candidate) => candidate === item)
    delete objectAt(this.#root, 'elements')[panelNameOf(item)]
  }

  place(path: string, place: Place): string {
    const { grid, item } = this.#locate(path)
    if (!grid.hasPlaces) throw cannotEdit('this panel is in an automatic layout, which decides its place and size')
    this.#arrange(grid, (items) => rearranged(items, (placed) => placed.item === item, place))
    return path
  }

  move(path: string, row: number, place: Place): string {
    const { grid, item } = this.#locate(path)
    const target = this.#gridOfRow(row)
    if (target === null) throw cannotEdit(`it has no row ${row} that can hold panels`)
    removeWhere(grid.items, (candidate) => candidate === item)
    if (grid.hasPlaces) this.#arrange(grid, compacted)

    // The item takes the form of its new grid: it gets a place, or loses it in an automatic layout
    item['kind'] = target.hasPlaces ? 'GridLayoutItem' : 'AutoGridLayoutItem'
    target.items.push(item)
    const isOther = (placed: Placed): boolean => placed.item !== item
    if (target.hasPlaces) this.#arrange(target, (items) => inserted(items.filter(isOther), { item, place }))
    else for (const key of Object.keys(positionOf(place))) delete specOf(item)[key]
    return path
  }

  /** Repeats a panel for each value of a variable; '' ends that. Undefined settings stay as they are. */
  repeat(path: string, { variable, direction, maxPerRow }: RepeatChange): void {
    const { grid, item } = this.#locate(path)
    if (variable === '') {
      delete specOf(item)['repeat']
      return
    }
    const arrangesCopies = direction !== undefined || maxPerRow !== undefined
    if (!grid.hasPlaces && arrangesCopies)
      throw cannotEdit('this panel is in an automatic layout, which decides the places of its copies')

    const repeat = objectAt(item, 'spec', 'repeat')
    repeat['mode'] = 'variable'
    repeat['value'] = variable ?? repeat['value']
    if (grid.hasPlaces) repeat['direction'] = direction ?? repeat['direction'] ?? 'h'
    repeat['maxPerRow'] = maxPerRow ?? repeat['maxPerRow']
  }

  /** Adds a row of the kind that the layout already has. A plain grid becomes a RowsLayout. */
  addRow(title: string): void {
    const layout = objectAt(this.#root, 'layout')
    const children = childrenOf(layout)
    const spec = { title, layout: { kind: 'GridLayout', spec: { items: [] } } }
    const row = { kind: 'RowsLayoutRow', spec: { ...spec, collapse: false } }

    if (layout['kind'] === 'TabsLayout') children.push({ kind: 'TabsLayoutTab', spec })
    else if (layout['kind'] === 'RowsLayout') children.push(row)
    else if (gridRowsAmong(children).length > 0) {
      children.push({
        kind: 'GridLayoutRow',
        spec: { y: bottomOf(children.map(placeOf)), collapsed: false, title, elements: [] },
      })
      this.#stackGridRows()
    } else {
      // As in Grafana, the panels above the first row get a row without a title
      const above = { kind: 'RowsLayoutRow', spec: { title: '', collapse: false, hideHeader: true, layout } }
      this.#root['layout'] = { kind: 'RowsLayout', spec: { rows: children.length === 0 ? [row] : [above, row] } }
    }
  }

  renameRow(row: number, title: string): void {
    specOf(this.#requireTitle(row).row)['title'] = title
  }

  collapseRow(rowNumber: number, isCollapsed: boolean): void {
    const { row, layout } = this.#requireTitle(rowNumber)
    if (layout['kind'] === 'TabsLayout') throw cannotEdit('this row is a tab in Grafana, which cannot be collapsed')
    // The key is spelled differently in a GridLayoutRow
    specOf(row)[layout['kind'] === 'RowsLayout' ? 'collapse' : 'collapsed'] = isCollapsed
  }

  repeatRow(row: number, variable: string): void {
    specOf(this.#requireTitle(row).row)['repeat'] = variable === '' ? undefined : { mode: 'variable', value: variable }
  }

  moveRow(rowNumber: number, targetNumber: number): void {
    const { row, layout } = this.#requireTitle(rowNumber)
    const target = this.#requireTitle(targetNumber)
    if (target.layout !== layout) throw cannotEdit('rows within other rows or tabs can only move among each other')

    const children = childrenOf(layout)
    const newIndex = children.indexOf(target.row)
    const gridRows = gridRowsAmong(children)
    children.splice(children.indexOf(row), 1)
    children.splice(newIndex, 0, row)
    if (gridRows.length === 0) return

    // GridLayoutRows are ordered by y, not by the list. Number them in the new order, and then space them out
    const reordered = gridRows.toSpliced(gridRows.indexOf(row), 1).toSpliced(gridRows.indexOf(target.row), 0, row)
    for (const [y, gridRow] of reordered.entries()) specOf(gridRow)['y'] = y
    this.#stackGridRows()
  }

  removeRow(rowNumber: number, keepsPanels: boolean): void {
    const { row, layout } = this.#requireTitle(rowNumber)
    if (partsOf(recordOf(specOf(row)['layout'])).some(isTitle))
      throw cannotEdit('this row contains other rows or tabs. Delete those first')

    const panels = compacted(panelsAmong(this.#gridOfRow(rowNumber)?.items))
    const above = this.#gridOfRow(rowNumber - 1)
    if (keepsPanels && panels.length > 0 && above === null) {
      if (layout['kind'] === 'TabsLayout')
        throw cannotEdit('this row is a tab in Grafana, and there is no row above it for its panels')
      // No grid above can take the panels, so the row stays and only loses its title
      Object.assign(specOf(row), { hideHeader: true, collapse: false })
      return
    }

    // Move the panels below those of the row above, or delete them
    const top = bottomOf(panelsAmong(above?.items).map(({ place }) => place))
    for (const { item, place } of panels) {
      const path = `elements/${panelNameOf(item)}`
      const [x, y, width, height] = place
      if (keepsPanels) this.move(path, rowNumber - 1, [x, top + y, width, height])
      else this.remove(path)
    }

    removeWhere(childrenOf(layout), (child) => child === row)
    // A layout without rows could not take a new panel
    if (childrenOf(layout).length === 0) Object.assign(layout, { kind: 'GridLayout', spec: { items: [] } })
  }

  setVariable(name: string, type: VariableType, text: string): Mutable {
    const list = listAt(this.#root, 'variables')
    let variable = list.map(mutable).find((existing) => specOf(existing)['name'] === name)
    if (variable === undefined) {
      const querySettings = type === 'query' ? { refresh: 'onTimeRangeChanged', sort: 'alphabeticalAsc' } : {}
      variable = { kind: variableKinds[type], spec: { name, ...querySettings } }
      list.push(variable)
    }
    variable['kind'] = variableKinds[type]

    const spec = specOf(variable)
    if (type !== 'query') return Object.assign(spec, { query: text })
    if (!('spec' in recordOf(spec['query']))) spec['query'] = dataQuery()
    objectAt(spec, 'query', 'spec')['query'] = text
    return spec
  }

  variable(name: string): ReturnType<Format['variable']> {
    const variable = listOf(this.#root['variables'])
      .map(mutable)
      .find((other) => specOf(other)['name'] === name)
    if (variable === undefined) return null
    return { type: classicVariableTypes[textOf(variable['kind'])] ?? '', spec: specOf(variable) }
  }

  removeVariable(name: string): void {
    removeWhere(listAt(this.#root, 'variables'), (variable) => specOf(variable)['name'] === name)
  }

  #requireTitle(row: number): Title {
    const title = partsOf(recordOf(this.#root['layout'])).filter(isTitle)[row - 1]
    if (title === undefined) throw noRow(row)
    return title
  }

  /** The grid directly below a row's title; null if there is none, as in a row that contains other rows. */
  #gridOfRow(row: number): Grid | null {
    const parts = partsOf(recordOf(this.#root['layout']))
    // By row number, the index of the part that follows the row's title. Row 0 has no title, and begins the page
    const startIndexes = [0, ...parts.flatMap((part, i) => (isTitle(part) ? [i + 1] : []))]
    const startIndex = startIndexes[row]
    if (startIndex === undefined) return null

    const part = parts[startIndex]
    return part !== undefined && isGrid(part) ? part : null
  }

  /** A panel's definition in `elements`, the item that refers to it, and the grid with that item. */
  #locate(path: string): Readonly<{ element: Mutable; grid: Grid; item: Mutable }> {
    const elements = mutable(this.#root['elements'])
    for (const grid of gridsOf(recordOf(this.#root['layout']))) {
      const item = grid.items.find((candidate) => `elements/${panelNameOf(candidate)}` === path)
      if (item !== undefined && Object.hasOwn(elements, panelNameOf(item)))
        return { element: mutable(elements[panelNameOf(item)]), grid, item: mutable(item) }
    }
    throw noPanel(path)
  }

  /** Gives new places to the panels of a grid. */
  #arrange(grid: Grid, arrangePanels: (panels: readonly Placed[]) => readonly Placed[]): void {
    for (const { item, place } of arrangePanels(panelsAmong(grid.items))) Object.assign(specOf(item), positionOf(place))
    this.#stackGridRows()
  }

  /** Moves GridLayoutRows down if the panels above them need the room. A title is one grid line high. */
  #stackGridRows(): void {
    const heightOf = (items: unknown): number => bottomOf(panelsAmong(items).map(({ place }) => place))
    for (const { items } of gridsOf(recordOf(this.#root['layout']))) {
      let top = heightOf(items)
      for (const row of gridRowsAmong(items)) {
        top = Math.max(top, topOf(row))
        specOf(row)['y'] = top
        top += 1 + heightOf(specOf(row)['elements'])
      }
    }
  }

  /** Adds an element with a new id, and returns a reference to it. */
  #addElement(element: Mutable): Readonly<{ kind: string; name: string }> {
    const elements = objectAt(this.#root, 'elements')
    const id = nextId(Object.values(elements).map(specOf))
    let name = `panel-${id}`
    while (name in elements) name += '-copy'
    specOf(element)['id'] = id
    elements[name] = element
    return { kind: 'ElementReference', name }
  }
}
