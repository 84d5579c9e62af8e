// What the graphs, bar charts and heat maps of a dashboard have in common: the style of their axes, and one pointer for
// all of them.
//
// The results are options for uPlot, which draws the plots. `isRelative` marks a time range that moves with the clock.
import type uPlot from 'uplot'
import { axisFont, timeTicks } from '../../graphs/canvas.ts'
import { largest } from '../../graphs/extremes.ts'
import { tickSteps } from '../../graphs/ticks.ts'
import { axisTexts, type Lines } from './lines.ts'
import type { Shown } from '../queries.ts'
import type { PageColors } from '../theme-colors.ts'
import type { Pointer } from '../../graphs/tooltip-card.tsx'

const axisOf = (colors: PageColors): uPlot.Axis => ({
  stroke: colors.quiet,
  font: axisFont,
  ticks: { show: false },
  gap: 6,
})

/**
 * At least 40 px, because the time axis would otherwise leave no room for data. See also `.frame` in
 * panel-plot.module.css.
 */
export const plotHeightPx = (box: HTMLElement): number => Math.max(40, box.clientHeight)

export const valueAxis = (colors: PageColors): uPlot.Axis => ({
  ...axisOf(colors),
  grid: { stroke: colors.rule, width: 1 },
  // A low graph needs two numbers to have a scale
  space: (_self, _axis, _min, _max, heightPx) => Math.max(12, Math.min(30, heightPx / 3)),
  // Wide enough for the longest label, at about 6.4 px for a character
  size: (_self, texts) => 10 + 6.4 * Math.max(3, largest((texts ?? []).map((text) => text.length))),
})

const dayMs = 86_400_000

export function timeAxis(colors: PageColors, { startMs, endMs, isRelative }: Shown): uPlot.Axis {
  // The last hours need no date, which would take a second line in every graph
  const isRecent = isRelative && endMs - startMs <= dayMs
  return {
    ...axisOf(colors),
    grid: { stroke: colors.rule, width: 1 },
    space: (_self, _axis, _min, _max, widthPx) => (isRecent && widthPx < 200 ? 56 : 70),
    size: isRecent ? 22 : 36,
    values: (...args: Parameters<typeof timeTicks>) =>
      timeTicks(...args).map((text) => (isRecent ? text.split('\n')[0]! : text)),
  }
}

/** Makes all plots of the page show their cursor at the same time. */
export const sharedCursor = (): uPlot.Cursor => ({
  y: false,
  drag: { x: true, y: false },
  // Selections are not shared, because one zoom changes all graphs
  sync: {
    key: 'dashboard',
    scales: ['x', null],
    setSeries: false,
    filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' },
  },
})

/** The position of a plot's cursor in the viewport, for the tooltip. */
export function pointerOf({ over, cursor: { left = 0, top = 0 } }: uPlot): Pointer {
  const { x, y } = over.getBoundingClientRect()
  return { x: x + left, y: y + top }
}

/** An axis for each scale. Unless its side is configured, the first is on the left and the others are on the right. */
export function axesOfLines({ scales }: Lines, colors: PageColors): uPlot.Axis[] {
  const firstLeft = [...scales.values()].findIndex(({ axis }) => axis !== 'right' && axis !== 'hidden')
  return [...scales].map(([name, display], i): uPlot.Axis => {
    const isRight = display.axis === 'right' || (i !== firstLeft && display.axis !== 'left')
    return {
      ...valueAxis(colors),
      scale: name,
      // uPlot numbers the sides clockwise from the top
      side: isRight ? 1 : 3,
      show: display.axis !== 'hidden',
      ...(i > 0 && { grid: { show: false } }),
      ...(display.axisLabel !== undefined && { label: display.axisLabel, labelSize: 18, labelFont: axisFont }),
      ...((display.logBase ?? 0) === 0 && { incrs: tickSteps(display.unit) }),
      values: (_self, ticks) => axisTexts(ticks, display),
    }
  })
}
