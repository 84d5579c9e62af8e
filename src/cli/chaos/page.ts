// The report of `promhive chaos` as a single HTML page: figures, and a timeline of the events in each scenario.
import { cells, titles } from './report.ts'
import type { Result } from '../../simulation/chaos/scenario.ts'
import type { TimelineEvent } from '../../simulation/chaos/timeline.ts'

const escaped: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' }
const html = (text: string): string => text.replace(/[&<>"]/g, (letter) => escaped[letter]!)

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

export function printPage(results: readonly Result[]): string {
  const head = ['scenario', '', ...titles].map((title) => `<th>${html(title)}</th>`).join('')
  const rows = results.map(({ name, broken, figures }) => {
    const row = cells(figures)
      .map((cell) => `<td>${html(cell)}</td>`)
      .join('')
    const verdict = broken.length === 0 ? '<td>held</td>' : '<td class="broken">broken</td>'
    return `<tr><td><a href="#${html(name)}">${html(name)}</a></td>${verdict}${row}</tr>`
  })
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>promhive chaos</title><style>${style}</style></head><body>
<h1>promhive chaos</h1>
<p>${new Date(results[0]?.startMs ?? 0).toISOString().replace('T', ' ').slice(0, 16)} UTC</p>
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
      : `<ul class="broken">${broken.map((problem) => `<li>${html(problem)}</li>`).join('')}</ul>`
  return `<h2 id="${html(name)}">${html(name)}</h2>\n<p>${html(about)}</p>\n${problems}${timeline(result)}`
}

/**
 * Each program, host and person has a lane. Faults and gaps are bars, notifications are dots. Each shows its text under
 * the mouse.
 */
function timeline({ events, startMs, endMs }: Result): string {
  const lanes = [...new Set(events.map(({ lane }) => lane))].sort((a, b) => order(a) - order(b) || a.localeCompare(b))
  const scale = (width - labelWidth) / Math.max(1, endMs - startMs)
  const x = (atMs: number): number => labelWidth + Math.max(0, atMs - startMs) * scale
  const height = (lanes.length + 1) * laneHeight
  // The distance of the grid lines is the shortest that gives at most 16 intervals
  const stepMs = [5_000, 10_000, 30_000, 60_000, 300_000].find((step) => (endMs - startMs) / step <= 16) ?? 600_000
  const grid: string[] = []
  for (let atMs = 0; atMs <= endMs - startMs; atMs += stepMs) {
    const at = x(startMs + atMs).toFixed(1)
    grid.push(
      `<line class="grid" x1="${at}" x2="${at}" y1="0" y2="${height - laneHeight}"/><text x="${at}" y="${height - 6}">${atMs / 1000} s</text>`,
    )
  }
  const labels = lanes.map((lane, i) => `<text x="0" y="${i * laneHeight + 15}">${html(lane)}</text>`)
  const marks = events.map((event) => mark(event, lanes.indexOf(event.lane) * laneHeight, x, endMs))
  return `<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="what happened when">${[...grid, ...labels, ...marks].join('')}</svg>`
}

/** Draws an event as a dot if it has no duration, or else as a bar. `untilMs` is null if it lasted to the end. */
function mark(
  { lane, text, atMs, untilMs }: TimelineEvent,
  top: number,
  x: (atMs: number) => number,
  endMs: number,
): string {
  const title = `<title>${html(`${lane} ${text}`)}</title>`
  const from = x(atMs)
  if (untilMs === atMs)
    return `<circle cx="${from.toFixed(1)}" cy="${top + 11}" r="5" fill="var(--note)">${title}</circle>`
  // A bar is a phase of the scenario in the lane `all`, missing data in those of hosts and rules, and else a fault
  const colour = lane === 'all' ? 'phase' : /^h\d|^rules/.test(lane) ? 'gap' : 'fault'
  const length = Math.max(2, x(untilMs ?? endMs) - from)
  // The text is drawn only if it fits into the bar, at about 6.5 units for each character
  const label =
    length > text.length * 6.5 ? `<text x="${(from + 4).toFixed(1)}" y="${top + 15}">${html(text)}</text>` : ''
  return `<g><rect x="${from.toFixed(1)}" y="${top + 2}" width="${length.toFixed(1)}" height="${laneHeight - 4}" rx="3" fill="var(--${colour})" fill-opacity=".6"/>${label}${title}</g>`
}

/** The order of lanes: the whole installation (`all`), programs, hosts (such as `h1`), then `pager` and `rules`. */
const order = (lane: string): number =>
  lane === 'all' ? 0 : /^h\d/.test(lane) ? 2 : lane === 'pager' || lane === 'rules' ? 3 : 1
