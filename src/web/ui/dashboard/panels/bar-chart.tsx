// A bar chart. Its bars are vertical, unless the file wants them horizontal or their names would not fit below them.
//
// Each name on the axis has a group of bars, one for each series. Scales, stacking and legend are shared with graphs,
// so a series is called a line here. uPlot draws only the axes, and `drawBars` the bars.
//
// A group stands for a time, a row of a table or a single series, as `kind` says. Group n is at x = n, which is its
// entry in `drawn.times`. An item is a series with its display settings. "The file" is the dashboard's JSON.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot, { type AlignedData } from 'uplot'
import { fitted } from '../../graphs/canvas.ts'
import { largest } from '../../graphs/extremes.ts'
import type { Pointer } from '../../graphs/tooltip-card.tsx'
import { later } from '../later.tsx'
import { usePageColors, type PageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'
import { axesOfLines, plotHeightPx, pointerOf, valueAxis } from './axes.ts'
import { barsOf, drawBars, type DrawnBar } from './bar-drawing.ts'
import { barGroupsOf, type BarGroups } from './bar-groups.ts'
import { choiceOf } from './data-links.tsx'
import { TooltipCard } from './later-tooltip.ts'
import { isBeside, Legend, useOnlyLine } from './legend.tsx'
import { linesOf, scalesOfLines, type Line } from './lines.ts'
import styles from './panel-plot.module.css'
import type { PanelProps } from './props.ts'
import { drawThresholds } from './thresholds.ts'

/** Draws horizontal bars. Its code is loaded on first use. */
const Bars = later(async () => (await import('./bars.tsx')).Bars)

/** The average width of a character in an axis label. */
const characterPx = 6.4
/** The width that a shortened name needs. */
const namePxMin = 56
const horizontalBarsMax = 1_000
/** Limits the values in the tooltip, and the groups in the text for screen readers. */
const listedMax = 12

/** The estimated width of the longest name, with padding. */
const namePxOf = (names: readonly string[]): number => 12 + characterPx * largest(names.map(({ length }) => length))

export default function BarChartPanel(props: PanelProps) {
  const { panel, answer, linking, widthPx } = props
  const groups = useMemo(() => barGroupsOf(panel, answer.items), [answer])
  const { names, items, kind } = groups

  const { orientation } = panel.options
  // Names may be shortened to fit only if the file asks for vertical bars
  const neededPx = names.length * Math.min(namePxOf(names), orientation === 'vertical' ? namePxMin : Infinity)
  // An axis of times needs only some of its labels
  if (orientation !== 'horizontal' && names.length > 0 && items.length > 0 && (kind === 'times' || neededPx <= widthPx))
    return <VerticalBars {...props} groups={groups} />

  // Horizontal bars are one flat list. If each group stands for a series, only that series has a value in it
  const bars = names.flatMap((name, i) =>
    (kind === 'series' ? [items[i]!] : items).map((item, _, { length }) => ({
      name: length > 1 ? `${name} ${item.shortName}` : name,
      value: item.field.values[i] ?? null,
      item,
    })),
  )
  return <Bars linking={linking} bars={bars.slice(0, horizontalBarsMax)} count={bars.length} />
}

function VerticalBars({ panel, linking, widthPx, groups }: PanelProps & Readonly<{ groups: BarGroups }>) {
  const colors = usePageColors()
  const container = useRef<HTMLDivElement>(null)
  /** Gives the click handler the current links, without a new plot at each rendering. */
  const latestLinking = useRef(linking)
  latestLinking.current = linking

  const all = useMemo(() => linesOf(groups.items, colors.theme), [groups, colors.theme])
  // A click in the legend shows one series alone. `only` is its index, or null
  const { only, choose } = useOnlyLine(all.lines)
  const drawn = useMemo(() => (only === null ? all : linesOf([all.lines[only]!.item], colors.theme)), [all, only])
  const { names } = groups
  const { lines } = drawn
  const [pointed, setPointed] = useState<Readonly<{ group: number; pointer: Pointer }> | null>(null)

  useEffect(() => {
    const box = container.current!
    const heightPx = (): number => plotHeightPx(box)
    let bars: readonly DrawnBar[] = []
    const draw = (self: uPlot): void => {
      bars = barsOf(self, lines)
      drawBars(self, bars, colors, panel.options.showValue)
      drawThresholds(self, lines, colors)
    }
    const point = (self: uPlot): void =>
      setPointed(typeof self.cursor.idx === 'number' ? { group: self.cursor.idx, pointer: pointerOf(self) } : null)

    const options: uPlot.Options = {
      width: box.clientWidth,
      height: heightPx(),
      legend: { show: false },
      padding: [14, 8, 0, 0],
      cursor: { x: false, y: false, drag: { x: false, y: false }, points: { show: false } },
      scales: { x: { time: false, range: [-0.5, names.length - 0.5] }, ...scalesOfLines(drawn) },
      axes: [nameAxis(groups, colors), ...axesOfLines(drawn, colors)],
      series: [{}, ...lines.map(({ scale }) => ({ scale, paths: () => null, points: { show: false } }))],
      hooks: { draw: [draw], setCursor: [point] },
    }
    const plot = new uPlot(options, [drawn.times, ...lines.map(({ column }) => column)] as unknown as AlignedData, box)

    // A click on a bar offers its data links
    plot.over.addEventListener('click', ({ offsetX, offsetY }) => {
      const x = plot.bbox.left + offsetX * devicePixelRatio
      const y = plot.bbox.top + offsetY * devicePixelRatio
      // The product is not positive if y lies between both ends, whichever of them is higher
      const bar = bars.find(
        ({ left, width, base, end }) => x >= left && x <= left + width && (y - base) * (y - end) <= 0,
      )
      if (bar?.line.item.display.links !== undefined)
        latestLinking.current.choose(
          choiceOf(
            bar.line.item,
            bar.line.values[bar.group],
            groups.kind === 'rows' ? { name: names[bar.group]! } : {},
          ),
        )
    })
    // Keeps the plot as large as its box, and returns the function that destroys it
    return fitted(plot, box, heightPx)
  }, [drawn, colors])

  const described = names.slice(0, listedMax).map(
    (name, i) =>
      `${name}: ${valuesIn(lines, i)
        .map(({ value }) => value)
        .join(', ')}`,
  )
  const rows = pointed === null ? [] : valuesIn(lines, pointed.group)
  return (
    <div class={styles.frame} data-beside={isBeside(panel.options.legend, widthPx) || undefined}>
      <div
        ref={container}
        class={styles.plot}
        role="img"
        aria-label={`Bar chart of ${names.length} groups. ${described.join('; ')}`}
      />
      {pointed !== null && rows.length > 0 && (
        <TooltipCard
          pointer={pointed.pointer}
          title={names[pointed.group]!}
          rows={rows.slice(0, listedMax)}
          notes={rows.length > listedMax ? [`${rows.length - listedMax} more`] : []}
        />
      )}
      <Legend
        linking={linking}
        widthPx={widthPx}
        lines={all.lines}
        options={panel.options}
        only={only}
        choose={choose}
      />
    </div>
  )
}

/** The values of a group, the largest first. */
const valuesIn = (lines: readonly Line[], group: number) =>
  lines
    .filter(({ values }) => typeof values[group] === 'number')
    .sort((a, b) => Number(b.values[group]) - Number(a.values[group]))
    .map(({ color, values, item: { shortName, display } }) => ({
      color,
      name: shortName,
      value: withUnit(Number(values[group]), display.unit, display.decimals),
    }))

/** Where there is too little room, times are skipped and other names are shortened. */
function nameAxis({ names, kind }: BarGroups, colors: PageColors): uPlot.Axis {
  const groupPx = (plot: uPlot): number => plot.bbox.width / devicePixelRatio / names.length
  return {
    ...valueAxis(colors),
    grid: { show: false },
    size: 24,
    // Labels the middle group of each run of `groupsPerLabel` groups, unless the label would overhang the right edge
    splits(plot) {
      const groupsPerLabel = kind === 'times' ? Math.ceil(namePxOf(names) / groupPx(plot)) : 1
      return [...names.keys()].filter(
        (i) => i % groupsPerLabel === Math.floor(groupsPerLabel / 2) && i + groupsPerLabel / 2 <= names.length,
      )
    },
    values(plot, ticks) {
      const lengthMax = kind === 'times' ? Infinity : Math.max(2, Math.floor(groupPx(plot) / characterPx))
      return ticks.map((i) => (names[i]!.length > lengthMax ? `${names[i]!.slice(0, lengthMax - 1)}…` : names[i]!))
    },
  }
}
