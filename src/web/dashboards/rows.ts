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
  const topLevel = panels.length === 0 ? convertOldRows(childrenOf(dashboard, 'rows')) : panels

  let followsCollapsedRow = false
  return topLevel.toSorted(byPlace).flatMap((panel) => {
    if (panel['type'] !== 'row') {
      const needsSeparator = followsCollapsedRow
      followsCollapsedRow = false
      return needsSeparator ? [{ type: 'row', transparent: true }, panel] : [panel]
    }

    const collapsedPanels = childrenOf(panel, 'panels')
    followsCollapsedRow = panel['collapsed'] === true && collapsedPanels.length > 0
    return [panel, ...collapsedPanels.toSorted(byPlace)]
  })
}

function byPlace(a: Json, b: Json): number {
  const positionA = a['gridPos'] as Json | undefined
  const positionB = b['gridPos'] as Json | undefined
  const yDifference = (numberOf(positionA?.['y']) ?? 0) - (numberOf(positionB?.['y']) ?? 0)
  const xDifference = (numberOf(positionA?.['x']) ?? 0) - (numberOf(positionB?.['x']) ?? 0)
  return yDifference === 0 ? xDifference : yDifference
}

const columns = 24
/** Height of a grid line with its gap. */
const linePx = 38
const heightPx = { default: 250, min: 90 }
/** An old panel has its width in `span`, which counts 12 columns. */
const columnsPerSpan = 2
const defaultSpan = 4

/** Converts a height in pixels, such as `250px`, to lines of the grid. */
function linesOf(height: unknown): number {
  const px = numberOf(textOf(height).replace('px', '')) ?? heightPx.default
  return Math.ceil(Math.max(heightPx.min, px) / linePx)
}

/** Converts old `rows` to panels and rows with positions in the grid. */
function convertOldRows(rows: readonly Json[]): readonly Json[] {
  const panels: Json[] = []
  // Rows get headers only if one of them is collapsed, repeated, or shows its title
  const hasHeaders = rows.some(
    (row) => row['collapse'] === true || row['showTitle'] === true || textOf(row['repeat']) !== '',
  )

  let top = 0
  for (const row of rows) {
    if (hasHeaders)
      panels.push({
        type: 'row',
        title: row['title'],
        collapsed: row['collapse'] === true,
        repeat: row['repeat'],
        gridPos: { x: 0, y: top++, w: columns, h: 1 },
      })

    // Panels fill the grid from left to right, and wrap below the tallest one
    const height = linesOf(row['height'])
    let x = 0
    let y = top
    let bottom = top + height
    for (const panel of childrenOf(row, 'panels')) {
      const span = Math.floor(numberOf(panel['span']) || defaultSpan)
      const w = Math.min(columns, span * columnsPerSpan)
      const h = 'height' in panel ? linesOf(panel['height']) : height
      if (x + w > columns) {
        x = 0
        y = bottom
      }
      panels.push({ ...panel, gridPos: { x, y, w, h } })
      x += w
      bottom = Math.max(bottom, y + h)
    }
    top = bottom
  }
  return panels
}
