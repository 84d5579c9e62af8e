// The report of `promhive chaos` as a single HTML page: figures, and a timeline of the events in each scenario.
import { cells, titles } from './report.ts'
import type { Result } from '../../simulation/chaos/scenario.ts'
import type { TimelineEvent } from '../../simulation/chaos/timeline.ts'

const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' }
const escapeHtml = (text: string): string => text.replace(/[&<>"]/g, (letter) => entities[letter]!)

const style = `
:root { color-scheme: light dark; --line: #8884; --fault: #d9480f; --gap: #f59f00; --note: #1c7ed6; --phase: #8886 }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; display: block; overflow-x: auto }
th, td { padding: .3rem .7rem; border-bottom: 1px solid var(--line); text-align: right; white-space: nowrap }
th:first-child, td:first-child { text-align: left }
.broken { color: #e03131; font-weight: 600 }
svg { width: 100%; height: auto; font-size: 12px; fill: currentColor }
svg .grid { stroke: var(--line) }
`

// The sizes of a timeline, in the units of its SVG
const width = 1100
const laneHeight = 22
const labelWidth = 60
/** The distance of a text's baseline from the top of its lane, and of the time axis' baseline from the bottom. */
const textOffset = 15
const axisOffset = 6
const barMargin = 2
const barWidthMin = 2
const barTextIndent = 4
/** An estimate, to decide whether a text fits into its bar. */
const characterWidth = 6.5

// The distance of the grid lines is the shortest of these steps that gives at most `gridIntervalsMax` intervals
const gridStepsMs = [5_000, 10_000, 30_000, 60_000, 300_000]
const gridStepMsMax = 600_000
const gridIntervalsMax = 16

/** The lane of the whole installation. */
const overallLane = 'all'
/** Hosts are named `h1`, `h2` and so on. */
const isHostLane = (lane: string): boolean => /^h\d/.test(lane)

export function printPage(results: readonly Result[]): string {
  const head = ['scenario', '', ...titles].map((title) => `<th>${escapeHtml(title)}</th>`).join('')
  const rows = results.map(({ name, broken, figures }) => {
    const row = cells(figures)
      .map((cell) => `<td>${escapeHtml(cell)}</td>`)
      .join('')
    const verdict = broken.length === 0 ? '<td>held</td>' : '<td class="broken">broken</td>'
    return `<tr><td><a href="#${escapeHtml(name)}">${escapeHtml(name)}</a></td>${verdict}${row}</tr>`
  })
  const startTime = new Date(results[0]?.startMs ?? 0).toISOString()
  const startMinute = startTime.replace('T', ' ').slice(0, 'yyyy-mm-dd hh:mm'.length)

  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>promhive chaos</title><style>${style}</style></head><body>
<h1>promhive chaos</h1>
<p>${startMinute} UTC</p>
<table><thead><tr>${head}</tr></thead><tbody>
${rows.join('\n')}
</tbody></table>
${results.map(section).join('\n')}
</body></html>
`
}

function section(result: Result): string {
  const { name, about, broken } = result
  const problems =
    broken.length === 0
      ? ''
      : `<ul class="broken">${broken.map((problem) => `<li>${escapeHtml(problem)}</li>`).join('')}</ul>`
  const heading = `<h2 id="${escapeHtml(name)}">${escapeHtml(name)}</h2>`
  return `${heading}\n<p>${escapeHtml(about)}</p>\n${problems}${timeline(result)}`
}

/**
 * Each program, host and person has a lane. Faults and gaps are bars, notifications are dots. Each shows its text under
 * the mouse.
 */
function timeline({ events, startMs, endMs }: Result): string {
  const lanes = [...new Set(events.map(({ lane }) => lane))].sort(
    (a, b) => laneRank(a) - laneRank(b) || a.localeCompare(b),
  )
  const scale = (width - labelWidth) / Math.max(1, endMs - startMs)
  const xOf = (atMs: number): number => labelWidth + Math.max(0, atMs - startMs) * scale
  const height = (lanes.length + 1) * laneHeight

  const stepMs = gridStepsMs.find((step) => (endMs - startMs) / step <= gridIntervalsMax) ?? gridStepMsMax
  const grid: string[] = []
  for (let atMs = 0; atMs <= endMs - startMs; atMs += stepMs) {
    const lineX = xOf(startMs + atMs).toFixed(1)
    grid.push(
      `<line class="grid" x1="${lineX}" x2="${lineX}" y1="0" y2="${height - laneHeight}"/>`,
      `<text x="${lineX}" y="${height - axisOffset}">${atMs / 1000} s</text>`,
    )
  }

  const labels = lanes.map((lane, i) => `<text x="0" y="${i * laneHeight + textOffset}">${escapeHtml(lane)}</text>`)
  const marks = events.map((event) => drawEvent(event, lanes.indexOf(event.lane) * laneHeight, xOf, endMs))
  const content = [...grid, ...labels, ...marks].join('')
  return `<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="what happened when">${content}</svg>`
}

/** Draws an event as a dot if it has no duration, or else as a bar. `untilMs` is null if it lasted to the end. */
function drawEvent(
  { lane, text, atMs, untilMs }: TimelineEvent,
  top: number,
  xOf: (atMs: number) => number,
  endMs: number,
): string {
  const title = `<title>${escapeHtml(`${lane} ${text}`)}</title>`
  const left = xOf(atMs)
  if (untilMs === atMs)
    return `<circle cx="${left.toFixed(1)}" cy="${top + laneHeight / 2}" r="5" fill="var(--note)">${title}</circle>`

  const barWidth = Math.max(barWidthMin, xOf(untilMs ?? endMs) - left)
  const position = `x="${left.toFixed(1)}" y="${top + barMargin}"`
  const size = `width="${barWidth.toFixed(1)}" height="${laneHeight - 2 * barMargin}"`
  const bar = `<rect ${position} ${size} rx="3" fill="var(--${barColour(lane)})" fill-opacity=".6"/>`

  const label = `<text x="${(left + barTextIndent).toFixed(1)}" y="${top + textOffset}">${escapeHtml(text)}</text>`
  const fitsLabel = barWidth > text.length * characterWidth
  return `<g>${bar}${fitsLabel ? label : ''}${title}</g>`
}

/** The CSS variable for what a bar means in its lane: a phase of the scenario, a gap in the data, or a fault. */
function barColour(lane: string): 'phase' | 'gap' | 'fault' {
  if (lane === overallLane) return 'phase'
  return isHostLane(lane) || lane.startsWith('rules') ? 'gap' : 'fault'
}

/** The order of lanes: the whole installation, programs, hosts, then `pager` and `rules`. */
function laneRank(lane: string): number {
  if (lane === overallLane) return 0
  if (isHostLane(lane)) return 2
  if (lane === 'pager' || lane === 'rules') return 3
  return 1
}
