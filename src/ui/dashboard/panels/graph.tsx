// Draws lines, areas, bars and points over time. All graphs of a page share the pointer and the zoom.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot, { type AlignedData } from 'uplot'
import { largest } from '../../graphs/extremes.ts'
import { tickSteps } from '../../graphs/ticks.ts'
import { timeText } from '../../text.ts'
import { fitted, inChosenZone, timeTicks, zoomBy } from '../../graphs/canvas.ts'
import { choiceOf } from './data-links.tsx'
import { isBeside, Legend } from './legend.tsx'
import { axisRange, axisTexts, linesOf, type Line, type Lines } from './lines.ts'
import { drawMarks, type Mark } from '../marks.ts'
import type { PanelProps } from './props.ts'
import { drawThresholds } from './thresholds.ts'
import { usePageColors, type PageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'

const keyOf = ({ item: { frame, field, name } }: Line): string => JSON.stringify([frame.ref, field.name, field.labels, name])

const spreadOf = (count: number): number => (count > 50 ? 0.6 : 1)

export default function GraphPanel({ panel, answer, shown, zoom, marks, linking, widthPx }: PanelProps) {
  const colors = usePageColors()
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  // The selection is a key, because the next result may have another series at the same index
  const [selected, setSelected] = useState<string | null>(null)
  const latest = useRef({ zoom, marks, linking })
  latest.current = { zoom, marks, linking }
  /** Position of the pointer, because a new graph does not know it. */
  const pointer = useRef<Readonly<{ left: number; top: number }> | null>(null)
  const [pointed, setPointed] = useState<Readonly<{ at: number; left: number; top: number; near: number | null }> | null>(null)
  const drawn = useMemo(() => linesOf(answer.items, colors.theme), [answer, colors.theme])
  const { times, lines } = drawn
  const only = useMemo(() => {
    const index = selected === null ? -1 : lines.findIndex((line) => keyOf(line) === selected)
    return index < 0 ? null : index
  }, [lines, selected])
  useEffect(() => {
    const box = place.current
    if (box === null) return
    const size = { width: box.clientWidth, height: Math.max(60, box.clientHeight) }
    const made = new uPlot(
      { ...size, ...optionsOf(drawn, shown, colors, () => latest.current.marks) },
      [times, ...lines.map(({ column }) => column)] as unknown as AlignedData,
      box,
    )
    made.over.addEventListener('pointerenter', () => (pointer.current = { left: -10, top: -10 }))
    made.over.addEventListener('pointerleave', () => ((pointer.current = null), setPointed(null)))
    let near: number | null = null
    made.hooks.setSeries = [(_self: uPlot, index: number | null) => (near = index === null ? null : index - 1)]
    made.hooks.setCursor = [
      ({ cursor: { idx, left = 0, top = 0 } }: uPlot) => {
        if (pointer.current === null) return
        pointer.current = { left, top }
        setPointed(typeof idx === 'number' ? { at: idx, left: made.over.offsetLeft + left, top, near } : null)
      },
    ]
    // uPlot swallows the click that ends a zoom
    made.over.addEventListener('click', () => {
      const [line, at] = [lines[near ?? (lines.length === 1 ? 0 : -1)], made.cursor.idx]
      if (line?.item.display.links === undefined || typeof at !== 'number') return
      latest.current.linking.choose(choiceOf(line.item, line.values[at], { timeMs: Math.round(times[at]! * 1000) }))
    })
    made.hooks.setSelect = zoomBy((startMs, endMs) => latest.current.zoom(startMs, endMs))
    const end = fitted(made, box, () => Math.max(60, box.clientHeight))
    plot.current = made
    if (pointer.current !== null) made.setCursor(pointer.current)
    return () => {
      end()
      plot.current = null
    }
  }, [drawn, shown.startMs, shown.endMs, colors])
  useEffect(() => plot.current?.redraw(false), [marks])
  useEffect(() => {
    const made = plot.current
    if (made === null) return
    for (const i of lines.keys()) {
      const show = only === null || only === i
      // Setting even an unchanged line would redraw the graph
      if (made.series[i + 1]!.show !== show) made.setSeries(i + 1, { show })
    }
  }, [only, drawn, shown.startMs, shown.endMs, colors])
  return (
    <div class={`with-legend ${isBeside(panel.options.legend, widthPx) ? 'beside' : ''}`}>
      <div
        ref={place}
        class="plot"
        role="img"
        aria-label={`Graph of ${lines.length} series${panel.title === '' ? '' : `: ${panel.title}`}`}
      >
        {pointed !== null && (
          <Pointed
            lines={lines}
            time={times[pointed.at]!}
            pointed={pointed}
            width={place.current?.clientWidth ?? 0}
            events={eventsAt(marks, times, pointed.at)}
          />
        )}
      </div>
      <Legend
        linking={linking}
        widthPx={widthPx}
        lines={lines}
        options={panel.options.legend}
        only={only}
        choose={(index) => setSelected(only === index ? null : keyOf(lines[index]!))}
      />
    </div>
  )
}

const pointedMax = 12

/** Events near this time: within a hundredth of the range. */
function eventsAt(marks: readonly Mark[], times: readonly number[], at: number): readonly string[] {
  const aroundMs = Math.max(1, ((times.at(-1) ?? 0) - times[0]!) * 10)
  const ms = times[at]! * 1000
  return [...new Set(marks.filter(({ fromMs, toMs }) => fromMs - aroundMs <= ms && ms <= toMs + aroundMs).map(({ text }) => text))].slice(
    0,
    5,
  )
}

/** Shows the values at the time under the pointer, the largest first, and emphasizes the nearest line. */
function Pointed({
  lines,
  time,
  pointed,
  width,
  events,
}: {
  lines: readonly Line[]
  time: number
  pointed: { at: number; left: number; top: number; near: number | null }
  width: number
  events: readonly string[]
}) {
  const rows = lines
    .map((line, i) => ({ line, i, value: line.values[pointed.at] }))
    .filter((row): row is { line: Line; i: number; value: number } => typeof row.value === 'number')
    .sort((a, b) => Number(b.i === pointed.near) - Number(a.i === pointed.near) || b.value - a.value)
  // On the side of the pointer that has more room, and moved back by as much as it would stick out of the graph
  const isLeft = pointed.left > width / 2
  const roomPx = (isLeft ? pointed.left : width - pointed.left) - 12
  const place = isLeft
    ? { right: `${width - roomPx}px`, translate: `max(0px, 100% - ${roomPx}px)` }
    : { left: `${width - roomPx}px`, translate: `min(0px, ${roomPx}px - 100%)` }
  return (
    <div class="pointed" style={place}>
      <b>{timeText(time * 1000)}</b>
      {rows.slice(0, pointedMax).map(({ line, i, value }) => (
        <span key={i} class={i === pointed.near ? 'nearest' : ''}>
          <i style={{ background: line.color }} /> <span class="text">{line.item.shortName.slice(0, 200)}</span>{' '}
          <b>{withUnit(value, line.item.display.unit, line.item.display.decimals)}</b>
        </span>
      ))}
      {rows.length > pointedMax && <span class="quiet">{rows.length - pointedMax} more</span>}
      {events.map((text) => (
        <span key={text}>{text.slice(0, 200)}</span>
      ))}
    </div>
  )
}

function optionsOf(
  { lines, scales, times }: Lines,
  shown: PanelProps['shown'],
  colors: PageColors,
  marksNow: () => readonly Mark[],
): Omit<uPlot.Options, 'width' | 'height'> {
  const axis = {
    stroke: colors.quiet,
    grid: { stroke: colors.rule, width: 1 },
    ticks: { stroke: colors.rule, width: 1 },
    font: '11px system-ui, sans-serif',
  }
  const names = [...scales.keys()]
  const sized = [...scales].map(([name, display], i): uPlot.Axis => {
    const isRight = display.axis === 'right' || (i > 0 && display.axis !== 'left')
    return {
      ...axis,
      scale: name,
      side: isRight ? 1 : 3,
      show: display.axis !== 'hidden',
      ...(i > 0 && { grid: { show: false } }),
      ...(display.axisLabel !== undefined && { label: display.axisLabel, labelSize: 18, labelFont: '11px system-ui, sans-serif' }),
      size: (_self, texts) => 20 + 6.6 * Math.max(3, largest((texts ?? []).map((text) => text.length))),
      ...((display.logBase ?? 0) === 0 && { incrs: tickSteps(display.unit) }),
      values: (_self, ticks) => axisTexts(ticks, display),
    }
  })
  return {
    legend: { show: false },
    padding: [8, sized.some(({ side }) => side === 1) ? 0 : 8, 0, 0],
    cursor: {
      drag: { x: true, y: false },
      focus: { prox: 20 },
      points: { size: 5 },
      // Selections are not shared, because one zoom changes all graphs
      sync: {
        key: 'dashboard',
        scales: ['x', null],
        setSeries: false,
        filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' },
      },
    },
    focus: { alpha: 0.3 },
    ...inChosenZone(),
    scales: {
      x: { min: shown.startMs / 1000, max: shown.endMs / 1000 },
      ...Object.fromEntries(
        names.map((name) => {
          const display = scales.get(name)!
          const own = lines.filter(({ scale }) => scale === name)
          const hasGround = own.some(({ item }) => (item.display.fillOpacity ?? 0) > 0 || item.display.drawStyle === 'bars')
          const log = display.logBase ?? 0
          return [
            name,
            log > 0
              ? { distr: 3 as const, log: log === 2 ? (2 as const) : (10 as const) }
              : { range: (_: uPlot, min: number | null, max: number | null) => axisRange(display, hasGround, min, max) },
          ]
        }),
      ),
    },
    axes: [
      {
        ...axis,
        space: 70,
        size: 32,
        values: timeTicks,
      },
      ...sized,
    ],
    bands: lines.flatMap(({ below, color, item }, i) =>
      below < 0 ? [] : [{ series: [i + 1, below + 1] as [number, number], fill: filled(color, item.display.fillOpacity) }],
    ),
    series: [{}, ...lines.map((line) => seriesOf(line, times.length, lines.length))],
    hooks: {
      drawClear: [(self) => drawMarks(self, marksNow(), colors)],
      draw: [(self) => drawThresholds(self, lines, colors)],
    },
  }
}

const filled = (color: string, opacity = 0): string => `${color}${Math.round(Math.max(0, Math.min(100, opacity)) * 2.55).toString(16).padStart(2, '0')}` // prettier-ignore

function seriesOf({ item: { display }, color, scale }: Line, points: number, lines: number): uPlot.Series {
  const {
    drawStyle = 'line',
    lineWidth = 1,
    fillOpacity = 0,
    isDashed = false,
    isStepped = false,
    points: wanted = 'auto',
    spansGaps = false,
  } = display
  const isPoints = drawStyle === 'points'
  return {
    scale,
    stroke: color,
    width: isPoints ? 0 : lineWidth * (lineWidth === 1 ? 1.25 : 1),
    spanGaps: spansGaps,
    ...(isDashed && { dash: [6, 4] }),
    ...(fillOpacity > 0 && !isPoints && { fill: filled(color, fillOpacity) }),
    ...(drawStyle === 'bars' && { paths: uPlot.paths.bars!({ size: [spreadOf(points), 60] }) }),
    ...(isStepped && drawStyle === 'line' && { paths: uPlot.paths.stepped!({ align: 1 }) }),
    ...(isPoints && { paths: () => null }),
    points: {
      size: isPoints ? 5 : 4,
      ...(isPoints && { stroke: color, fill: color }),
      show: (self, series) => isPoints || wanted === 'always' || (drawStyle === 'line' && lines < 100 && isSparse(self.data[series]!)),
    },
  }
}

/** Whether all points have gaps around them, so that no line would be visible. */
function isSparse(column: ArrayLike<number | null | undefined>): boolean {
  let last = -2
  for (let i = 0; i < column.length; i++) {
    if (typeof column[i] !== 'number') continue
    if (last === i - 1) return false
    last = i
  }
  return last >= 0
}
