// A line without axes. The pointer shows its values, and dragging zooms. Screen readers skip it, so a number must stand
// beside it.
import { useState } from 'preact/hooks'
import { clamp, largest } from '../../../core/base/extremes.ts'
import { classes } from '../design/classes.ts'
import type { StateKind } from '../design/state.tsx'
import { clockText } from '../text.ts'
import { columnOf, type Point } from './columns.ts'
import { announceDrag } from './dragged-range.ts'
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
const viewHeight = 100
const leftButton = 0

export function Sparkline({
  points,
  range,
  text,
  low = 0,
  high = low,
  level,
  isInLink = false,
  class: extraClass,
}: Props) {
  const { startMs, endMs, stepMs, zoom } = range
  const steps = Math.round((endMs - startMs) / stepMs)
  const values = columnOf(points, startMs, stepMs, steps + 1)
  const topValue = Math.max(high, largest(values.filter((value) => value !== null)))
  const yOf = (value: number): number => viewHeight * (1 - (value - low) / (topValue - low || 1))
  const runs = runsOf(values, yOf)

  const [pointedStep, setPointedStep] = useState<number | null>(null)
  const [dragStartStep, setDragStartStep] = useState<number | null>(null)
  const stepAt = ({ currentTarget, clientX }: PointerEvent): number => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect()
    return clamp(Math.round(((clientX - left) / width) * steps), 0, steps)
  }
  const startDrag = (event: PointerEvent): void => {
    if (isInLink || event.pointerType !== 'mouse' || event.button !== leftButton) return
    event.preventDefault()
    const element = event.currentTarget as Element
    element.setPointerCapture(event.pointerId)
    setDragStartStep(stepAt(event))
  }
  const endDrag = (event: PointerEvent): void => {
    const dragEndStep = stepAt(event)
    if (dragStartStep !== null && Math.abs(dragEndStep - dragStartStep) > 1) {
      const fromMs = startMs + Math.min(dragStartStep, dragEndStep) * stepMs
      const toMs = startMs + Math.max(dragStartStep, dragEndStep) * stepMs
      zoom(fromMs, toMs)
      // Lets the page offer to show what changed in this range
      announceDrag(fromMs, toMs)
    }
    setDragStartStep(null)
  }

  // A dot marks the value under the pointer, or else the last one
  const dotStep = pointedStep ?? runs.at(-1)?.last
  const pointedValue = pointedStep === null ? null : (values[pointedStep] ?? null)
  return (
    <span
      class={classes(styles.sparkline, extraClass)}
      data-level={level}
      aria-hidden="true"
      onPointerMove={(event) => setPointedStep(stepAt(event))}
      onPointerLeave={() => setPointedStep(null)}
      onPointerDown={startDrag}
      onPointerUp={endDrag}
    >
      <svg viewBox={`0 0 ${steps} ${viewHeight}`} preserveAspectRatio="none">
        <path
          class={styles.area}
          d={runs.map(({ first, last, line }) => `M${first},${viewHeight} ${line} ${last},${viewHeight}`).join('')}
        />
        {/* With a segment of no length, a single point is drawn as a dot */}
        <path class={styles.line} d={runs.map(({ line }) => `M${line}h0`).join('')} />
        {dotStep !== undefined && values[dotStep] !== null && (
          <path class={styles.dot} d={`M${dotStep},${yOf(values[dotStep]!)}h0`} />
        )}
        {/* A vertical line at the pointer, which dragging widens to a rectangle */}
        {pointedStep !== null && (
          <path class={styles.cursor} d={`M${pointedStep},0V${viewHeight}H${dragStartStep ?? pointedStep}V0`} />
        )}
      </svg>
      {pointedStep !== null && (
        <span class={styles.tip}>
          {clockText(startMs + pointedStep * stepMs)} <b>{pointedValue === null ? 'No data' : text(pointedValue)}</b>
        </span>
      )}
    </span>
  )
}

/** The parts of the line between its gaps, each with its first and last step, and its points in SVG's syntax. */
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
