// The page with all groups, their metrics, and buttons to delete them. All pushed text is escaped.
//
// A group is the metrics that were pushed under one grouping key.
import type { ApiResponse } from '../edge/envelope.ts'
import { labelsToObject } from '../../../core/model/labels.ts'
import { escapeHtml } from '../../../core/base/escapes.ts'
import { baseStyle, logoHtml, policyHash } from '../edge/page-design.ts'
import { groupsScript } from './groups-script.ts'
import { metricJson, type GroupView } from './group-json.ts'
import type { PushedMetric, FamilyType } from '../../../../protocols/exposition/families.ts'

const script = groupsScript
const style = `${baseStyle}
main{max-width:75rem;margin:.5rem auto}h2{margin:1.5rem 0 .5rem;font-size:1rem}h2,b{font-weight:600}
details,.status,main>p{margin:.5rem 0;background:var(--raised);border:1px solid var(--rule);border-radius:10px}
details{overflow-x:auto}summary{padding:.625rem 1rem;cursor:pointer;overflow-wrap:anywhere;outline-offset:-2px}
summary::marker{color:var(--quiet)}summary>*{margin-left:.25rem}main>p{padding:2rem 1rem;color:var(--quiet);text-align:center}
table{width:100%;border-spacing:0}td{padding:.5rem 1rem;vertical-align:baseline;overflow-wrap:anywhere}
details td,tr+tr>td{border-top:1px solid var(--rule)}.status td:first-child{width:40%}
.quiet,.status td:first-child{color:var(--quiet)}.number{text-align:right;font-variant-numeric:tabular-nums}
.bad{display:inline-block;padding:1px .5rem;background:var(--bad-ground);border-radius:1rem;color:var(--bad);font-weight:500}
code{font:.8125rem/1.5 ui-monospace,monospace}details button{margin:0 1rem .75rem}
button{min-height:2rem;padding:0 .625rem;background:var(--raised);border:1px solid var(--line);border-radius:6px;color:var(--bad);font:inherit;font-weight:500;cursor:pointer}`
const policy = `default-src 'none'; connect-src 'self'; script-src ${policyHash(script)}; style-src ${policyHash(style)}; base-uri 'none'; frame-ancestors 'none'`

export function groupsPage(
  groups: readonly GroupView[],
  status: Readonly<{
    build_information: Readonly<Record<string, string>>
    flags: Readonly<Record<string, string>>
    start_time: string
  }>,
  externalPath: string,
): ApiResponse {
  const body = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Pushgateway</title><style>${style}</style></head>
<body><main><h1>${logoHtml}Pushgateway</h1>
${groups.length === 0 ? '<p>Nothing has been pushed yet.</p>' : groups.map((group) => groupHtml(group, externalPath)).join('\n')}
${groups.length > 1 ? '<button data-all>Delete all groups</button>' : ''}
<h2>Status</h2>
${table([['Started', timeHtml(Date.parse(status.start_time))], ['Version', status.build_information['version'] ?? ''], ...Object.entries(status.flags).map(([name, value]) => [`--${name}`, value])])}
</main><script>${script}</script></body></html>
`
  return { status: 200, contentType: 'text/html; charset=utf-8', body, headers: { 'Content-Security-Policy': policy } }
}

function groupHtml({ labels, isLastPushGood, families }: GroupView, externalPath: string): string {
  const named = Object.entries(labels)
    .map(([name, value]) => `${name}="${value}"`)
    .join(', ')
  // In the paths of a Pushgateway, `=` stands for an empty value in base64
  const encoded = (text: string): string => Buffer.from(text).toString('base64url') || '='
  const others = Object.entries(labels).filter(([name]) => name !== 'job')
  const path = [['job', labels['job'] ?? ''], ...others]
    .map(([name, value]) => `/${encodeURIComponent(name!)}@base64/${encoded(value!)}`)
    .join('')
  // The Pushgateway adds these metrics itself, so the table leaves them out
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
  return `<details><summary><b>${escapeHtml(named)}</b> <span class="quiet">${pushedMs === 0 ? 'never pushed' : `pushed ${timeHtml(pushedMs)}`}</span>${isLastPushGood ? '' : ' <span class="bad">the last push failed</span>'}</summary>
<button data-path="${escapeHtml(`${externalPath}/metrics${path}`)}">Delete this group</button>
<table>${rows.join('')}</table></details>`
}

const timeHtml = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`

/** The metric's labels without those of the whole group. */
function ownLabels(metric: PushedMetric, ofGroup: GroupView['labels']): string {
  const own = Object.entries(labelsToObject(metric.labels)).filter(
    ([name, value]) => value !== '' && ofGroup[name] !== value,
  )
  return own.length === 0 ? '' : `{${own.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(', ')}}`
}

function valueText(type: FamilyType, metric: PushedMetric): string {
  const { labels: _, value, ...rest } = metricJson(type, metric)
  // Numbers get JavaScript's spelling. Texts that it cannot parse, such as `+Inf`, stay as they are
  if (value !== undefined) return String(Number(value)) === 'NaN' ? String(value) : String(Number(value))
  return Object.entries(rest)
    .map(([name, one]) => `${name} ${typeof one === 'string' ? one : JSON.stringify(one)}`)
    .join(', ')
}

function table(rows: readonly (readonly string[])[]): string {
  const known = rows.filter(([, value]) => value !== '')
  return `<table class="status">${known.map((cells) => `<tr>${cells.map((cell) => `<td>${escapeHtml(cell)}</td>`).join('')}</tr>`).join('')}</table>`
}
