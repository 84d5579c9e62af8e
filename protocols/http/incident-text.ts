// An incident in words and as Markdown, for the API and for its page. Texts of users are escaped, so they stay text
// wherever it is pasted. An incident is the history of one alert, from pending to resolved.
import type { DataEnd, Incident, IncidentEvent } from './incidents.ts'

/** The server and the browser each have their own code for time zones and labels. */
export type Format = Readonly<{
  time: (ms: number) => string
  duration: (ms: number) => string
  labels: (labels: Incident['labels']) => string
}>

export type TimelineRow = Readonly<{ atMs: number; text: string }>

/** Events around an incident: those that belong into the timeline, others, and what is missing from both. */
export type Surroundings = Readonly<{
  related: readonly TimelineRow[]
  elsewhere: readonly TimelineRow[]
  notes: readonly string[]
}>

export const shortenedTimelineNote = 'Events in the middle of this timeline were dropped.'

/**
 * Escapes Markdown's special characters, and replaces line breaks and control characters with spaces. Also interrupts
 * `://`, `www.` and `@`: renderers would link such an address together with the backslashes that follow it.
 */
const escapedText = (text: string): string =>
  text.replace(/[\\`*_[\]<>|#&~!$@]|:(?=\/\/)|(?<=www)\./gi, '\\$&').replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ')

/** Where a URL ends: before a parenthesis that it has not opened, and before the punctuation of its sentence. */
function urlLength(word: string): number {
  let length = 0
  for (let i = 0, depth = 0; i < word.length; i++) {
    if (word[i] === '(') depth++
    else if (word[i] === ')' && --depth < 0) break
    if (!".,:;!?'".includes(word[i]!)) length = i + 1
  }
  return length
}

/**
 * Makes a user's text safe for Markdown. URLs become links in angle brackets, where they need no escapes.
 * @param bar replaces `|` in URLs, which would end the cell of a table.
 */
function escaped(text: string, bar = '|'): string {
  const link = (word: string, length: number): string =>
    `<${word.slice(0, length).replaceAll('|', bar)}>${escapedText(word.slice(length))}`
  // The pattern has a capturing group, so the parts with odd indexes are the URLs
  return text
    .split(/(https?:\/\/[^\s\p{C}<>"`\\]+)/iu)
    .map((part, i) => (i % 2 === 0 ? escapedText(part) : link(part, urlLength(part))))
    .join('')
}

/** The fence is longer than any run of backticks in the text, so that the text cannot close the block. */
function codeBlock(text: string): string {
  const fence = '`'.repeat((text.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length + 1), 3))
  // The pattern matches all control characters except line feeds and tabs
  return `${fence}\n${text.replace(/[^\P{Cc}\n\t]/gu, ' ')}\n${fence}`
}

const endTexts = {
  resolved: 'Resolved',
  expired: 'Expired: its sender stopped repeating it',
  unknown: 'Ended at about this time',
}

/** Says why the data of an alert ended, such as `web2:9100 (node) went down`. */
export function dataEndText({ cause, target, hasOtherTargets }: DataEnd): string {
  const { instance = 'a target', job } = target
  const name = job === undefined ? instance : `${instance} (${job})`
  if (cause === 'down') return `${name}${hasOtherTargets ? ' and other targets' : ''} went down`
  return hasOtherTargets ? `${name} and other targets are no longer scraped` : `${name} is no longer scraped`
}

/**
 * A notification is about a group of alerts, and so is the Alertmanager's reason for it. These reasons explain why a
 * firing alert is in a notification other than the first.
 */
const reasonTexts: Readonly<Record<string, string>> = {
  'first notification': '',
  'new alerts added': ', in an update with the new alerts of its group',
  'some alerts resolved': ', in an update about other alerts of its group',
  'repeat interval elapsed': ', as a reminder',
}

function notificationText(event: Extract<IncidentEvent, { kind: 'notified' }>): string {
  const { receiver, integration, status, outcome, detail, reason = detail, error = '' } = event
  const message = `${receiver} (${integration}) that it is ${status}`
  if (outcome === 'failed') return `Failed to notify ${message}${detail === '' ? '' : `: ${detail}`}`

  const why = status === 'firing' ? (reasonTexts[reason] ?? `: ${reason}`) : ''
  return `Notified ${message}${why}${error === '' ? '' : `. It was sent as plain text after: ${error}`}`
}

export function eventText(event: IncidentEvent, hasFired: boolean, format: Format): string {
  const part = (before: string, text: string): string => (text === '' ? '' : before + text)
  switch (event.kind) {
    case 'pending':
      return 'Pending'
    case 'fired':
      return 'Firing'
    case 'ended':
      if (event.dataEnd !== undefined) return `Data ended: ${dataEndText(event.dataEnd)}. The problem may still exist`
      return hasFired || event.reason !== 'resolved' ? endTexts[event.reason] : 'Ended without firing'
    case 'notified':
      return notificationText(event)
    case 'silenced':
      return `Silenced${part(' by ', event.createdBy)} until ${format.time(event.untilMs)}${part(': ', event.comment)}`
    case 'acknowledged':
      return `Acknowledged${part(' by ', event.name)}${part(': ', event.note)}`
    case 'unsilenced':
      return 'A silence or acknowledgement ended'
    case 'inhibited':
      return `Inhibited${Object.keys(event.by).length === 0 ? '' : ` by ${format.labels(event.by)}`}`
    case 'muted':
      return `Muted by the time interval${event.intervals.length === 1 ? '' : 's'} ${event.intervals.join(', ')}`
  }
}

/** @param url the address of the incident's page. */
export function markdownOf(incident: Incident, format: Format, url: string, surroundings?: Surroundings): string {
  const { labels, annotations, rule, value, firedMs, endMs, failedReceivers, timeline } = incident
  const { related = [], elsewhere = [], notes = [] } = surroundings ?? {}
  const facts = [
    `- Labels: ${escaped(format.labels(labels))}`,
    ...(firedMs === null || endMs === null
      ? [`- State: ${incident.state}`]
      : [`- Fired for: ${format.duration(endMs - firedMs)}`]),
    ...(failedReceivers === undefined ? [] : [`- Not delivered to: ${escaped(failedReceivers.join(', '))}`]),
    ...(value === null ? [] : [`- Value: ${value}`]),
    ...Object.entries(annotations).map(([name, text]) => `- ${escaped(name)}: ${escaped(text)}`),
    `- Link: <${url}>`,
  ]
  const table = (title: string, rows: readonly TimelineRow[]): string =>
    [
      `| Time | ${title} |`,
      '| --- | --- |',
      ...rows.map(({ atMs, text }) => `| ${format.time(atMs)} | ${escaped(text, '\\|')} |`),
    ].join('\n')
  const recorded = timeline.map((event) => ({ atMs: event.atMs, text: eventText(event, firedMs !== null, format) }))
  const rows = [...related, ...recorded].sort((a, b) => a.atMs - b.atMs)
  const parts = [
    `# ${escaped(labels['alertname'] ?? 'Incident')}`,
    facts.join('\n'),
    ...(rule === null ? [] : [codeBlock(rule.expr)]),
    table('Event', rows),
    ...(elsewhere.length === 0 ? [] : [table('Elsewhere', elsewhere)]),
    ...(incident.isTimelineShortened ? [shortenedTimelineNote] : []),
    ...notes.map((note) => escaped(note)),
  ]
  return `${parts.join('\n\n')}\n`
}
