// Edits a dashboard in Grafana's classic format, by changing its parsed JSON in place. format.ts describes the methods.
//
// The top-level list `panels` has both panels and rows. A row is a title, one grid line high. The panels of an open row
// are in the top-level list, and belong to it only by their position below it. A collapsed row has its panels in a list
// of its own. So the path of a panel is `panels/3` or `panels/3/panels/0`. Rows count from 1, and 0 is the area above
// the first row. A `Place` is [x, y, width, height] in a grid of 24 columns.
//
// The oldest variant of the format has `rows` without positions. It is converted when an edit needs positions.
//
// The grid functions lay out the panels of one row, from y = 0: `compacted` removes vertical gaps and overlaps,
// `rearranged` also moves one panel, and `inserted` adds one. `allPanels` lists panels and rows in the order of the
// page, and `pathOf` gives the path of each. These are copies, so edits look up the original by its path.
import type { RepeatChange, VariableType } from '../../../../protocols/http/dashboards/edits.ts'
import {
  bottomOf,
  compacted,
  freePlace,
  gridColumns,
  inserted,
  rearranged,
  type Place,
} from '../../../../protocols/http/dashboards/grid.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, type Json } from '../json.ts'
import { pathOf } from '../panel-paths.ts'
import { allPanels } from '../rows.ts'
import { libraryModelOf } from '../exports.ts'
import { sourceClassifierFor } from '../sources.ts'
import { ClassicPanel } from './classic-panel.ts'
import {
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

/** The size of a panel without a `gridPos`, in columns and lines of the grid. */
const defaultSize = { width: 12, height: 8 }
const rowHeight = 1
/** Grafana's numbers for a new query variable: it is refreshed when the time range changes, and sorted by alphabet. */
const queryVariableDefaults = { refresh: 2, sort: 1 }

const isRow = (panel: Json): boolean => panel['type'] === 'row'

function placeOf(panel: Json): Place {
  const { x, y, w, h } = recordOf(panel['gridPos'])
  const defaultHeight = isRow(panel) ? rowHeight : defaultSize.height
  return [numberOf(x) ?? 0, numberOf(y) ?? 0, numberOf(w) ?? defaultSize.width, numberOf(h) ?? defaultHeight]
}

function topOf(panel: Json): number {
  const [, y] = placeOf(panel)
  return y
}

function setPlace(panel: Mutable, [x, y, w, h]: Place): void {
  Object.assign(objectAt(panel, 'gridPos'), { h, w, x, y })
}

const movedDown = ([x, y, width, height]: Place, lines: number): Place => [x, lines + y, width, height]

/** The index in a path such as `panels/3`; null if the path does not lead to an entry of the top-level list. */
function topLevelIndex(path: string): number | null {
  const [, index] = /^panels\/(\d+)$/.exec(path) ?? []
  return index === undefined ? null : Number(index)
}

/** Moves panels up or down together, so that the highest begins at the line `top`. */
function shiftTo(top: number, panels: readonly Mutable[]): void {
  const shift = top - panels.reduce((highest, panel) => Math.min(highest, topOf(panel)), Infinity)
  if (shift !== 0) for (const panel of panels) objectAt(panel, 'gridPos')['y'] = topOf(panel) + shift
}

/** A panel, and the list of the JSON that contains it. */
type Located = Readonly<{ path: string; list: unknown[]; panel: Mutable }>
type Placed = Readonly<{ panel: Mutable; place: Place }>
/**
 * A row with its panels; `row` is null if they have no title. `list` is the list of the JSON that contains the panels:
 * that of a collapsed row, or the top-level one. It is null if the section has no panels.
 */
type Section = { readonly row: Mutable | null; list: unknown[] | null; panels: readonly Placed[] }

/**
 * Lays out all sections again after a panel has moved into `target`, because a panel belongs to an open row only by its
 * y. The panels of a collapsed row take no room, and keep their places unless that row is the target.
 */
function layOutAfterMove(sections: readonly Section[], target: Section, topLevel: readonly unknown[]): void {
  let top = 0
  for (const section of sections) {
    if (section.row !== null) {
      objectAt(section.row, 'gridPos')['y'] = top
      top += rowHeight
    }
    const takesRoom = section.list === topLevel
    if (!takesRoom && section !== target) continue

    const panels = compacted(section.panels)
    for (const { panel, place } of panels) setPlace(panel, movedDown(place, top))
    if (takesRoom) top += bottomOf(panels.map(({ place }) => place))
  }
}

export class ClassicFormat implements Format {
  readonly #root: Mutable

  constructor(root: Mutable) {
    this.#root = root
  }

  setUid(uid: string): void {
    this.#root['uid'] = uid
    // `id` is the key in Grafana's database. With the old one, Grafana would mistake this copy for the original
    if (typeof this.#root['id'] === 'number') this.#root['id'] = null
  }

  time(): Mutable {
    return objectAt(this.#root, 'time')
  }

  panel(path: string): EditablePanel {
    const { panel } = this.#locate(path)
    // For a reference to a library panel, edit the definition that the file includes
    return new ClassicPanel(libraryModelOf(panel, this.#root) ?? panel)
  }

  add(): string {
    this.#convertOldRows()
    const panel = { id: nextId(allPanels(this.#root)), type: 'timeseries', title: '', datasource: this.#datasource() }
    const list = listAt(this.#root, 'panels')

    // A row takes the full width, whatever its `gridPos` says
    const occupiedBy = (entry: Json): Place =>
      isRow(entry) ? [0, topOf(entry), gridColumns, rowHeight] : placeOf(entry)
    setPlace(panel, freePlace(recordsOf(list).map(occupiedBy)))
    list.push(panel)
    return `panels/${list.length - 1}`
  }

  duplicate(givenPath: string): string {
    const { path, list, panel } = this.#locate(this.#convertOldRows(givenPath))
    const copyIndex = list.indexOf(panel) + 1
    const copy = { ...structuredClone(panel), id: nextId(allPanels(this.#root)) }
    list.splice(copyIndex, 0, copy)
    // The copy has the place of the original, so resolve the overlap
    this.#arrangeRowOf(path, compacted)
    return path.replace(/\d+$/, String(copyIndex))
  }

  remove(path: string): void {
    const { list, panel } = this.#locate(path)
    list.splice(list.indexOf(panel), 1)
  }

  place(givenPath: string, place: Place): string {
    const { path, panel } = this.#locate(this.#convertOldRows(givenPath))
    this.#arrangeRowOf(path, (panels) => rearranged(panels, (entry) => entry.panel === panel, place))
    return path
  }

  move(givenPath: string, row: number, place: Place): string {
    const { list, panel } = this.#locate(this.#convertOldRows(givenPath))
    const topLevel = listAt(this.#root, 'panels')
    const sections = this.#sections()
    const target = sections[row]
    if (target === undefined) throw noRow(row)

    list.splice(list.indexOf(panel), 1)
    for (const section of sections) section.panels = section.panels.filter((entry) => entry.panel !== panel)

    // In the JSON, the panel goes after the target's last panel, or else directly after its row
    target.list ??= target.row?.['collapsed'] === true ? listAt(target.row, 'panels') : topLevel
    const predecessor = target.panels.at(-1)?.panel ?? target.row
    const index = target.list.indexOf(predecessor) + 1
    target.list.splice(index, 0, panel)
    target.panels = inserted(target.panels, { panel, place })

    layOutAfterMove(sections, target, topLevel)
    return target.list === topLevel ? `panels/${index}` : `panels/${topLevel.indexOf(target.row)}/panels/${index}`
  }

  /** Repeats a panel for each value of a variable; '' ends that. Undefined settings stay as they are. */
  repeat(path: string, { variable, direction, maxPerRow }: RepeatChange): void {
    const { panel } = this.#locate(path)
    if (variable === '') {
      Object.assign(panel, { repeat: undefined, repeatDirection: undefined, maxPerRow: undefined })
      return
    }
    panel['repeat'] = variable ?? panel['repeat']
    panel['repeatDirection'] = direction ?? panel['repeatDirection'] ?? 'h'
    panel['maxPerRow'] = maxPerRow ?? panel['maxPerRow']
  }

  addRow(title: string): void {
    this.#convertOldRows()
    const list = listAt(this.#root, 'panels')
    const gridPos = { h: rowHeight, w: gridColumns, x: 0, y: bottomOf(recordsOf(list).map(placeOf)) }
    list.push({ id: nextId(allPanels(this.#root)), type: 'row', title, collapsed: false, gridPos, panels: [] })
  }

  renameRow(row: number, title: string): void {
    const json = this.#oldRow(row) ?? this.#requireRow(row).json
    json['title'] = title
  }

  collapseRow(row: number, isCollapsed: boolean): void {
    const oldRow = this.#oldRow(row)
    if (oldRow !== null) {
      // The oldest variant shows titles only if a row is collapsed or has `showTitle`. Without `showTitle`, opening the
      // row could hide its title
      Object.assign(oldRow, { collapse: isCollapsed, showTitle: true })
      return
    }

    const { sections, section, json } = this.#requireRow(row)
    json['collapsed'] = isCollapsed
    json['panels'] = isCollapsed ? section.panels.map(({ panel }) => panel) : []
    this.#stackSections(sections)
  }

  repeatRow(row: number, variable: string): void {
    const json = this.#oldRow(row) ?? this.#requireRow(row).json
    json['repeat'] = variable || undefined
  }

  moveRow(row: number, newRow: number): void {
    this.#requireRow(newRow)
    const { sections, section } = this.#requireRow(row)
    this.#stackSections(sections.toSpliced(row, 1).toSpliced(newRow, 0, section))
  }

  removeRow(row: number, keepsPanels: boolean): void {
    const { sections, section } = this.#requireRow(row)
    const above = sections[row - 1]!
    if (keepsPanels) {
      // Append the panels to the section above
      const belowTitle = topOf(above.row ?? {}) + rowHeight
      const top = above.panels.length === 0 ? belowTitle : bottomOf(above.panels.map(({ place }) => place))
      const movedPanels = section.panels.map(({ panel }) => panel)
      shiftTo(top, movedPanels)
      above.panels = [...above.panels, ...section.panels]
      if (above.row?.['collapsed'] === true) above.row['panels'] = above.panels.map(({ panel }) => panel)
    }
    this.#stackSections(sections.toSpliced(row, 1))
  }

  setVariable(name: string, type: VariableType, query: string): Mutable {
    const list = listAt(objectAt(this.#root, 'templating'), 'list')
    let variable = list.map(mutable).find((existing) => existing['name'] === name)
    if (variable === undefined) {
      const querySettings = type === 'query' ? { datasource: this.#datasource(), ...queryVariableDefaults } : {}
      variable = { name, type, ...querySettings }
      list.push(variable)
    }

    variable['type'] = type === 'text' ? 'textbox' : type
    // Depending on Grafana's version, the query is a string or an object, and is repeated in `definition`
    if (type === 'query' && typeof variable['query'] === 'object') objectAt(variable, 'query')['query'] = query
    else variable['query'] = query
    if ('definition' in variable) variable['definition'] = query
    return variable
  }

  variable(name: string): ReturnType<Format['variable']> {
    const variables = listOf(recordOf(this.#root['templating'])['list']).map(mutable)
    const spec = variables.find((variable) => variable['name'] === name)
    return spec === undefined ? null : { type: textOf(spec['type']), spec }
  }

  removeVariable(name: string): void {
    removeWhere(listAt(objectAt(this.#root, 'templating'), 'list'), (variable) => variable['name'] === name)
  }

  #locate(path: string): Located {
    // `panels/3`, or within a row `panels/3/panels/0` or `rows/3/panels/0`
    const match = /^(?:(panels|rows)\/(\d+)\/)?panels\/(\d+)$/.exec(path)
    if (match === null) throw noPanel(path)
    const [, rowListKey, rowIndex, panelIndex] = match

    const owner = rowListKey === undefined ? this.#root : mutable(listOf(this.#root[rowListKey])[Number(rowIndex)])
    const list = listOf(owner['panels']) as unknown[]
    const panel = mutable(list[Number(panelIndex)])
    if (!list.includes(panel) || isRow(panel)) throw noPanel(path)
    return { path, list, panel }
  }

  /** The entry of `rows` in the oldest variant of the format; null if the file has top-level panels instead. */
  #oldRow(row: number): Mutable | null {
    if (recordsOf(this.#root['panels']).length > 0) return null
    if (allPanels(this.#root).filter(isRow)[row - 1] === undefined) throw noRow(row)
    return mutable(recordsOf(this.#root['rows'])[row - 1])
  }

  /** The section and the JSON of a row, together with all sections. Throws if there is no such row. */
  #requireRow(row: number): Readonly<{ sections: readonly Section[]; section: Section; json: Mutable }> {
    this.#convertOldRows()
    const sections = this.#sections()
    const section = sections[row]
    if (section === undefined || section.row === null) throw noRow(row)
    return { sections, section, json: section.row }
  }

  /**
   * Rebuilds the top-level list from these sections after an edit of rows, one below the other. Unlike
   * `layOutAfterMove`, it only shifts a section's panels together. Panels in a collapsed row's own list take no room.
   */
  #stackSections(sections: readonly Section[]): void {
    const oldOrder = listOf(this.#root['panels'])
    let top = 0
    this.#root['panels'] = sections.flatMap(({ row, panels }) => {
      const collapsedPanels = new Set(listOf(row?.['panels']))
      const openPanels = panels.flatMap(({ panel }) => (collapsedPanels.has(panel) ? [] : [panel]))
      if (row !== null) {
        shiftTo(top, [row])
        top += rowHeight
      }
      shiftTo(top, openPanels)
      top = Math.max(top, bottomOf(openPanels.map(placeOf)))

      // Keep the order of the file, for a small diff, unless panels have just come out of a collapsed row
      const ordered = openPanels.every((panel) => oldOrder.includes(panel))
        ? openPanels.toSorted((a, b) => oldOrder.indexOf(a) - oldOrder.indexOf(b))
        : openPanels
      return row === null ? ordered : [row, ...ordered]
    })
  }

  /** In the order of the page, beginning with the panels above the first row. */
  #sections(): readonly Section[] {
    const topLevel = listOf(this.#root['panels'])
    const groups: { row: Mutable | null; members: Located[] }[] = [{ row: null, members: [] }]
    for (const entry of allPanels(this.#root)) {
      if (isRow(entry)) {
        // `allPanels` invents a row without a path for top-level panels that follow a collapsed row. Its `row` is null
        const index = topLevelIndex(pathOf(entry))
        groups.push({ row: index === null ? null : mutable(topLevel[index]), members: [] })
      } else groups.at(-1)!.members.push(this.#locate(pathOf(entry)))
    }
    return groups.map(({ row, members }) => ({
      row,
      list: members.at(-1)?.list ?? null,
      panels: members.map(({ panel }) => ({ panel, place: placeOf(panel) })),
    }))
  }

  /** Gives new places to the panels of the row that has this panel. If the row has grown, later rows move down. */
  #arrangeRowOf(
    path: string,
    arrange: <T extends Located & Readonly<{ place: Place }>>(panels: readonly T[]) => readonly T[],
  ): void {
    // The entries are in the order of the page, so the row's panels lie between the nearest rows around this panel
    const entries = allPanels(this.#root)
    const index = entries.findIndex((entry) => pathOf(entry) === path)
    const start = entries.findLastIndex((entry, i) => i < index && isRow(entry)) + 1
    const nextRowIndex = entries.findIndex((entry, i) => i > index && isRow(entry))
    const end = nextRowIndex < 0 ? entries.length : nextRowIndex
    const panels = entries.slice(start, end).map((entry) => ({ ...this.#locate(pathOf(entry)), place: placeOf(entry) }))

    // `arrange` returns places that begin at y = 0, which are moved down to where the row's panels begin
    const highestPanelTop = panels.reduce((highest, { place: [, y] }) => Math.min(highest, y), Infinity)
    const belowTitle = start === 0 ? 0 : topOf(entries[start - 1]!) + rowHeight
    const top = Math.max(highestPanelTop, belowTitle)
    const arranged = arrange(panels)
    for (const { panel, place } of arranged) setPlace(panel, movedDown(place, top))

    // The panels in a collapsed row take no room, so nothing has to move for them
    const topLevel = listOf(this.#root['panels'])
    if (!panels.some(({ list }) => list === topLevel)) return

    this.#pushDown(entries.slice(end), top + bottomOf(arranged.map(({ place }) => place)))
  }

  /**
   * If the first of these rows and panels begins above the line `top`, moves all top-level ones down to begin there.
   */
  #pushDown(following: readonly Json[], top: number): void {
    const topLevel = listOf(this.#root['panels'])
    const toMove = following.flatMap((entry) => {
      const index = topLevelIndex(pathOf(entry))
      return index === null ? [] : [mutable(topLevel[index])]
    })

    const shift = toMove.length === 0 ? 0 : top - topOf(toMove[0]!)
    if (shift > 0) for (const panel of toMove) objectAt(panel, 'gridPos')['y'] = topOf(panel) + shift
  }

  /**
   * Replaces `rows` by `panels`, as Grafana does when it opens such a file. Returns the path that the panel at `path`
   * has afterwards.
   */
  #convertOldRows(path = ''): string {
    const root = this.#root
    if (recordsOf(root['panels']).length > 0 || !('rows' in root)) return path

    const entries = allPanels(root)
    const panels: Mutable[] = []
    let newRowId = nextId(entries)
    let convertedPath = path
    for (const entry of entries) {
      const withRowFields = isRow(entry) ? { id: newRowId++, ...entry, panels: [] } : entry
      // Copying through JSON drops the path that `allPanels` has attached
      const panel = JSON.parse(JSON.stringify(withRowFields)) as Mutable
      const row = isRow(entry) ? undefined : panels.findLast(isRow)

      let newPath: string
      if (row?.['collapsed'] === true) {
        const inRow = listAt(row, 'panels')
        inRow.push(panel)
        newPath = `panels/${panels.length - 1}/panels/${inRow.length - 1}`
      } else {
        panels.push(panel)
        newPath = `panels/${panels.length - 1}`
      }
      if (pathOf(entry) === path) convertedPath = newPath
    }

    delete root['rows']
    root['panels'] = panels
    return convertedPath
  }

  /**
   * The data source for new panels and variables: the dashboard's data source variable, or else the source of another
   * panel, or else undefined for Grafana's default.
   */
  #datasource(): unknown {
    const classifySource = sourceClassifierFor(this.#root)
    const variables = recordsOf(recordOf(this.#root['templating'])['list'])
    const variable = variables.find(({ type, query }) => type === 'datasource' && query === 'prometheus')
    if (variable !== undefined) return { type: 'prometheus', uid: `\${${textOf(variable['name'])}}` }

    // The data sources of panels that have PromQL queries (`expr`) or name a Prometheus, and of those queries
    const isPrometheus = (source: unknown): boolean => classifySource(source).kind === 'prometheus'
    const candidates = allPanels(this.#root).flatMap(({ datasource, targets }) => {
      const queries = recordsOf(targets).filter((target) => 'expr' in target)
      if (queries.length === 0 && !isPrometheus(datasource)) return []
      return [datasource, ...queries.map((query) => query['datasource'])]
    })

    // Older files have only the name of a source, without its type. Such a source is the second choice
    const isOnlyNamed = (source: unknown): boolean => Boolean(source) && classifySource(source).kind === 'unknown'
    return structuredClone(candidates.find(isPrometheus) ?? candidates.find(isOnlyNamed))
  }
}
