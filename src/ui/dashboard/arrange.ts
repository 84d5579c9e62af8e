// Arranges the panels of a dashboard. Repeated panels are copied for each value of their variable, and overlapping panels are moved.
import { compacted, gridColumns, type Place } from '../../../protocols/http/dashboard-grid.ts'
import type { PanelData } from '../../../protocols/http/dashboards.ts'
import { largest } from '../graphs/extremes.ts'
import type { Held, Scope } from './variables/variables.ts'

export type Placed = Readonly<{
  /** Identifies a copy, also in addresses. */
  key: string
  panel: PanelData
  /** Values of variables for this copy, which override those of the page. */
  scope: Scope
  place: Place
}>
/** The panels below the title of a row, or before the first row. Lines are counted from the top of the section. */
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
 * @param copiesMax of each repeated panel or row.
 * @returns isCut: there are more panels than are shown.
 */
export function arranged(
  panels: readonly PanelData[],
  scope: Scope,
  copiesMax = Infinity,
): Readonly<{ sections: readonly Section[]; isCut: boolean }> {
  const groups: { row: PanelData | null; panels: PanelData[] }[] = [{ row: null, panels: [] }]
  for (const panel of panels) {
    if (panel.kind === 'row') groups.push({ row: panel, panels: [] })
    else groups.at(-1)!.panels.push(panel)
  }
  const sections: Section[] = []
  let [count, isCut] = [0, false]
  for (const [at, group] of groups.entries()) {
    if (group.row === null && group.panels.length === 0) continue
    for (const copy of copiesFor(group.row?.repeat ?? '', scope).slice(0, copiesMax)) {
      const all = group.panels.flatMap((panel) => copiesOf(panel, { ...scope, ...copy.scope }, copy.scope, copy.key, copiesMax))
      const room = all.slice(0, Math.max(0, panelsMax - count))
      isCut ||= room.length < all.length
      count += room.length
      if (room.length === 0 && all.length > 0) continue
      const placed = compacted(room)
      const height = Math.max(0, largest(placed.map(({ place: [, y, , h] }) => y + h)))
      sections.push({ key: `${at}${copy.key}`, index: at, row: group.row, scope: copy.scope, panels: placed, height })
    }
  }
  return { sections, isCut }
}

type Copy = Readonly<{ key: string; scope: Scope }>

/** A copy for each value of the variable; a single one if nothing is repeated. */
function copiesFor(name: string, scope: Scope): readonly Copy[] {
  const held = scope[name]
  if (held === undefined || typeof held === 'string') return [{ key: '', scope: {} }]
  const values = held.chosen[0] === '$__all' ? held.options.map(({ value }) => value) : held.chosen
  if (values.length === 0) return [{ key: '', scope: {} }]
  return values.map((value) => ({ key: `-${value}`, scope: { [name]: { ...held, chosen: [value] } satisfies Held } }))
}

function copiesOf(panel: PanelData, scope: Scope, own: Scope, prefix: string, copiesMax: number): readonly Placed[] {
  const copies = copiesFor(panel.repeat, scope).slice(0, copiesMax)
  const [x, y, width, height] = panel.place
  const perRow = Math.min(copies.length, Math.max(1, panel.maxPerRow))
  const each = Math.floor(gridColumns / perRow)
  return copies.map((copy, i) => ({
    key: `${panel.id || panel.path}${prefix}${copy.key}`,
    panel,
    scope: { ...own, ...copy.scope },
    place:
      copies.length === 1
        ? panel.place
        : panel.isRepeatedDown
          ? [x, y + i * height, width, height]
          : [(i % perRow) * each, y + Math.floor(i / perRow) * height, each, height],
  }))
}
