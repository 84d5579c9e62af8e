// Edits Grafana's classic format. Its oldest variant, with `rows`, has no positions, and is converted when an edit needs them.
import { compacted, inserted, rearranged, type Place } from '../../../protocols/http/dashboard-grid.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, type Json } from '../json.ts'
import { migratedPanel } from '../old-panels.ts'
import { pathOf } from '../panel-paths.ts'
import { allPanels } from '../rows.ts'
import { sourcesOf } from '../sources.ts'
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

function placeOf(panel: Json): Place {
  const { x, y, w, h } = recordOf(panel['gridPos'])
  return [numberOf(x) ?? 0, numberOf(y) ?? 0, numberOf(w) ?? 12, numberOf(h) ?? (isRow(panel) ? 1 : 8)]
}
function setPlace(panel: Mutable, [x, y, w, h]: Place): void {
  Object.assign(objectAt(panel, 'gridPos'), { h, w, x, y })
}
const isRow = (panel: Json): boolean => panel['type'] === 'row'

type Located = Readonly<{ path: string; list: unknown[]; panel: Mutable }>
type Placed = Readonly<{ panel: Mutable; place: Place }>
/**
 * The panels below a title, or those without one. `list` is where the file has them: in a collapsed row, or else at the top level.
 * It is null while there are none.
 */
type Section = { readonly row: Mutable | null; list: unknown[] | null; panels: readonly Placed[] }

export class ClassicFormat implements Format {
  readonly #root: Mutable

  constructor(root: Mutable) {
    this.#root = root
  }

  setUid(uid: string): void {
    this.#root['uid'] = uid
    // Grafana would take the number in its database for that of the original
    if (typeof this.#root['id'] === 'number') this.#root['id'] = null
  }

  panel(path: string): EditablePanel {
    return new ClassicPanel(this.#locate(path).panel)
  }

  add(): string {
    this.#convertRows()
    const panel = { id: nextId(allPanels(this.#root)), type: 'timeseries', title: '', datasource: this.#datasource() }
    const list = listAt(this.#root, 'panels')
    setPlace(panel, freePlace(recordsOf(list).map((one) => (isRow(one) ? [0, placeOf(one)[1], 24, 1] : placeOf(one)))))
    return `panels/${list.push(panel) - 1}`
  }

  duplicate(given: string): string {
    const { path, list, panel } = this.#locate(this.#convertRows(given))
    const at = list.indexOf(panel) + 1
    const copy = { ...structuredClone(panel), id: nextId(allPanels(this.#root)) }
    list.splice(at, 0, copy)
    this.#arrange(path, compacted)
    return path.replace(/\d+$/, String(at))
  }

  remove(path: string): void {
    const { list, panel } = this.#locate(path)
    list.splice(list.indexOf(panel), 1)
  }

  place(given: string, place: Place): string {
    const { path, panel } = this.#locate(this.#convertRows(given))
    this.#arrange(path, (panels) => rearranged(panels, (one) => one.panel === panel, place))
    return path
  }

  move(given: string, row: number, place: Place): string {
    const { list, panel } = this.#locate(this.#convertRows(given))
    const outer = listAt(this.#root, 'panels')
    const sections = this.#sections()
    const target = sections[row]
    if (target === undefined) throw cannotEdit(`it has no row ${row}`)
    list.splice(list.indexOf(panel), 1)
    for (const section of sections) section.panels = section.panels.filter((one) => one.panel !== panel)
    target.list ??= target.row?.['collapsed'] === true ? listAt(target.row, 'panels') : outer
    const at = target.list.indexOf(target.panels.at(-1)?.panel ?? target.row) + 1
    target.list.splice(at, 0, panel)
    target.panels = inserted(target.panels, { panel, place })
    // Only its line says to which open row a panel belongs, so all of these get new lines
    let top = 0
    for (const section of sections) {
      if (section.row !== null) objectAt(section.row, 'gridPos')['y'] = top++
      if (section.list !== outer && section !== target) continue
      const panels = compacted(section.panels)
      for (const one of panels) setPlace(one.panel, [one.place[0], top + one.place[1], one.place[2], one.place[3]])
      if (section.list === outer) top += bottomOf(panels.map((one) => one.place))
    }
    return target.list === outer ? `panels/${at}` : `panels/${outer.indexOf(target.row)}/panels/${at}`
  }

  setVariable(name: string, query: string): Mutable {
    const list = listAt(objectAt(this.#root, 'templating'), 'list')
    let variable = list.map(mutable).find((one) => one['name'] === name)
    if (variable === undefined) list.push((variable = { name, type: 'query', datasource: this.#datasource(), refresh: 2, sort: 1 }))
    variable['type'] = 'query'
    if (typeof variable['query'] === 'object') objectAt(variable, 'query')['query'] = query
    else variable['query'] = query
    if ('definition' in variable) variable['definition'] = query
    return variable
  }

  removeVariable(name: string): void {
    removeWhere(listAt(objectAt(this.#root, 'templating'), 'list'), (one) => one['name'] === name)
  }

  #locate(path: string): Located {
    if (!/^((panels|rows)\/\d+\/)?panels\/\d+$/.test(path)) throw noPanel(path)
    const steps = path.split('/')
    const owner = steps.length === 2 ? this.#root : mutable(listOf(this.#root[steps[0]!])[Number(steps[1])])
    const list = listOf(owner['panels']) as unknown[]
    const panel = mutable(list[Number(steps.at(-1))])
    if (!list.includes(panel) || isRow(panel)) throw noPanel(path)
    return { path, list, panel }
  }

  /** In the order of the page, beginning with the panels above the first row. */
  #sections(): readonly Section[] {
    const outer = listOf(this.#root['panels'])
    const groups: { row: Mutable | null; members: Located[] }[] = [{ row: null, members: [] }]
    for (const one of allPanels(this.#root)) {
      const index = /^panels\/(\d+)$/.exec(pathOf(one))?.[1]
      if (isRow(one)) groups.push({ row: index === undefined ? null : mutable(outer[Number(index)]), members: [] })
      else groups.at(-1)!.members.push(this.#locate(pathOf(one)))
    }
    return groups.map(({ row, members }) => ({
      row,
      list: members.at(-1)?.list ?? null,
      panels: members.map(({ panel }) => ({ panel, place: placeOf(panel) })),
    }))
  }

  /** Gives new places to the panels of the row that has this panel. If the row has grown, later rows move down. */
  #arrange(path: string, arrange: <T extends Located & Readonly<{ place: Place }>>(panels: readonly T[]) => readonly T[]): void {
    const all = allPanels(this.#root)
    const at = all.findIndex((one) => pathOf(one) === path)
    const start = all.findLastIndex((one, i) => i < at && isRow(one)) + 1
    const next = all.findIndex((one, i) => i > at && isRow(one))
    const end = next < 0 ? all.length : next
    const panels = all.slice(start, end).map((one) => ({ ...this.#locate(pathOf(one)), place: placeOf(one) }))
    const highest = panels.reduce((top, { place }) => Math.min(top, place[1]), Infinity)
    const top = Math.max(highest, start === 0 ? 0 : placeOf(all[start - 1]!)[1] + 1)
    const arranged = arrange(panels)
    for (const {
      panel,
      place: [x, y, width, height],
    } of arranged)
      setPlace(panel, [x, top + y, width, height])
    // The panels in a collapsed row take no room
    const outer = listOf(this.#root['panels'])
    if (!panels.some(({ list }) => list === outer)) return
    const later = all
      .slice(end)
      .flatMap((one) => (/^panels\/\d+$/.test(pathOf(one)) ? [mutable(outer[Number(pathOf(one).split('/')[1])])] : []))
    const shift = later.length === 0 ? 0 : top + bottomOf(arranged.map(({ place }) => place)) - placeOf(later[0]!)[1]
    if (shift > 0) for (const panel of later) objectAt(panel, 'gridPos')['y'] = placeOf(panel)[1] + shift
  }

  /** Replaces `rows` by `panels`, as Grafana does when it opens such a file. Returns the new path of a panel. */
  #convertRows(path = ''): string {
    const root = this.#root
    if (recordsOf(root['panels']).length > 0 || !('rows' in root)) return path
    const all = allPanels(root)
    const panels: Mutable[] = []
    let [id, moved] = [nextId(all), path]
    for (const one of all) {
      // A copy through JSON has no path
      const panel = JSON.parse(JSON.stringify(isRow(one) ? { id: id++, ...one, panels: [] } : one)) as Mutable
      const row = isRow(one) ? undefined : panels.findLast(isRow)
      const now =
        row?.['collapsed'] === true
          ? `panels/${panels.length - 1}/panels/${listAt(row, 'panels').push(panel) - 1}`
          : `panels/${panels.push(panel) - 1}`
      if (pathOf(one) === path) moved = now
    }
    delete root['rows']
    root['panels'] = panels
    return moved
  }

  /** The data source for new panels and variables: a variable for it, or that of another panel, or else Grafana's default. */
  #datasource(): unknown {
    const sourceOf = sourcesOf(this.#root)
    const variables = recordsOf(recordOf(this.#root['templating'])['list'])
    const variable = variables.find(({ type, query }) => type === 'datasource' && query === 'prometheus')
    if (variable !== undefined) return { type: 'prometheus', uid: `\${${textOf(variable['name'])}}` }
    return structuredClone(allPanels(this.#root).find(({ datasource }) => sourceOf(datasource).kind === 'own')?.['datasource'])
  }
}

class ClassicPanel implements EditablePanel {
  readonly json: Mutable

  constructor(json: Mutable) {
    this.json = json
  }

  get type(): string {
    return textOf(migratedPanel(this.json)['type'])
  }

  set type(type: string) {
    this.#convertKind()
    this.json['type'] = type
  }

  get queries(): EditablePanel['queries'] {
    return listOf(this.json['targets']).map((one) => ({ ref: textOf(mutable(one)['refId']), spec: mutable(one) }))
  }

  setTitle(title: string): void {
    this.json['title'] = title
  }

  setUnit(unit: string): void {
    const { json } = this
    if (json['type'] === 'singlestat') json['format'] = unit || 'none'
    else if (json['type'] === 'graph' && recordsOf(json['yaxes']).length > 0) mutable(listOf(json['yaxes'])[0])['format'] = unit || 'none'
    else this.fieldDefaults()['unit'] = unit || undefined
  }

  fieldDefaults(): Mutable {
    this.#convertKind()
    return objectAt(this.json, 'fieldConfig', 'defaults')
  }

  options(): Mutable {
    this.#convertKind()
    return objectAt(this.json, 'options')
  }

  addQuery(ref: string): void {
    const targets = listAt(this.json, 'targets')
    targets.push({ refId: ref, datasource: structuredClone(mutable(targets.at(-1))['datasource']), expr: '' })
  }

  removeQuery(index: number): void {
    listAt(this.json, 'targets').splice(index, 1)
  }

  /** The old options stay, and are ignored. */
  #convertKind(): void {
    Object.assign(this.json, migratedPanel(this.json))
  }
}
