// Draws the distribution of values over time: the colour of a cell shows how many values it has.
//
// uPlot draws the axes and tracks the pointer, and `drawCells` paints the cells. Times are in seconds. Row `i` reaches
// from `i` to `i + 1` on the y axis, whatever the bounds (`edges`) of its bucket are.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { clamp, largest } from '../../../../core/base/extremes.ts'
import { drawCells, fitted, inChosenZone, zoomBy } from '../../graphs/canvas.ts'
import { timeText } from '../../text.ts'
import { plotHeightPx, pointerOf, sharedCursor, timeAxis, valueAxis } from './axes.ts'
import { Exemplars, type ExemplarPlot } from './exemplars.tsx'
import { useHeatScale } from './heat-colors.ts'
import { cellWidthSeconds, heatOf } from './heat-rows.ts'
import { Message } from './message.tsx'
import styles from './panel-plot.module.css'
import { TooltipCard, type Pointer } from '../../graphs/tooltip-card.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'

/** The approximate distance between the labels of rows. */
const labelDistancePx = 24
const labelLengthMax = 24
/** The legend's gradient has this many sections. */
const legendSections = 16

export default function HeatPanel({ panel, answer, shown, zoom, linking }: PanelProps) {
  const colors = usePageColors()
  const container = useRef<HTMLDivElement>(null)
  /** Gives the plot's handler the current `zoom`, without a new plot at each rendering. */
  const latestZoom = useRef(zoom)
  latestZoom.current = zoom
  const { times, rows, edges } = useMemo(() => heatOf({ panel, answer }), [answer])
  /** The cell under the pointer. */
  const [pointed, setPointed] = useState<Readonly<{ timeIndex: number; row: number; pointer: Pointer }> | null>(null)
  /** Lets `Exemplars` position its points on the plot. Null until a plot with exemplars has been drawn. */
  const [exemplarPlot, setExemplarPlot] = useState<ExemplarPlot | null>(null)

  const { heatColors = {}, legend, cellUnit = 'short', cellDecimals } = panel.options
  const cellText = (value: number): string => withUnit(value, cellUnit, cellDecimals)
  const colorAt = useHeatScale(heatColors, colors)
  const countMin = heatColors.min ?? 0
  const countMax = heatColors.max ?? Math.max(countMin, largest(rows.map(({ counts }) => largest(counts))))
  /** The position of a count on the colour scale, from 0 to 1. */
  const shareOf = (count: number): number => clamp((count - countMin) / (countMax - countMin || 1), 0, 1)

  useEffect(() => {
    const box = container.current
    if (box === null) return

    const halfStep = cellWidthSeconds(times) / 2
    const cells = times.flatMap((time, i) =>
      rows.flatMap(({ counts }, row) =>
        counts[i]! > 0
          ? [{ from: time - halfStep, to: time + halfStep, low: row, high: row + 1, share: shareOf(counts[i]!) }]
          : [],
      ),
    )

    const updateTooltip = (self: uPlot): void => {
      const { idx: timeIndex, top = 0 } = self.cursor
      // The cursor also follows the pointer in other plots, which must not open a tooltip here
      if (typeof timeIndex !== 'number' || !self.over.matches(':hover')) return setPointed(null)
      setPointed({ timeIndex, row: Math.floor(self.posToVal(top, 'y')), pointer: pointerOf(self) })
    }

    const labelCount = Math.max(2, box.clientHeight / labelDistancePx)
    const rowsPerLabel = Math.max(1, Math.ceil(rows.length / labelCount))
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
            // A row is labelled at its upper edge
            splits: () => rows.flatMap((_, i) => (i % rowsPerLabel === 0 ? [i + 1] : [])),
            values: (_self, ticks) => ticks.map((tick) => rows[tick - 1]?.name.slice(0, labelLengthMax) ?? ''),
          },
        ],
        // An invisible series, which gives the plot its y scale
        series: [{}, { paths: () => null, points: { show: false } }],
        hooks: {
          draw: [(self) => drawCells(self, colorAt, cells)],
          setCursor: [updateTooltip],
          setSelect: zoomBy((startMs, endMs) => latestZoom.current(startMs, endMs)),
        },
      },
      [times as number[], times.map(() => 0)],
      box,
    )

    if (edges.length > 0 && panel.queries.some(({ showsExemplars }) => showsExemplars)) {
      const display = { ...panel.field, unit: panel.options.yUnit ?? panel.field.unit ?? '' }
      // An exemplar is drawn in the middle of its bucket's row
      const topPx = (value: number): number => {
        const rowsBelow = edges.filter((edge) => edge < value).length
        return plot.valToPos(rowsBelow + 0.5, 'y')
      }
      plot.hooks.draw!.push(() => setExemplarPlot({ plot, locate: () => ({ color: 'var(--ink)', display, topPx }) }))
    }
    // Keeps the plot as large as its box, and returns the function that destroys it
    return fitted(plot, box, () => plotHeightPx(box))
  }, [times, rows, shown.startMs, shown.endMs, colors, colorAt])

  if (rows.length === 0) return <Message title="No numbers" />

  const legendColors = Array.from({ length: legendSections + 1 }, (_, i) => colorAt(i / legendSections))
  const row = pointed === null ? undefined : rows[pointed.row]
  const count = pointed === null ? undefined : row?.counts[pointed.timeIndex]
  return (
    <div class={styles.frame}>
      <div
        ref={container}
        class={styles.plot}
        role={exemplarPlot === null ? 'img' : 'group'}
        aria-label={`Heat map with ${rows.length} rows${panel.title === '' ? '' : `: ${panel.title}`}`}
      />
      {pointed !== null && count !== undefined && (
        <TooltipCard
          pointer={pointed.pointer}
          title={timeText(times[pointed.timeIndex]! * 1000)}
          rows={[{ color: colorAt(shareOf(count)), name: row!.name, value: cellText(count) }]}
        />
      )}
      <Exemplars requests={answer.requests} drawnPlot={exemplarPlot} linking={linking} />
      {legend?.isShown !== false && (
        <p class={styles.scale}>
          {cellText(countMin)}{' '}
          <i style={{ backgroundImage: `linear-gradient(to right, ${legendColors.join(', ')})` }} />{' '}
          {cellText(countMax)}
        </p>
      )}
    </div>
  )
}
