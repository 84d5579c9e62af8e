// The width of the lines of a graph, in CSS pixels.
export const lineWidth = 1.5

/** Makes the line under the pointer thicker than the others. */
export function emphasize(series: readonly { width?: number }[], line: number | null): void {
  for (const [i, options] of series.entries()) options.width = i === line ? 2 * lineWidth : lineWidth
}
