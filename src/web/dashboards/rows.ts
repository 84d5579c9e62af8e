// Puts all panels of a dashboard into one list. Old files have `rows` of 12 columns with a height in pixels, and newer
// files store the panels of a collapsed row inside the row.
import { numberOf, textOf, type Json } from './json.ts'
import { childrenOf } from './panel-paths.ts'

/**
 * The panels of a collapsed row follow it, like those of an open row.
 * If panels without a row come after them, an invisible row without a header separates them.
 */
export function allPanels(dashboard: Json): readonly Json[] {
  const panels = childrenOf(dashboard, 'panels')
  const all = panels.length === 0 ? ofRows(childrenOf(dashboard, 'rows')) : panels
  let followsCollapsedRow = false
  return all.toSorted(byPlace).flatMap((panel) => {
    if (panel['type'] !== 'row') {
      const isFirst = followsCollapsedRow
      followsCollapsedRow = false
      return isFirst ? [{ type: 'row', transparent: true }, panel] : [panel]
    }
    const inside = childrenOf(panel, 'panels')
    followsCollapsedRow = panel['collapsed'] === true && inside.length > 0
    return [panel, ...inside.toSorted(byPlace)]
  })
}

function byPlace(a: Json, b: Json): number {
  const one = a['gridPos'] as Json | undefined
  const other = b['gridPos'] as Json | undefined
  const y = (numberOf(one?.['y']) ?? 0) - (numberOf(other?.['y']) ?? 0)
  const x = (numberOf(one?.['x']) ?? 0) - (numberOf(other?.['x']) ?? 0)
  return y === 0 ? x : y
}

const columns = 24
/** Height of a grid line with its gap. */
const linePx = 38

/** Converts a height in pixels, such as `250px`, to lines of the grid. */
function linesOf(height: unknown): number {
  const px = numberOf(textOf(height).replace('px', '')) ?? 250
  return Math.ceil(Math.max(90, px) / linePx)
}

/** Converts old `rows` to panels and rows with positions in the grid. */
function ofRows(rows: readonly Json[]): readonly Json[] {
  const panels: Json[] = []
  // Rows get headers only if one of them is collapsed, repeated, or shows its title
  const hasRows = rows.some(
    (row) => row['collapse'] === true || row['showTitle'] === true || textOf(row['repeat']) !== '',
  )
  let top = 0
  for (const row of rows) {
    if (hasRows)
      panels.push({
        type: 'row',
        title: row['title'],
        collapsed: row['collapse'] === true,
        repeat: row['repeat'],
        gridPos: { x: 0, y: top++, w: columns, h: 1 },
      })
    const height = linesOf(row['height'])
    let x = 0
    let y = top
    let lowest = top + height
    for (const panel of childrenOf(row, 'panels')) {
      // `span` counts the 12 old columns, each of which is two new ones
      const w = Math.min(columns, Math.floor(numberOf(panel['span']) || 4) * 2)
      const h = 'height' in panel ? linesOf(panel['height']) : height
      if (x + w > columns) {
        x = 0
        y = lowest
      }
      panels.push({ ...panel, gridPos: { x, y, w, h } })
      x += w
      lowest = Math.max(lowest, y + h)
    }
    top = lowest
  }
  return panels
}
