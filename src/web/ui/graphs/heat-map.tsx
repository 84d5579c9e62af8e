// Draws native histograms over time, for all series together: the darker a cell, the larger its share of the
// observations at that time.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { largest } from './extremes.ts'
import { boundsOf, columnsOf, decadesOf, quantileOf, type Column } from './histograms.ts'
import type { Answered } from '../pages/query/query-answers.ts'
import { shortNumber, timeText } from '../text.ts'
import { colorNamed, onThemeChange } from '../browser/theme.ts'
import { drawCells, fitted, inChosenZone, plainAxis, tallPx, timeAxis, zoomBy } from './canvas.ts'
import styles from './graph-plot.module.css'

export function HeatMap({ answer, zoom }: { answer: Answered; zoom: (startMs: number, endMs: number) => void }) {
  const place = useRef<HTMLDivElement>(null)
  /** Gives the plot's handler the current `zoom`, without a new plot at each rendering. */
  const latest = useRef(zoom)
  latest.current = zoom
  const [pointed, setPointed] = useState<Column | null>(null)
  // A column has the buckets (`fields`) at one time, summed over all series
  const columns = useMemo(() => columnsOf(answer.series), [answer])
  const [themeChanges, setThemeChanges] = useState(0)
  useEffect(() => onThemeChange(() => setThemeChanges((count) => count + 1)), [])
  useEffect(() => {
    const box = place.current
    if (box === null || columns.length === 0) return
    const { low, high, isLog } = boundsOf(columns)
    const most = largest(columns.flatMap(({ fields }) => fields.map(({ count }) => count)))
    const halfMs = answer.stepMs / 2
    const within = (value: number): number => Math.max(low, Math.min(high, value))
    const cells = columns.flatMap(({ ms, fields }) =>
      fields.map((field) => ({
        from: (ms - halfMs) / 1000,
        to: (ms + halfMs) / 1000,
        low: within(field.low),
        high: within(field.high),
        share: field.count / most,
      })),
    )
    // uPlot draws only the axes; `distr: 3` makes one logarithmic. Its series is invisible, and `drawCells` paints the
    // cells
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
          y: { distr: isLog ? 3 : 1, range: [low, high] },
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
          draw: [(self) => drawCells(self, colorNamed('main'), cells)],
          setCursor: [
            (self) => {
              const at = self.cursor.idx
              setPointed(typeof at === 'number' ? (columns[at] ?? null) : null)
            },
          ],
          setSelect: zoomBy((startMs, endMs) => latest.current(startMs, endMs)),
        },
      },
      [columns.map(({ ms }) => ms / 1000), columns.map(() => low)],
      box,
    )
    // Keeps the plot as wide as its box, and returns the function that destroys it
    return fitted(plot, box)
  }, [columns, themeChanges])
  const shown = pointed ?? columns.at(-1)
  return (
    <>
      <div
        ref={place}
        class={styles.canvas}
        role="img"
        aria-label="Heat map of histograms; the line below has the numbers of one time"
      />
      {shown !== undefined && (
        <div class={styles.caption}>
          <span role="status">
            {timeText(shown.ms)}: half of the observations are below {shortNumber(quantileOf(shown, 0.5))}, 90 % below{' '}
            {shortNumber(quantileOf(shown, 0.9))}, 99 % below {shortNumber(quantileOf(shown, 0.99))}
          </span>
          <span class={styles.scale}>
            Fewer <i /> More observations
          </span>
        </div>
      )}
    </>
  )
}
