// A line without axes. The pointer shows its values, and dragging zooms. Screen readers skip it, so a number must stand
// beside it.
import { useState } from 'preact/hooks'
import { classes } from '../design/classes.ts'
import type { StateKind } from '../design/state.tsx'
import { clockText } from '../text.ts'
import { columnOf, type Point } from './columns.ts'
import { announceDrag } from './dragged-range.ts'
import { largest } from './extremes.ts'
import type { SampledRange } from './sampled-range.ts'
import styles from './sparkline.module.css'

type Props = Readonly<{
  points: readonly Point[]
  range: SampledRange
  /** Formats the value under the pointer. */
  text: (value: number) => string
  /** The value at the lower edge. */
  low?: number
  /** The least value at the upper edge. */
  high?: number
  /** Chooses the line's colour. */
  level?: StateKind | undefined
  /** Disables zooming, because within a link the end of a drag would also follow the link. */
  isInLink?: boolean
  class?: string | undefined
}>

/** The height of the SVG's view box, whose width is the number of steps. */
const height = 100

export function Sparkline({ points, range, text, low = 0, high = low, level, isInLink = false, class: own }: Props) {
  const { startMs, endMs, stepMs, zoom } = range
  const steps = Math.round((endMs - startMs) / stepMs)
  const values = columnOf(points, startMs, stepMs, steps + 1)
  const top = Math.max(high, largest(values.filter((value) => value !== null)))
  const yOf = (value: number): number => height * (1 - (value - low) / (top - low || 1))
  const runs = runsOf(values, yOf)
  /** `at` is the step under the pointer, and `from` the step at which dragging began. */
  const [at, setAt] = useState<number | null>(null)
  const [from, setFrom] = useState<number | null>(null)
  const stepAt = ({ currentTarget, clientX }: PointerEvent): number => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect()
    return Math.max(0, Math.min(steps, Math.round(((clientX - left) / width) * steps)))
  }
  const press = (event: PointerEvent): void => {
    if (isInLink || event.pointerType !== 'mouse' || event.button !== 0) return
    event.preventDefault()
    ;(event.currentTarget as Element).setPointerCapture(event.pointerId)
    setFrom(stepAt(event))
  }
  const release = (event: PointerEvent): void => {
    const to = stepAt(event)
    if (from !== null && Math.abs(to - from) > 1) {
      const fromMs = startMs + Math.min(from, to) * stepMs
      const toMs = startMs + Math.max(from, to) * stepMs
      zoom(fromMs, toMs)
      // Lets the page offer to show what changed in this range
      announceDrag(fromMs, toMs)
    }
    setFrom(null)
  }
  const dotAt = at ?? runs.at(-1)?.last
  const pointed = at === null ? null : (values[at] ?? null)
  return (
    <span
      class={classes(styles.sparkline, own)}
      data-level={level}
      aria-hidden="true"
      onPointerMove={(event) => setAt(stepAt(event))}
      onPointerLeave={() => setAt(null)}
      onPointerDown={press}
      onPointerUp={release}
    >
      <svg viewBox={`0 0 ${steps} ${height}`} preserveAspectRatio="none">
        <path
          class={styles.area}
          d={runs.map(({ first, last, line }) => `M${first},${height} ${line} ${last},${height}`).join('')}
        />
        {/* With a segment of no length, a single point is drawn as a dot */}
        <path class={styles.line} d={runs.map(({ line }) => `M${line}h0`).join('')} />
        {dotAt !== undefined && values[dotAt] !== null && (
          <path class={styles.dot} d={`M${dotAt},${yOf(values[dotAt]!)}h0`} />
        )}
        {at !== null && <path class={styles.cursor} d={`M${at},0V${height}H${from ?? at}V0`} />}
      </svg>
      {at !== null && (
        <span class={styles.tip}>
          {clockText(startMs + at * stepMs)} <b>{pointed === null ? 'No data' : text(pointed)}</b>
        </span>
      )}
    </span>
  )
}

/** The parts of the line between its gaps. */
function runsOf(values: readonly (number | null)[], yOf: (value: number) => number) {
  const runs: { first: number; last: number; line: string }[] = []
  for (const [x, value] of values.entries()) {
    if (value === null) continue
    if (runs.at(-1)?.last !== x - 1) runs.push({ first: x, last: x, line: '' })
    const run = runs.at(-1)!
    run.last = x
    run.line += ` ${x},${yOf(value).toFixed(1)}`
  }
  return runs
}
