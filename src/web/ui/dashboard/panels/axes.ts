// What the graphs, bar charts and heat maps of a dashboard have in common: the style of their axes, and one pointer for
// all of them.
//
// The results are options for uPlot, which draws the plots. `isRelative` marks a time range that moves with the clock.
import type uPlot from 'uplot'
import { clamp, largest } from '../../../../core/base/extremes.ts'
import { dayMs } from '../../../../core/base/time/units.ts'
import { axisFont, timeTicks } from '../../graphs/canvas.ts'
import { tickSteps } from '../../graphs/ticks.ts'
import { axisTexts, type Lines } from './lines.ts'
import type { Shown } from '../queries.ts'
import type { PageColors } from '../theme-colors.ts'
import type { Pointer } from '../../graphs/tooltip-card.tsx'

/** uPlot numbers the sides of a plot clockwise from the top. */
export const rightSide = 1
const leftSide = 3
/** The average width of a character in an axis label. */
export const characterPx = 6.4

const commonAxisStyle = (colors: PageColors): uPlot.Axis => ({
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
  ...commonAxisStyle(colors),
  grid: { stroke: colors.rule, width: 1 },
  // The least distance between labels in px. It is smaller in a low graph, so that at least two labels fit
  space: (_self, _axis, _min, _max, heightPx) => clamp(heightPx / 3, 12, 30),
  // The width of the axis in px: enough for the longest label, and for at least three characters
  size(_self, labels) {
    const paddingPx = 10
    const longestLabel = largest((labels ?? []).map((label) => label.length))
    return paddingPx + characterPx * Math.max(3, longestLabel)
  },
})

export function timeAxis(colors: PageColors, { startMs, endMs, isRelative }: Shown): uPlot.Axis {
  // `timeTicks` puts the date in a second line of a label. The last 24 hours need no date, which saves a line
  const isRecent = isRelative && endMs - startMs <= dayMs
  return {
    ...commonAxisStyle(colors),
    grid: { stroke: colors.rule, width: 1 },
    // The least distance between labels in px
    space: (_self, _axis, _min, _max, widthPx) => (isRecent && widthPx < 200 ? 56 : 70),
    // The height of the axis in px, for one line or two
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
  const firstLeftIndex = [...scales.values()].findIndex(({ axis }) => axis !== 'right' && axis !== 'hidden')
  return [...scales].map(([name, display], i): uPlot.Axis => {
    const isRight = display.axis === 'right' || (i !== firstLeftIndex && display.axis !== 'left')
    const isLinear = (display.logBase ?? 0) === 0
    return {
      ...valueAxis(colors),
      scale: name,
      side: isRight ? rightSide : leftSide,
      show: display.axis !== 'hidden',
      ...(i > 0 && { grid: { show: false } }),
      ...(display.axisLabel !== undefined && { label: display.axisLabel, labelSize: 18, labelFont: axisFont }),
      ...(isLinear && { incrs: tickSteps(display.unit) }),
      values: (_self, ticks) => axisTexts(ticks, display),
    }
  })
}
