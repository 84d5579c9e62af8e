// Converts samples to the form that graphs need: a column of times, and a column of values for each line.
import type { AlignedData } from 'uplot'

export type Columns = AlignedData
export type Point = readonly [seconds: number, value: string]

/** The time of each step, in seconds. */
export const timesOf = (startMs: number, endMs: number, stepMs: number): number[] =>
  Array.from({ length: Math.floor((endMs - startMs) / stepMs) + 1 }, (_, i) => (startMs + i * stepMs) / 1000)

/** The values of a line, with gaps where there is no sample or none that can be drawn. */
export function columnOf(points: readonly Point[], startMs: number, stepMs: number, count: number): (number | null)[] {
  const column: (number | null)[] = new Array<number | null>(count).fill(null)
  for (const [time, text] of points) {
    const value = Number(text)
    const step = Math.round((time * 1000 - startMs) / stepMs)
    if (step >= 0 && step < count && Number.isFinite(value)) column[step] = value
  }
  return column
}

export function columnsOf(
  lines: readonly (readonly Point[])[],
  startMs: number,
  endMs: number,
  stepMs: number,
): Columns {
  const times = timesOf(startMs, endMs, stepMs)
  return [times, ...lines.map((points) => columnOf(points, startMs, stepMs, times.length))] as Columns
}
