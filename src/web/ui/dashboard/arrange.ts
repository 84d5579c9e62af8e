// Arranges the panels of a dashboard. Repeated panels are copied for each value of their variable, and overlapping
// panels are moved.
//
// The input is a flat list, in which a row is a panel of kind `row` that is followed by its content. The output has a
// section for each copy of each row. A scope holds the values of variables by name.
import { compacted, gridColumns, type Place } from '../../../../protocols/http/dashboards/grid.ts'
import type { PanelData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { largest } from '../graphs/extremes.ts'
import { isShown } from './conditions.ts'
import type { Held, Scope } from './variables/variables.ts'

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

/**
 * A row with its panels, and with the rows and tabs inside it. `at` numbers all rows, and makes keys unique. `index` is
 * the number by which edits address the row, and skips the rows of Grafana's new format that have no header.
 */
type Group = Readonly<{ at: number; index: number; row: PanelData | null; panels: PanelData[]; inner: Group[] }>

/** Builds the tree of rows. Its root has the panels before the first row. */
function rowTreeOf(panels: readonly PanelData[]): Group {
  /** The path from the root to the row that was read last. */
  const path: Group[] = [{ at: 0, index: 0, row: null, panels: [], inner: [] }]
  for (const panel of panels) {
    const last = path.at(-1)!
    if (panel.kind !== 'row') {
      last.panels.push(panel)
      continue
    }

    // Only rows of the new format have a `depth`: the number of rows around them. A transparent row has no header
    const isCounted = panel.depth === undefined || !panel.isTransparent
    const group = { at: last.at + 1, index: last.index + Number(isCounted), row: panel, panels: [], inner: [] }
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
  const copiesWithin = (outer: Copy, panel: PanelData | null): readonly Copy[] =>
    copiesFor(panel?.repeat ?? '', { ...scope, ...outer.scope })
      .map((copy) => ({ key: outer.key + copy.key, scope: { ...outer.scope, ...copy.scope } }))
      .filter((copy, i) => (isEdited ? i === 0 : isShown(panel?.condition, { ...scope, ...copy.scope })))

  /** Adds a section for each copy of a row, each followed by those of its inner rows. Stops at `panelsMax`. */
  const addSections = (group: Group, outer: Copy): void => {
    for (const copy of copiesWithin(outer, group.row)) {
      isCut ||= sections.length > panelsMax
      if (isCut) return

      const all = group.panels.flatMap((panel) => placesOf(panel, copiesWithin(copy, panel)))
      // Closes vertical gaps, and moves overlapping panels down
      const placed = compacted(all.slice(0, panelsMax - panelCount))
      isCut = placed.length < all.length
      panelCount += placed.length

      const height = Math.max(0, largest(placed.map(({ place: [, y, , h] }) => y + h)))
      if (placed.length > 0 || (group.row !== null && !isCut))
        sections.push({
          key: `${group.at}${copy.key}`,
          index: group.index,
          row: group.row,
          scope: copy.scope,
          panels: placed,
          height,
        })

      for (const inner of group.inner) addSections(inner, copy)
    }
  }

  addSections(rowTreeOf(panels), { key: '', scope: {} })
  return { sections, isCut }
}

/** One repetition of a panel or row: the suffix of its key, and the values for which it is repeated. */
type Copy = Readonly<{ key: string; scope: Scope }>

/** A copy for each value of the variable; a single one if nothing is repeated. */
function copiesFor(name: string, scope: Scope): readonly Copy[] {
  // A string is a built-in variable, which has only one value. `$__all` is the choice "All"
  const held = scope[name]
  if (held === undefined || typeof held === 'string') return [{ key: '', scope: {} }]
  const values = held.chosen[0] === '$__all' ? held.options.map(({ value }) => value) : held.chosen
  if (values.length === 0) return [{ key: '', scope: {} }]
  return values.map((value) => ({ key: `-${value}`, scope: { [name]: { ...held, chosen: [value] } satisfies Held } }))
}

/** Puts the copies of a panel below each other, or side by side over the whole width of the grid. */
function placesOf(panel: PanelData, copies: readonly Copy[]): readonly Placed[] {
  const [x, y, width, height] = panel.place
  const perRow = Math.min(copies.length, Math.max(1, panel.maxPerRow))
  const copyWidth = Math.floor(gridColumns / perRow)
  // A panel without an id has the id 0, and is identified by its path in the dashboard's JSON
  return copies.map((copy, i) => ({
    key: `${panel.id || panel.path}${copy.key}`,
    panel,
    scope: copy.scope,
    place:
      copies.length === 1
        ? panel.place
        : panel.isRepeatedDown
          ? [x, y + i * height, width, height]
          : [(i % perRow) * copyWidth, y + Math.floor(i / perRow) * height, copyWidth, height],
  }))
}
