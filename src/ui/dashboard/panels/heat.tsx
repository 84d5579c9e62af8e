// Draws the distribution of values over time: the colour of a cell shows how many values it has.
// Cells are the buckets in the result, or are counted here.
import { useEffect, useMemo, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import { largest } from '../../extremes.ts'
import { drawCells, fitted, inChosenZone, timeTicks, zoomBy } from '../../parts/canvas.ts'
import type { Item } from '../fields.ts'
import { joined } from '../frames.ts'
import { useHeatScale } from './heat-colors.ts'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'

type Heat = Readonly<{
  times: readonly number[]
  /** From bottom to top. */ rows: readonly Readonly<{ name: string; counts: readonly number[] }>[]
}>

const spans = 24

const edgeOf = (name: string): number => (/inf/i.test(name) ? Infinity : Number.parseFloat(name))

function heatOf({ panel, answer }: Pick<PanelProps, 'panel' | 'answer'>): Heat {
  const items = answer.items.filter(({ field }) => field.kind === 'number')
  const { times, columns, fields } = joined([...new Set(items.map(({ frame }) => frame))])
  const number = (value: unknown): number => (typeof value === 'number' && Number.isFinite(value) ? value : 0)
  const seconds = times.map((ms) => ms / 1000)
  const unit = panel.options.yUnit ?? items[0]?.display.unit
  if (panel.options.countsItself !== true) {
    const nameOf = new Map(items.map((item): [Item['field'], string] => [item.field, item.name]))
    const rows = fields.map(({ field }, i) => ({
      edge: edgeOf(field.labels['le'] ?? nameOf.get(field) ?? ''),
      name: nameOf.get(field) ?? '',
      counts: columns[i]!.map(number),
    }))
    const isSorted = rows.every(({ edge }) => !Number.isNaN(edge))
    if (isSorted) rows.sort((a, b) => a.edge - b.edge)
    // Buckets of Prometheus are cumulative
    const isCumulative =
      isSorted && fields.every(({ field }) => 'le' in field.labels) && panel.queries.some(({ format }) => format === 'heatmap')
    const own = rows.map(({ edge, name, counts }, at) => ({
      name: isSorted && Number.isFinite(edge) ? withUnit(edge, unit) : name,
      counts: isCumulative && at > 0 ? counts.map((count, i) => Math.max(0, count - rows[at - 1]!.counts[i]!)) : counts,
    }))
    return { times: seconds, rows: own }
  }
  let [low, high] = [Infinity, -Infinity]
  for (const column of columns)
    for (const value of column)
      if (typeof value === 'number' && Number.isFinite(value)) [low, high] = [Math.min(low, value), Math.max(high, value)]
  const step = (high - low) / spans || 1
  const counts = Array.from({ length: spans }, () => new Array<number>(times.length).fill(0))
  for (const column of columns)
    for (const [i, value] of column.entries())
      if (typeof value === 'number' && Number.isFinite(value)) counts[Math.min(spans - 1, Math.floor((value - low) / step))]![i]!++
  return { times: seconds, rows: counts.map((own, at) => ({ name: withUnit(low + at * step, unit), counts: own })) }
}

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
