// Edits the format that Grafana writes since version 13: panels are in `elements`, and a tree of layouts refers to them by name.
import { compacted, inserted, rearranged, type Place } from '../../../protocols/http/dashboard-grid.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, type Json } from '../json.ts'
import {
  bottomOf,
  cannotEdit,
  freePlace,
  listAt,
  mutable,
  nextId,
  noPanel,
  objectAt,
  removeWhere,
  type EditablePanel,
  type Format,
  type Mutable,
} from './format.ts'

const specOf = (owner: unknown): Mutable => mutable(mutable(owner)['spec'])
const nameIn = (item: unknown): string => textOf(recordOf(specOf(item)['element'])['name'])

function placeOf(item: unknown): Place {
  const { x, y, width, height } = specOf(item)
  return [numberOf(x) ?? 0, numberOf(y) ?? 0, numberOf(width) ?? 12, numberOf(height) ?? 8]
}
const positionOf = ([x, y, width, height]: Place): Json => ({ x, y, width, height })

/** The items of one layout. Unless they have places, they get equal sizes. */
type Grid = Readonly<{ items: unknown[]; hasPlaces: boolean }>

/** In the first versions of the format, a grid could have rows among its items. */
const rowsAmong = (items: unknown): readonly Json[] =>
  recordsOf(items)
    .filter(({ kind }) => kind === 'GridLayoutRow')
    .toSorted((a, b) => placeOf(a)[1] - placeOf(b)[1])

/** The grids of a layout and the titles of its rows, in the order of the page. */
function partsOf(layout: Json): readonly (Grid | 'title')[] {
  const spec = specOf(layout)
  if (layout['kind'] === 'RowsLayout' || layout['kind'] === 'TabsLayout')
    return recordsOf(spec['rows'] ?? spec['tabs'])
      .map(specOf)
      .flatMap((row) => [...(row['hideHeader'] === true ? [] : ['title' as const]), ...partsOf(recordOf(row['layout']))])
  const grid = (items: unknown): readonly Grid[] =>
    Array.isArray(items) ? [{ items, hasPlaces: layout['kind'] !== 'AutoGridLayout' }] : []
  return [...grid(spec['items']), ...rowsAmong(spec['items']).flatMap((row) => ['title' as const, ...grid(specOf(row)['elements'])])]
}

const gridsOf = (layout: Json): readonly Grid[] => partsOf(layout).filter((part) => part !== 'title')

export class ResourceFormat implements Format {
  readonly #root: Mutable

  constructor(root: Mutable) {
    this.#root = root
  }

  setUid(uid: string): void {
    this.#root['uid'] = uid
  }

  panel(path: string): EditablePanel {
    return new ResourcePanel(this.#locate(path).element)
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
    const element = this.#insert({ kind: 'Panel', spec: { id: 0, title: '', description: '', links: [], data, vizConfig } })
    grid.items.push(
      grid.hasPlaces
        ? { kind: 'GridLayoutItem', spec: { ...positionOf(freePlace(grid.items.map(placeOf))), element } }
        : { kind: 'AutoGridLayoutItem', spec: { element } },
    )
    return `elements/${element.name}`
  }

  duplicate(path: string): string {
    const { element: original, grid, item } = this.#locate(path)
    const element = this.#insert(structuredClone(original))
    const spec = { ...structuredClone(specOf(item)), element }
    grid.items.splice(grid.items.indexOf(item) + 1, 0, { ...item, spec })
    if (grid.hasPlaces) this.#arrange(grid, compacted)
    return `elements/${element.name}`
  }

  remove(path: string): void {
    const { grid, item } = this.#locate(path)
    removeWhere(grid.items, (one) => one === item)
    delete objectAt(this.#root, 'elements')[nameIn(item)]
  }

  place(path: string, place: Place): string {
    const { grid, item } = this.#locate(path)
    if (!grid.hasPlaces) throw cannotEdit('this panel is in an automatic layout, which decides its place and size')
    this.#arrange(grid, (items) => rearranged(items, (one) => one.item === item, place))
    return path
  }

  move(path: string, row: number, place: Place): string {
    const { grid, item } = this.#locate(path)
    const parts = partsOf(recordOf(this.#root['layout']))
    const starts = [0, ...parts.flatMap((part, i) => (part === 'title' ? [i + 1] : []))]
    const target = parts[starts[row] ?? -1]
    if (target === undefined || target === 'title') throw cannotEdit(`it has no row ${row} that can hold panels`)
    removeWhere(grid.items, (one) => one === item)
    if (grid.hasPlaces) this.#arrange(grid, compacted)
    item['kind'] = target.hasPlaces ? 'GridLayoutItem' : 'AutoGridLayoutItem'
    target.items.push(item)
    const isOther = (one: Placed): boolean => one.item !== item
    if (target.hasPlaces) this.#arrange(target, (items) => inserted(items.filter(isOther), { item, place }))
    else for (const key of Object.keys(positionOf(place))) delete specOf(item)[key]
    return path
  }

  setVariable(name: string, text: string): Mutable {
    const list = listAt(this.#root, 'variables')
    let variable = list.map(mutable).find((one) => specOf(one)['name'] === name)
    if (variable === undefined) list.push((variable = { kind: '', spec: { name, refresh: 'onTimeRangeChanged', sort: 'alphabeticalAsc' } }))
    variable['kind'] = 'QueryVariable'
    const spec = specOf(variable)
    if (!('spec' in recordOf(spec['query']))) spec['query'] = dataQuery()
    objectAt(spec, 'query', 'spec')['query'] = text
    return spec
  }

  removeVariable(name: string): void {
    removeWhere(listAt(this.#root, 'variables'), (one) => specOf(one)['name'] === name)
  }

  #locate(path: string): Readonly<{ element: Mutable; grid: Grid; item: Mutable }> {
    const elements = mutable(this.#root['elements'])
    for (const grid of gridsOf(recordOf(this.#root['layout']))) {
      const item = grid.items.find((one) => `elements/${nameIn(one)}` === path)
      if (item !== undefined && Object.hasOwn(elements, nameIn(item)))
        return { element: mutable(elements[nameIn(item)]), grid, item: mutable(item) }
    }
    throw noPanel(path)
  }

  /** Gives new places to the panels of a grid. Rows among the items of a grid move down if the panels above them need the room. */
  #arrange(grid: Grid, arranged: (panels: readonly Placed[]) => readonly Placed[]): void {
    for (const { item, place } of arranged(panelsAmong(grid.items))) Object.assign(specOf(item), positionOf(place))
    const heightOf = (items: unknown): number => bottomOf(panelsAmong(items).map(({ place }) => place))
    for (const { items } of gridsOf(recordOf(this.#root['layout']))) {
      let top = heightOf(items)
      for (const row of rowsAmong(items)) {
        top = Math.max(top, placeOf(row)[1])
        specOf(row)['y'] = top
        top += 1 + heightOf(specOf(row)['elements'])
      }
    }
  }

  /** Adds an element with a new id, and returns a reference to it. */
  #insert(element: Mutable): Readonly<{ kind: string; name: string }> {
    const elements = objectAt(this.#root, 'elements')
    const id = nextId(Object.values(elements).map(specOf))
    let name = `panel-${id}`
    while (name in elements) name += '-copy'
    specOf(element)['id'] = id
    elements[name] = element
    return { kind: 'ElementReference', name }
  }
}

type Placed = Readonly<{ item: unknown; place: Place }>
const panelsAmong = (items: unknown): readonly Placed[] =>
  listOf(items)
    .filter((item) => nameIn(item) !== '')
    .map((item) => ({ item, place: placeOf(item) }))

const dataQuery = (): Mutable => ({ kind: 'DataQuery', group: 'prometheus', version: 'v0', spec: {} })

class ResourcePanel implements EditablePanel {
  readonly json: Mutable

  constructor(json: Mutable) {
    this.json = json
  }

  get type(): string {
    const { group, kind } = recordOf(specOf(this.json)['vizConfig'])
    return textOf(group ?? kind)
  }

  /** The first versions of the format have the type in `kind`. */
  set type(type: string) {
    const config = objectAt(this.json, 'spec', 'vizConfig')
    config['group' in config ? 'group' : 'kind'] = type
  }

  get queries(): EditablePanel['queries'] {
    const queries = listOf(specOf(specOf(this.json)['data'])['queries']).map(specOf)
    return queries.map(({ refId, query }) => ({ ref: textOf(refId), spec: specOf(query) }))
  }

  setTitle(title: string): void {
    objectAt(this.json, 'spec')['title'] = title
  }

  setUnit(unit: string): void {
    this.fieldDefaults()['unit'] = unit || undefined
  }

  fieldDefaults(): Mutable {
    return objectAt(this.json, 'spec', 'vizConfig', 'spec', 'fieldConfig', 'defaults')
  }

  options(): Mutable {
    return objectAt(this.json, 'spec', 'vizConfig', 'spec', 'options')
  }

  addQuery(ref: string): void {
    const query = { ...dataQuery(), ...structuredClone(recordOf(specOf(this.#queries.at(-1))['query'])), spec: { expr: '' } }
    this.#queries.push({ kind: 'PanelQuery', spec: { refId: ref, hidden: false, query } })
  }

  removeQuery(index: number): void {
    this.#queries.splice(index, 1)
  }

  get #queries(): unknown[] {
    return listAt(objectAt(this.json, 'spec', 'data', 'spec'), 'queries')
  }
}
