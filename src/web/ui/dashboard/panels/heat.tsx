// Draws the distribution of values over time: the colour of a cell shows how many values it has.
//
// uPlot draws the axes and tracks the pointer, and `drawCells` paints the cells. Times are in seconds. Row `i` reaches
// from `i` to `i + 1` on the y axis, whatever the bounds (`edges`) of its bucket are.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { largest } from '../../graphs/extremes.ts'
import { drawCells, fitted, inChosenZone, zoomBy } from '../../graphs/canvas.ts'
import { timeText } from '../../text.ts'
import { plotHeightPx, pointerOf, sharedCursor, timeAxis, valueAxis } from './axes.ts'
import { Exemplars, type ExemplarPlace } from './exemplars.tsx'
import { useHeatScale } from './heat-colors.ts'
import { heatOf } from './heat-rows.ts'
import { Message } from './message.tsx'
import styles from './panel-plot.module.css'
import { TooltipCard, type Pointer } from '../../graphs/tooltip-card.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'

export default function HeatPanel({ panel, answer, shown, zoom, linking }: PanelProps) {
  const colors = usePageColors()
  const container = useRef<HTMLDivElement>(null)
  /** Gives the plot's handler the current `zoom`, without a new plot at each rendering. */
  const latestZoom = useRef(zoom)
  latestZoom.current = zoom
  const { times, rows, edges } = useMemo(() => heatOf({ panel, answer }), [answer])
  /** The cell under the pointer, by the indexes of its time (`at`) and its row. */
  const [pointed, setPointed] = useState<Readonly<{ at: number; row: number; pointer: Pointer }> | null>(null)
  /** Lets `Exemplars` position its points on the plot. Null until a plot with exemplars has been drawn. */
  const [exemplarPlace, setExemplarPlace] = useState<ExemplarPlace | null>(null)

  const { heatColors = {}, legend, cellUnit = 'short', cellDecimals } = panel.options
  const cellText = (value: number): string => withUnit(value, cellUnit, cellDecimals)
  const colorAt = useHeatScale(heatColors, colors)
  const least = heatColors.min ?? 0
  const most = heatColors.max ?? Math.max(least, largest(rows.map(({ counts }) => largest(counts))))
  /** The position of a count on the colour scale, from 0 to 1. */
  const shareOf = (count: number): number => Math.max(0, Math.min(1, (count - least) / (most - least || 1)))

  useEffect(() => {
    const box = container.current
    if (box === null) return

    const halfStep = ((times[1] ?? 60) - (times[0] ?? 0)) / 2
    const cells = times.flatMap((time, i) =>
      rows.flatMap(({ counts }, low) =>
        counts[i]! > 0
          ? [{ from: time - halfStep, to: time + halfStep, low, high: low + 1, share: shareOf(counts[i]!) }]
          : [],
      ),
    )

    // Labels are about 24 px apart
    const rowsPerLabel = Math.max(1, Math.ceil(rows.length / Math.max(2, box.clientHeight / 24)))
    const plot = new uPlot(
      {
        width: box.clientWidth,
        height: plotHeightPx(box),
        legend: { show: false },
        padding: [8, 8, 0, 0],
        cursor: { ...sharedCursor(), points: { show: false } },
        ...inChosenZone(),
        scales: {
          x: { min: shown.startMs / 1000, max: shown.endMs / 1000 },
          y: { range: [0, Math.max(1, rows.length)] },
        },
        axes: [
          timeAxis(colors, shown),
          {
            ...valueAxis(colors),
            grid: { show: false },
            splits: () => rows.flatMap((_, i) => (i % rowsPerLabel === 0 ? [i + 1] : [])),
            values: (_self, ticks) => ticks.map((tick) => rows[tick - 1]?.name.slice(0, 24) ?? ''),
          },
        ],
        // An invisible series, which gives the plot its y scale
        series: [{}, { paths: () => null, points: { show: false } }],
        hooks: {
          draw: [(self) => drawCells(self, colorAt, cells)],
          setCursor: [
            (self) => {
              const { idx, top = 0 } = self.cursor
              const isPointed = typeof idx === 'number' && self.over.matches(':hover')
              setPointed(
                isPointed ? { at: idx, row: Math.floor(self.posToVal(top, 'y')), pointer: pointerOf(self) } : null,
              )
            },
          ],
          setSelect: zoomBy((startMs, endMs) => latestZoom.current(startMs, endMs)),
        },
      },
      [times as number[], times.map(() => 0)],
      box,
    )

    if (edges.length > 0 && panel.queries.some(({ showsExemplars }) => showsExemplars)) {
      const display = { ...panel.field, unit: panel.options.yUnit ?? panel.field.unit ?? '' }
      // An exemplar is drawn in the middle of its bucket's row
      const topPx = (value: number): number => plot.valToPos(edges.filter((edge) => edge < value).length + 0.5, 'y')
      plot.hooks.draw!.push(() => setExemplarPlace({ plot, locate: () => ({ color: 'var(--ink)', display, topPx }) }))
    }
    // Keeps the plot as large as its box, and returns the function that destroys it
    return fitted(plot, box, () => plotHeightPx(box))
  }, [times, rows, shown.startMs, shown.endMs, colors, colorAt])

  if (rows.length === 0) return <Message title="No numbers" />
  const legendColors = Array.from({ length: 17 }, (_, i) => colorAt(i / 16))
  const row = pointed === null ? undefined : rows[pointed.row]
  const count = pointed === null ? undefined : row?.counts[pointed.at]
  return (
    <div class={styles.frame}>
      <div
        ref={container}
        class={styles.plot}
        role={exemplarPlace === null ? 'img' : 'group'}
        aria-label={`Heat map with ${rows.length} rows${panel.title === '' ? '' : `: ${panel.title}`}`}
      />
      {pointed !== null && count !== undefined && (
        <TooltipCard
          pointer={pointed.pointer}
          title={timeText(times[pointed.at]! * 1000)}
          rows={[{ color: colorAt(shareOf(count)), name: row!.name, value: cellText(count) }]}
        />
      )}
      <Exemplars requests={answer.requests} place={exemplarPlace} linking={linking} />
      {legend?.isShown !== false && (
        <p class={styles.scale}>
          {cellText(least)} <i style={{ backgroundImage: `linear-gradient(to right, ${legendColors.join(', ')})` }} />{' '}
          {cellText(most)}
        </p>
      )}
    </div>
  )
}
