// Draws native histograms over time, for all series together: the darker a cell, the larger its share of the
// observations at that time.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { clamp, largest } from '../../../core/base/extremes.ts'
import { boundsOf, columnsOf, decadesOf, quantileOf, type Column } from './histograms.ts'
import type { Answered } from '../pages/query/query-answers.ts'
import { shortNumber, timeText } from '../text.ts'
import { colorNamed, onThemeChange } from '../browser/theme.ts'
import { drawCells, fitted, inChosenZone, plainAxis, tallPx, timeAxis, zoomBy } from './canvas.ts'
import styles from './graph-plot.module.css'

/** uPlot's numbers for the distribution of a scale. */
const linear = 1
const logarithmic = 3

export function HeatMap({ answer, zoom }: { answer: Answered; zoom: (startMs: number, endMs: number) => void }) {
  const container = useRef<HTMLDivElement>(null)
  /** Gives the plot's handler the current `zoom`, without a new plot at each rendering. */
  const latestZoom = useRef(zoom)
  latestZoom.current = zoom
  const [pointed, setPointed] = useState<Column | null>(null)
  // A column has the buckets (`cells`) at one time, summed over all series
  const columns = useMemo(() => columnsOf(answer.series), [answer])

  // A change of the theme needs a new plot, because a canvas does not follow the style sheet
  const [themeChanges, setThemeChanges] = useState(0)
  useEffect(() => onThemeChange(() => setThemeChanges((count) => count + 1)), [])

  useEffect(() => {
    const box = container.current
    if (box === null || columns.length === 0) return

    const { low, high, isLog } = boundsOf(columns)
    const largestCount = largest(columns.flatMap(({ cells }) => cells.map(({ count }) => count)))
    const halfStepMs = answer.stepMs / 2
    const clampToAxis = (value: number): number => clamp(value, low, high)
    const drawnCells = columns.flatMap(({ ms, cells }) =>
      cells.map((cell) => ({
        from: (ms - halfStepMs) / 1000,
        to: (ms + halfStepMs) / 1000,
        low: clampToAxis(cell.low),
        high: clampToAxis(cell.high),
        share: cell.count / largestCount,
      })),
    )

    // uPlot draws only the axes. Its series is invisible, and `drawCells` paints the cells
    const plot = new uPlot(
      {
        width: box.clientWidth,
        height: tallPx(),
        padding: [10, 16, 0, 0],
        legend: { show: false },
        cursor: { drag: { x: true, y: false }, points: { show: false } },
        ...inChosenZone(),
        scales: {
          x: { min: answer.startMs / 1000, max: answer.endMs / 1000 },
          y: { distr: isLog ? logarithmic : linear, range: [low, high] },
        },
        axes: [
          timeAxis(),
          {
            ...plainAxis(),
            size: 52,
            ...(isLog && { splits: () => decadesOf(low, high) }),
            values: (_plot, ticks) => ticks.map((tick) => (typeof tick === 'number' ? shortNumber(tick) : '')),
          },
        ],
        series: [{}, { paths: () => null, points: { show: false } }],
        hooks: {
          draw: [(self) => drawCells(self, colorNamed('main'), drawnCells)],
          setCursor: [
            (self) => {
              const index = self.cursor.idx
              setPointed(typeof index === 'number' ? (columns[index] ?? null) : null)
            },
          ],
          setSelect: zoomBy((startMs, endMs) => latestZoom.current(startMs, endMs)),
        },
      },
      [columns.map(({ ms }) => ms / 1000), columns.map(() => low)],
      box,
    )
    // Keeps the plot as wide as its box, and returns the function that destroys it
    return fitted(plot, box)
  }, [columns, themeChanges])

  const captionColumn = pointed ?? columns.at(-1)
  return (
    <>
      <div
        ref={container}
        class={styles.canvas}
        role="img"
        aria-label="Heat map of histograms; the line below has the numbers of one time"
      />
      {captionColumn !== undefined && (
        <div class={styles.caption}>
          <span role="status">
            {timeText(captionColumn.ms)}: half of the observations are below{' '}
            {shortNumber(quantileOf(captionColumn, 0.5))}, 90 % below {shortNumber(quantileOf(captionColumn, 0.9))}, 99
            % below {shortNumber(quantileOf(captionColumn, 0.99))}
          </span>
          <span class={styles.scale}>
            Fewer <i /> More observations
          </span>
        </div>
      )}
    </>
  )
}
