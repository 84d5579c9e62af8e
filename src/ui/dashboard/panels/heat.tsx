// Draws the distribution of values over time: the colour of a cell shows how many values it has.
import { useEffect, useMemo, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import { largest } from '../../graphs/extremes.ts'
import { drawCells, fitted, inChosenZone, timeTicks, zoomBy } from '../../graphs/canvas.ts'
import { useHeatScale } from './heat-colors.ts'
import { heatOf } from './heat-rows.ts'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'

export default function HeatPanel({ panel, answer, shown, zoom }: PanelProps) {
  const colors = usePageColors()
  const place = useRef<HTMLDivElement>(null)
  const latest = useRef(zoom)
  latest.current = zoom
  const { times, rows } = useMemo(() => heatOf({ panel, answer }), [answer])
  const { heatColors = {}, legend } = panel.options
  const scale = useHeatScale(heatColors, colors)
  const least = heatColors.min ?? 0
  const most = heatColors.max ?? Math.max(least, largest(rows.map(({ counts }) => largest(counts))))
  const shareOf = (count: number): number => Math.max(0, Math.min(1, (count - least) / (most - least || 1)))
  useEffect(() => {
    const box = place.current
    if (box === null) return
    const axis = {
      stroke: colors.quiet,
      grid: { show: false },
      ticks: { stroke: colors.rule, width: 1 },
      font: '11px system-ui, sans-serif',
    }
    const halfStep = ((times[1] ?? 60) - (times[0] ?? 0)) / 2
    const cells = times.flatMap((time, i) =>
      rows.flatMap(({ counts }, low) =>
        counts[i]! > 0 ? [{ from: time - halfStep, to: time + halfStep, low, high: low + 1, share: shareOf(counts[i]!) }] : [],
      ),
    )
    const every = Math.max(1, Math.ceil(rows.length / Math.max(2, box.clientHeight / 24)))
    const plot = new uPlot(
      {
        width: box.clientWidth,
        height: Math.max(60, box.clientHeight),
        legend: { show: false },
        cursor: {
          drag: { x: true, y: false },
          points: { show: false },
          sync: {
            key: 'dashboard',
            scales: ['x', null],
            setSeries: false,
            filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' },
          },
        },
        ...inChosenZone(),
        scales: { x: { min: shown.startMs / 1000, max: shown.endMs / 1000 }, y: { range: [0, Math.max(1, rows.length)] } },
        axes: [
          {
            ...axis,
            space: 70,
            size: 32,
            values: timeTicks,
          },
          {
            ...axis,
            size: (_self, texts) => 20 + 6.6 * Math.max(6, largest((texts ?? []).map((text) => text.length))),
            splits: () => rows.flatMap((_, i) => (i % every === 0 ? [i + 1] : [])),
            values: (_self, ticks) => ticks.map((tick) => rows[tick - 1]?.name.slice(0, 24) ?? ''),
          },
        ],
        series: [{}, { paths: () => null, points: { show: false } }],
        hooks: {
          draw: [(self) => drawCells(self, scale, cells)],
          setSelect: zoomBy((startMs, endMs) => latest.current(startMs, endMs)),
        },
      },
      [times as number[], times.map(() => 0)],
      box,
    )
    return fitted(plot, box, () => Math.max(60, box.clientHeight))
  }, [times, rows, shown.startMs, shown.endMs, colors, scale])
  const stops = Array.from({ length: 17 }, (_, i) => scale(i / 16))
  return (
    <div class="with-legend">
      <div
        ref={place}
        class="plot"
        role="img"
        aria-label={`Heat map with ${rows.length} rows${panel.title === '' ? '' : `: ${panel.title}`}`}
      />
      {legend?.isShown !== false && (
        <p class="heat-legend">
          {withUnit(least, 'short')} <i style={{ backgroundImage: `linear-gradient(to right, ${stops.join(', ')})` }} />{' '}
          {withUnit(most, 'short')}
        </p>
      )}
    </div>
  )
}
