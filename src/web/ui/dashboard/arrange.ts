// Arranges the panels of a dashboard. Repeated panels are copied for each value of their variable, and overlapping
// panels are moved.
//
// The input is a flat list, in which a row is a panel of kind `row` that is followed by its content. The output has a
// section for each copy of each row.
import { compacted, gridColumns, type Place } from '../../../../protocols/http/dashboards/grid.ts'
import type { PanelData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { largest } from '../../../core/base/extremes.ts'
import { isShown } from './conditions.ts'
import { allValue, type Held, type Scope } from './variables/variables.ts'

export type Placed = Readonly<{
  /** Identifies a copy, also in addresses. */
  key: string
  panel: PanelData
  /** Values of variables for this copy, which override those of the page. */
  scope: Scope
  place: Place
}>
/**
 * The panels below the title of a row, or before the first row. Their positions are relative to the section. Before the
 * first row, `row` is null and `index` is 0. `height` is in lines of the grid.
 */
export type Section = Readonly<{
  key: string
  /** Rows count from 1. */
  index: number
  row: PanelData | null
  scope: Scope
  panels: readonly Placed[]
  height: number
}>

/** Limit of panels, because a file could request millions. */
const panelsMax = 500

/** A row with its panels, and with the rows and tabs inside it. */
type Group = Readonly<{
  /** Numbers all rows, and makes keys unique. */
  serial: number
  /** The number by which edits address the row. It skips the rows of Grafana's new format that have no header. */
  index: number
  row: PanelData | null
  panels: PanelData[]
  inner: Group[]
}>

/** Builds the tree of rows. Its root has the panels before the first row. */
function rowTreeOf(panels: readonly PanelData[]): Group {
  /** The path from the root to the row that was read last. */
  const path: Group[] = [{ serial: 0, index: 0, row: null, panels: [], inner: [] }]
  for (const panel of panels) {
    const previous = path.at(-1)!
    if (panel.kind !== 'row') {
      previous.panels.push(panel)
      continue
    }

    // Only rows of the new format have a `depth`: the number of rows around them. A transparent row has no header
    const isCounted = panel.depth === undefined || !panel.isTransparent
    const index = isCounted ? previous.index + 1 : previous.index
    const group = { serial: previous.serial + 1, index, row: panel, panels: [], inner: [] }

    // Shortens the path so that it ends at the new row's parent
    path.splice(1 + (panel.depth ?? 0))
    path.at(-1)!.inner.push(group)
    path.push(group)
  }
  return path[0]!
}

/**
 * @param isEdited shows every panel and row exactly once, as the file has them.
 * @returns isCut: there are more panels than are shown.
 */
export function arranged(
  panels: readonly PanelData[],
  scope: Scope,
  { isEdited = false } = {},
): Readonly<{ sections: readonly Section[]; isCut: boolean }> {
  const sections: Section[] = []
  let panelCount = 0
  let isCut = false

  /** The visible copies of a panel or row, within one copy of the row around it. */
  const copiesWithin = (outerCopy: Copy, panel: PanelData | null): readonly Copy[] =>
    copiesFor(panel?.repeat ?? '', { ...scope, ...outerCopy.scope })
      .map((copy) => ({ key: outerCopy.key + copy.key, scope: { ...outerCopy.scope, ...copy.scope } }))
      .filter((copy, i) => (isEdited ? i === 0 : isShown(panel?.condition, { ...scope, ...copy.scope })))

  /** Adds a section for each copy of a row, each followed by those of its inner rows. Stops at `panelsMax`. */
  const addSections = (group: Group, outerCopy: Copy): void => {
    for (const copy of copiesWithin(outerCopy, group.row)) {
      isCut ||= sections.length > panelsMax
      if (isCut) return

      const wanted = group.panels.flatMap((panel) => placesOf(panel, copiesWithin(copy, panel)))
      // Closes vertical gaps, and moves overlapping panels down
      const placed = compacted(wanted.slice(0, panelsMax - panelCount))
      isCut = placed.length < wanted.length
      panelCount += placed.length

      const height = Math.max(0, largest(placed.map(({ place: [, y, , panelHeight] }) => y + panelHeight)))
      const showsEmptyRow = group.row !== null && !isCut
      if (placed.length > 0 || showsEmptyRow)
        sections.push({
          key: `${group.serial}${copy.key}`,
          index: group.index,
          row: group.row,
          scope: copy.scope,
          panels: placed,
          height,
        })

      for (const inner of group.inner) addSections(inner, copy)
    }
  }

  addSections(rowTreeOf(panels), unrepeated)
  return { sections, isCut }
}

/** One repetition of a panel or row: the suffix of its key, and the values for which it is repeated. */
type Copy = Readonly<{ key: string; scope: Scope }>
const unrepeated: Copy = { key: '', scope: {} }

/** A copy for each value of the variable; a single one if nothing is repeated. */
function copiesFor(name: string, scope: Scope): readonly Copy[] {
  // A string is a built-in variable, which has only one value
  const selection = scope[name]
  if (selection === undefined || typeof selection === 'string') return [unrepeated]

  const isAllChosen = selection.chosen[0] === allValue
  const values = isAllChosen ? selection.options.map(({ value }) => value) : selection.chosen
  if (values.length === 0) return [unrepeated]
  return values.map((value) => ({
    key: `-${value}`,
    scope: { [name]: { ...selection, chosen: [value] } satisfies Held },
  }))
}

/** Puts the copies of a panel below each other, or side by side over the whole width of the grid. */
function placesOf(panel: PanelData, copies: readonly Copy[]): readonly Placed[] {
  const [x, y, width, height] = panel.place
  const perRow = Math.min(copies.length, Math.max(1, panel.maxPerRow))
  const copyWidth = Math.floor(gridColumns / perRow)
  const placeOfCopy = (i: number): Place => {
    if (copies.length === 1) return panel.place
    if (panel.isRepeatedDown) return [x, y + i * height, width, height]
    return [(i % perRow) * copyWidth, y + Math.floor(i / perRow) * height, copyWidth, height]
  }

  // A panel without an id has the id 0, and is identified by its path in the dashboard's JSON
  return copies.map((copy, i) => ({
    key: `${panel.id || panel.path}${copy.key}`,
    panel,
    scope: copy.scope,
    place: placeOfCopy(i),
  }))
}
