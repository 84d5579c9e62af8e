// An incident as Markdown, for a post-mortem. Texts of users are escaped, so they stay text wherever it is pasted.
import type { Incident, IncidentEvent } from '../../protocols/http/incidents.ts'
import type { TimeZone } from '../base/time-zone.ts'
import { printDuration } from '../model/duration.ts'
import { labelsFromObject, printLabels } from '../model/labels.ts'
import { calendarOf } from '../template/time.ts'

const escaped = (text: string): string => text.replace(/[\\`*_[\]<>|#&~!$]/g, '\\$&').replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ')

/** Renderers link a bare URL, but keep the backslashes of its escapes. Between angle brackets it needs none. */
const withLinks = (text: string): string =>
  text
    .split(/(https?:\/\/[\w\-.~:/?#[\]@!$&'()*+,;=%]*[\w/=])/)
    .map((part, i) => (i % 2 === 0 ? escaped(part) : `<${part}>`))
    .join('')

function codeBlock(text: string): string {
  const fence = '`'.repeat((text.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length + 1), 3))
  return `${fence}\n${text.replace(/[^\P{Cc}\n\t]/gu, ' ')}\n${fence}`
}

function timeText(ms: number, zone: TimeZone): string {
  const { seconds, name } = zone(ms)
  const { year, month, day, hour, minute, second } = calendarOf(BigInt(Math.floor(ms) + seconds * 1000) * 1_000_000n)
  const pad = (value: number): string => String(value).padStart(2, '0')
  return `${year}-${pad(month)}-${pad(day)} ${pad(hour)}:${pad(minute)}:${pad(second)} ${name}`.trimEnd()
}

export const roundedDuration = (ms: number): string => printDuration(Math.round(ms / 1000) * 1000)

const endTexts = { resolved: 'Resolved', expired: 'Expired: its sender stopped repeating it', unknown: 'Ended at about this time' }

function eventText(event: IncidentEvent, hasFired: boolean, zone: TimeZone): string {
  const part = (before: string, text: string): string => (text === '' ? '' : before + text)
  switch (event.kind) {
    case 'pending':
      return 'Pending'
    case 'fired':
      return 'Firing'
    case 'ended':
      return hasFired || event.reason !== 'resolved' ? endTexts[event.reason] : 'Ended without firing'
    case 'notified': {
      const verb = event.outcome === 'sent' ? 'Notified' : 'Failed to notify'
      return `${verb} ${event.receiver} (${event.integration}) that it is ${event.status}${part(': ', event.detail)}`
    }
    case 'silenced':
      return `Silenced${part(' by ', event.createdBy)} until ${timeText(event.untilMs, zone)}${part(': ', event.comment)}`
    case 'acknowledged':
      return `Acknowledged${part(' by ', event.name)}${part(': ', event.note)}`
    case 'unsilenced':
      return 'A silence or acknowledgement ended'
    case 'inhibited':
      return `Inhibited${Object.keys(event.by).length === 0 ? '' : ` by ${printLabels(labelsFromObject(event.by))}`}`
    case 'muted':
      return `Muted by the time intervals ${event.intervals.join(', ')}`
  }
}

/** @param url of the incident's page. */
export function incidentMarkdown(incident: Incident, zone: TimeZone, url: string): string {
  const { labels, annotations, rule, value, firedMs, endMs, timeline } = incident
  const facts = [
    `- Labels: ${escaped(printLabels(labelsFromObject(labels)))}`,
    ...(firedMs === null || endMs === null ? [`- State: ${incident.state}`] : [`- Fired for: ${roundedDuration(endMs - firedMs)}`]),
    ...(value === null ? [] : [`- Value: ${value}`]),
    ...Object.entries(annotations).map(([name, text]) => `- ${escaped(name)}: ${withLinks(text)}`),
    `- Link: <${url}>`,
  ]
  const rows = timeline.map((event) => `| ${timeText(event.atMs, zone)} | ${escaped(eventText(event, firedMs !== null, zone))} |`)
  const parts = [
    `# ${escaped(labels['alertname'] ?? 'Incident')}`,
    facts.join('\n'),
    ...(rule === null ? [] : [codeBlock(rule.expr)]),
    ['| Time | Event |', '| --- | --- |', ...rows].join('\n'),
    ...(incident.isTimelineShortened ? ['Events in the middle of this timeline were dropped.'] : []),
  ]
  return `${parts.join('\n\n')}\n`
}
