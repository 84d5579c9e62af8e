// A bar chart. Its bars are vertical, unless the panel's options make them horizontal or their names would not fit.
//
// Each name on the axis has a group of bars, one for each series. Scales, stacking and legend are shared with graphs,
// so a series is called a line here. uPlot draws only the axes, and `drawBars` the bars.
//
// A group stands for a time, a row of a table or a single series, as `kind` says. Group n is at x = n, which is its
// entry in `visibleSeries.times`.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot, { type AlignedData } from 'uplot'
import { largest } from '../../../../core/base/extremes.ts'
import { fitted } from '../../graphs/canvas.ts'
import type { Pointer } from '../../graphs/tooltip-card.tsx'
import { later } from '../later.tsx'
import { usePageColors, type PageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'
import { axesOfLines, characterPx, plotHeightPx, pointerOf, valueAxis } from './axes.ts'
import { barsOf, drawBars, type DrawnBar } from './bar-drawing.ts'
import { barGroupsOf, type BarGroups } from './bar-groups.ts'
import { dataLinksFor } from './data-links.tsx'
import { TooltipCard } from './later-tooltip.ts'
import { isLegendBeside, Legend, useSoloLine } from './legend.tsx'
import { linesOf, scalesOfLines, type Line } from './lines.ts'
import styles from './panel-plot.module.css'
import type { PanelProps } from './props.ts'
import { drawThresholds } from './thresholds.ts'

/** Draws horizontal bars. Its code is loaded on first use. */
const Bars = later(async () => (await import('./bars.tsx')).Bars)

const namePaddingPx = 12
/** The width that a shortened name needs. */
const namePxMin = 56
const horizontalBarsMax = 1_000
/** Limits the values in the tooltip, and the groups in the text for screen readers. */
const listedMax = 12

/** The estimated width of the longest name, with padding. */
const longestNamePx = (names: readonly string[]): number =>
  namePaddingPx + characterPx * largest(names.map(({ length }) => length))

export default function BarChartPanel(props: PanelProps) {
  const { panel, answer, linking, widthPx } = props
  const groups = useMemo(() => barGroupsOf(panel, answer.items), [answer])
  const { names, items, kind } = groups

  const { orientation } = panel.options
  // Names may be shortened to fit only if the panel's options ask for vertical bars
  const namePx = orientation === 'vertical' ? Math.min(longestNamePx(names), namePxMin) : longestNamePx(names)
  // An axis of times needs only some of its labels
  const doNamesFit = kind === 'times' || names.length * namePx <= widthPx
  const hasBars = names.length > 0 && items.length > 0
  if (orientation !== 'horizontal' && hasBars && doNamesFit) return <VerticalBars {...props} groups={groups} />

  // Horizontal bars are one flat list. If each group stands for a series, only that series has a value in it
  const bars = names.flatMap((name, group) => {
    const groupItems = kind === 'series' ? [items[group]!] : items
    return groupItems.map((item) => ({
      name: groupItems.length > 1 ? `${name} ${item.shortName}` : name,
      value: item.field.values[group] ?? null,
      item,
    }))
  })
  return <Bars linking={linking} bars={bars.slice(0, horizontalBarsMax)} count={bars.length} />
}

function VerticalBars({ panel, linking, widthPx, groups }: PanelProps & Readonly<{ groups: BarGroups }>) {
  const colors = usePageColors()
  const container = useRef<HTMLDivElement>(null)
  /** Gives the click handler the current links, without a new plot at each rendering. */
  const latestLinking = useRef(linking)
  latestLinking.current = linking

  const allSeries = useMemo(() => linesOf(groups.items, colors.theme), [groups, colors.theme])
  // A click in the legend shows one series alone. `soloIndex` is its index, or null
  const { soloIndex, toggleSolo } = useSoloLine(allSeries.lines)
  const visibleSeries = useMemo(
    () => (soloIndex === null ? allSeries : linesOf([allSeries.lines[soloIndex]!.item], colors.theme)),
    [allSeries, soloIndex],
  )
  const { names } = groups
  const { lines } = visibleSeries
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
    const updateTooltip = (self: uPlot): void =>
      setPointed(typeof self.cursor.idx === 'number' ? { group: self.cursor.idx, pointer: pointerOf(self) } : null)

    const options: uPlot.Options = {
      width: box.clientWidth,
      height: heightPx(),
      legend: { show: false },
      padding: [14, 8, 0, 0],
      cursor: { x: false, y: false, drag: { x: false, y: false }, points: { show: false } },
      scales: { x: { time: false, range: [-0.5, names.length - 0.5] }, ...scalesOfLines(visibleSeries) },
      axes: [nameAxis(groups, colors), ...axesOfLines(visibleSeries, colors)],
      // The first series is the x axis. The others have no paths, so uPlot only scales its axes to them
      series: [{}, ...lines.map(({ scale }) => ({ scale, paths: () => null, points: { show: false } }))],
      hooks: { draw: [draw], setCursor: [updateTooltip] },
    }
    const data = [visibleSeries.times, ...lines.map(({ column }) => column)] as unknown as AlignedData
    const plot = new uPlot(options, data, box)

    // A click on a bar offers its data links
    plot.over.addEventListener('click', ({ offsetX, offsetY }) => {
      const x = plot.bbox.left + offsetX * devicePixelRatio
      const y = plot.bbox.top + offsetY * devicePixelRatio
      const clicked = bars.find((bar) => containsPoint(bar, x, y))
      if (clicked?.line.item.display.links === undefined) return

      const { line, group } = clicked
      const linkData = groups.kind === 'rows' ? { name: names[group]! } : {}
      latestLinking.current.openMenu(dataLinksFor(line.item, line.values[group], linkData))
    })

    // Keeps the plot as large as its box, and returns the function that destroys it
    return fitted(plot, box, heightPx)
  }, [visibleSeries, colors])

  const groupDescriptions = names.slice(0, listedMax).map((name, group) => {
    const values = valuesIn(lines, group).map(({ value }) => value)
    return `${name}: ${values.join(', ')}`
  })
  const rows = pointed === null ? [] : valuesIn(lines, pointed.group)
  return (
    <div class={styles.frame} data-beside={isLegendBeside(panel.options.legend, widthPx) || undefined}>
      <div
        ref={container}
        class={styles.plot}
        role="img"
        aria-label={`Bar chart of ${names.length} groups. ${groupDescriptions.join('; ')}`}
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
        lines={allSeries.lines}
        options={panel.options}
        soloIndex={soloIndex}
        toggleSolo={toggleSolo}
      />
    </div>
  )
}

function containsPoint({ left, width, base, end }: DrawnBar, x: number, y: number): boolean {
  const isWithinWidth = x >= left && x <= left + width
  return isWithinWidth && y >= Math.min(base, end) && y <= Math.max(base, end)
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
      const groupsPerLabel = kind === 'times' ? Math.ceil(longestNamePx(names) / groupPx(plot)) : 1
      const middleGroups = [...names.keys()].filter(
        (group) => group % groupsPerLabel === Math.floor(groupsPerLabel / 2),
      )
      return middleGroups.filter((group) => group + groupsPerLabel / 2 <= names.length)
    },
    values(plot, ticks) {
      const lengthMax = kind === 'times' ? Infinity : Math.max(2, Math.floor(groupPx(plot) / characterPx))
      return ticks.map((group) => {
        const name = names[group]!
        return name.length > lengthMax ? `${name.slice(0, lengthMax - 1)}…` : name
      })
    },
  }
}
