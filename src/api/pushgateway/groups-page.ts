// The page with all groups, their metrics, and buttons to delete them. All pushed text is escaped.
import { createHash } from 'node:crypto'
import type { ApiResponse } from '../edge/envelope.ts'
import { labelsToObject } from '../../model/labels.ts'
import { escapeHtml } from '../edge/escape-html.ts'
import { groupsScript } from './groups-script.ts'
import { metricJson, type GroupView } from './group-json.ts'
import type { PushedMetric, FamilyType } from '../../../protocols/exposition/families.ts'

const script = groupsScript
/** The colours of the web application. */
const style = `:root{color-scheme:light dark;--raised:light-dark(#fff,#1c2024);--quiet:light-dark(#59626d,#a2abb5);--rule:light-dark(#d9dde1,#30363d)}
body{font:14px/1.5 system-ui,sans-serif;max-width:75rem;margin:0 auto;padding:1rem;background:light-dark(#fbfbfa,#14171a);color:light-dark(#1d2126,#e6e9ec)}
h1{font-size:1.25rem}h2{font-size:1rem;margin:1.5rem 0 .5rem}
details{background:var(--raised);border:1px solid var(--rule);border-radius:7px;padding:.5rem .75rem;margin:.5rem 0;overflow-x:auto}
summary{cursor:pointer;overflow-wrap:anywhere}.bad{color:light-dark(#b3261e,#ff9a90)}
table{border-collapse:collapse}td,th{padding:.2rem 1.25rem .2rem 0;text-align:left;vertical-align:top;font-weight:400;overflow-wrap:anywhere}
tr:not(:last-child)>*{border-bottom:1px solid var(--rule)}b{font-weight:600}.quiet{color:var(--quiet)}.number{text-align:right;font-variant-numeric:tabular-nums}.status td:first-child{color:var(--quiet)}code{overflow-wrap:anywhere}
button{font:inherit;color:inherit;background:var(--raised);border:1px solid light-dark(#8a939d,#6f7984);border-radius:5px;min-height:1.8rem;padding:.1rem .6rem;margin:.4rem 0;cursor:pointer}`
const hashOf = (text: string): string => `'sha256-${createHash('sha256').update(text).digest('base64')}'`
const policy = `default-src 'none'; connect-src 'self'; script-src ${hashOf(script)}; style-src ${hashOf(style)}; base-uri 'none'; frame-ancestors 'none'`

export function groupsPage(
  groups: readonly GroupView[],
  status: Readonly<{ build_information: Readonly<Record<string, string>>; flags: Readonly<Record<string, string>>; start_time: string }>,
  externalPath: string,
): ApiResponse {
  const body = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Pushgateway</title><style>${style}</style></head>
<body><main><h1>Pushgateway</h1>
${groups.length === 0 ? '<p>Nothing has been pushed yet.</p>' : groups.map((group) => groupHtml(group, externalPath)).join('\n')}
${groups.length > 1 ? '<button data-all>Delete all groups</button>' : ''}
<h2>Status</h2>
${table([['Started', timeHtml(Date.parse(status.start_time))], ['Version', status.build_information['version'] ?? ''], ...Object.entries(status.flags).map(([name, value]) => [`--${name}`, value])])}
</main><script>${script}</script></body></html>
`
  return { status: 200, contentType: 'text/html; charset=utf-8', body, headers: { 'Content-Security-Policy': policy } }
}

function groupHtml({ labels, isLastPushGood, families }: GroupView, externalPath: string): string {
  const named = Object.entries(labels).map(([name, value]) => `${name}="${value}"`).join(', ') // prettier-ignore
  const encoded = (text: string): string => Buffer.from(text).toString('base64url') || '='
  const others = Object.entries(labels).filter(([name]) => name !== 'job')
  const path = [['job', labels['job'] ?? ''], ...others].map(([name, value]) => `/${encodeURIComponent(name!)}@base64/${encoded(value!)}`).join('') // prettier-ignore
  const isOwn = (name: string): boolean => name === 'push_time_seconds' || name === 'push_failure_time_seconds'
  const rows = families
    .filter(({ family }) => !isOwn(family.name))
    .flatMap(({ family: { name, type, help, metrics } }) =>
      metrics.map(
        (metric, i) =>
          `<tr><td><code>${escapeHtml(name + ownLabels(metric, labels))}</code></td><td class="number">${escapeHtml(valueText(type, metric))}</td><td class="quiet">${i > 0 ? '' : escapeHtml(help || type.toLowerCase())}</td></tr>`,
      ),
    )
  const pushedMs = families.find(({ family }) => family.name === 'push_time_seconds')?.timeMs ?? 0
  return `<details><summary><b>${escapeHtml(named)}</b> <span class="quiet">${pushedMs === 0 ? 'never pushed' : `pushed ${timeHtml(pushedMs)}`}</span>${isLastPushGood ? '' : ' <span class="bad">▲ the last push failed</span>'}</summary>
<button data-path="${escapeHtml(`${externalPath}/metrics${path}`)}">Delete this group</button>
<table>${rows.join('')}</table></details>`
}

const timeHtml = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`

/** The metric's labels without those of the whole group. */
function ownLabels(metric: PushedMetric, ofGroup: GroupView['labels']): string {
  const own = Object.entries(labelsToObject(metric.labels)).filter(([name, value]) => value !== '' && ofGroup[name] !== value)
  return own.length === 0 ? '' : `{${own.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(', ')}}`
}

function valueText(type: FamilyType, metric: PushedMetric): string {
  const { labels: _, value, ...rest } = metricJson(type, metric)
  if (value !== undefined) return String(Number(value)) === 'NaN' ? String(value) : String(Number(value))
  return Object.entries(rest).map(([name, one]) => `${name} ${typeof one === 'string' ? one : JSON.stringify(one)}`).join(', ') // prettier-ignore
}

function table(rows: readonly (readonly string[])[]): string {
  const known = rows.filter(([, value]) => value !== '')
  return `<table class="status">${known.map((cells) => `<tr>${cells.map((cell) => `<td>${escapeHtml(cell)}</td>`).join('')}</tr>`).join('')}</table>`
}
