// An incident in words and as Markdown, for the API and for its page. Texts of users are escaped, so they stay text
// wherever it is pasted. An incident is the history of one alert, from pending to resolved.
import type { DataEnd, Incident, IncidentEvent } from './incidents.ts'

/** The caller supplies these functions, because the server and the browser format times and labels differently. */
export type Format = Readonly<{
  time: (ms: number) => string
  duration: (ms: number) => string
  labels: (labels: Incident['labels']) => string
}>

export type TimelineRow = Readonly<{ atMs: number; text: string }>

/** Events that happened around an incident, such as restarts and deployments. */
export type Surroundings = Readonly<{
  /** The events that concern the alert, and so join its timeline. */
  related: readonly TimelineRow[]
  /** The other events, which get a table of their own. */
  elsewhere: readonly TimelineRow[]
  /** Sentences about what is missing from both. */
  notes: readonly string[]
}>

export const shortenedTimelineNote = 'Events in the middle of this timeline were dropped.'

const markdownSyntax = /[\\`*_[\]<>|#&~!$]/
/**
 * The `@` of an email address, the `:` of `://` and the `.` of `www.`. Renderers turn such addresses into links, within
 * which a backslash no longer escapes the next character. Escaping this one character prevents the link.
 */
const autolinkTrigger = /@|:(?=\/\/)|(?<=www)\./
const characterToEscape = new RegExp(`${markdownSyntax.source}|${autolinkTrigger.source}`, 'gi')
const breaksAndControls = /[\p{Cc}\p{Zl}\p{Zp}]+/gu
const controlExceptLineFeedAndTab = /[^\P{Cc}\n\t]/gu
/** A word that begins with a URL. It is a capturing group, so that `split` keeps it. */
const urlWord = /(https?:\/\/[^\s\p{C}<>"`\\]+)/iu
const fenceLengthMin = 3

/** Escapes a text for Markdown, and puts it on one line. */
const escapePlainText = (text: string): string =>
  text.replace(characterToEscape, '\\$&').replace(breaksAndControls, ' ')

/** Where a URL ends: before a parenthesis that it has not opened, and before the punctuation of its sentence. */
function urlLength(word: string): number {
  let length = 0
  let openParentheses = 0
  for (let i = 0; i < word.length; i++) {
    if (word[i] === '(') openParentheses++
    else if (word[i] === ')') openParentheses--
    if (openParentheses < 0) break
    if (!".,:;!?'".includes(word[i]!)) length = i + 1
  }
  return length
}

/**
 * Makes a user's text safe for Markdown. URLs become links in angle brackets, where they need no escapes.
 * @param bar replaces `|` in URLs, which would end the cell of a table.
 */
function escapeUserText(text: string, bar = '|'): string {
  const link = (word: string, length: number): string =>
    `<${word.slice(0, length).replaceAll('|', bar)}>${escapePlainText(word.slice(length))}`
  // The parts with odd indexes are the URLs
  return text
    .split(urlWord)
    .map((part, i) => (i % 2 === 0 ? escapePlainText(part) : link(part, urlLength(part))))
    .join('')
}

/** The fence is longer than any run of backticks in the text, so that the text cannot close the block. */
function codeBlock(text: string): string {
  const backtickRuns: readonly string[] = text.match(/`+/g) ?? []
  const fenceLength = backtickRuns.reduce((length, run) => Math.max(length, run.length + 1), fenceLengthMin)
  const fence = '`'.repeat(fenceLength)
  return `${fence}\n${text.replace(controlExceptLineFeedAndTab, ' ')}\n${fence}`
}

const endTexts = {
  resolved: 'Resolved',
  expired: 'Expired: its sender stopped repeating it',
  unknown: 'Ended at about this time',
}

export const isRemoval = (dataEnd: DataEnd | undefined): boolean =>
  dataEnd?.cause === 'removed' || dataEnd?.cause === 'rule-removed'

/** Says why the data of an alert ended, such as `web2:9100 (node) went down`. */
export function dataEndText({ cause, target, hasOtherTargets }: DataEnd): string {
  const { instance = 'a target', job } = target
  const name = job === undefined ? instance : `${instance} (${job})`
  if (cause === 'rule-removed') return 'its rule was removed'
  if (cause === 'removed') return `${name} was removed`
  if (cause === 'down') return `${name}${hasOtherTargets ? ' and other targets' : ''} went down`
  return hasOtherTargets ? `${name} and other targets are no longer scraped` : `${name} is no longer scraped`
}

/** Completes a sentence about an alert. */
export const endedText = (dataEnd: DataEnd): string =>
  isRemoval(dataEnd) ? `ended, because ${dataEndText(dataEnd)}` : `ended for lack of data: ${dataEndText(dataEnd)}`

/**
 * The Alertmanager's reason for a notification concerns a whole group of alerts. These texts reword it for one firing
 * alert, to explain why that alert is notified again.
 */
const reasonTexts: Readonly<Record<string, string>> = {
  'first notification': '',
  'new alerts added': ', in an update with the new alerts of its group',
  'some alerts resolved': ', in an update about other alerts of its group',
  'repeat interval elapsed': ', as a reminder',
}

/** An empty text gets no prefix either. */
const withPrefix = (prefix: string, text: string): string => (text === '' ? '' : prefix + text)

function notificationText(event: Extract<IncidentEvent, { kind: 'notified' }>): string {
  const { receiver, integration, status } = event
  if (integration === '') return `${receiver} was not notified: ${event.detail}`

  const whomAndWhat = `${receiver} (${integration}) that it is ${status}`
  // The `detail` of a failed notification is its error
  if (event.outcome === 'failed') return `Failed to notify ${whomAndWhat}${withPrefix(': ', event.detail)}`

  // Older releases give no `reason`, but only a `detail` that begins with it
  const reason = event.reason ?? event.detail
  const whySent = status === 'firing' ? (reasonTexts[reason] ?? `: ${reason}`) : ''
  // A notification that was sent has an `error` if plain text had to replace the configured message
  const plainTextNote = withPrefix('. It was sent as plain text after: ', event.error ?? '')
  return `Notified ${whomAndWhat}${whySent}${plainTextNote}`
}

export function eventText(event: IncidentEvent, hasFired: boolean, format: Format): string {
  switch (event.kind) {
    case 'pending':
      return 'Pending'
    case 'fired':
      return 'Firing'
    case 'ended':
      if (isRemoval(event.dataEnd)) return `Ended, because ${dataEndText(event.dataEnd!)}`
      if (event.dataEnd !== undefined) return `Data ended: ${dataEndText(event.dataEnd)}. The problem may still exist`
      return hasFired || event.reason !== 'resolved' ? endTexts[event.reason] : 'Ended without firing'
    case 'notified':
      return notificationText(event)
    case 'silenced': {
      const author = withPrefix(' by ', event.createdBy)
      return `Silenced${author} until ${format.time(event.untilMs)}${withPrefix(': ', event.comment)}`
    }
    case 'acknowledged':
      return `Acknowledged${withPrefix(' by ', event.name)}${withPrefix(': ', event.note)}`
    case 'unsilenced':
      return 'A silence or acknowledgement ended'
    case 'inhibited':
      return `Inhibited${Object.keys(event.by).length === 0 ? '' : ` by ${format.labels(event.by)}`}`
    case 'muted':
      return `Muted by the time interval${event.intervals.length === 1 ? '' : 's'} ${event.intervals.join(', ')}`
  }
}

/** The items of the list below the title. */
function factLines(incident: Incident, format: Format, url: string): string[] {
  const { labels, annotations, value, firedMs, endMs, failedReceivers } = incident
  const lines = [`- Labels: ${escapeUserText(format.labels(labels))}`]
  if (firedMs === null || endMs === null) lines.push(`- State: ${incident.state}`)
  else lines.push(`- Fired for: ${format.duration(endMs - firedMs)}`)
  if (failedReceivers !== undefined) lines.push(`- Not delivered to: ${escapeUserText(failedReceivers.join(', '))}`)
  if (value !== null) lines.push(`- Value: ${value}`)
  for (const [name, text] of Object.entries(annotations))
    lines.push(`- ${escapeUserText(name)}: ${escapeUserText(text)}`)
  lines.push(`- Link: <${url}>`)
  return lines
}

function timelineTable(title: string, rows: readonly TimelineRow[], format: Format): string {
  const escapedBar = '\\|'
  const lines = rows.map(({ atMs, text }) => `| ${format.time(atMs)} | ${escapeUserText(text, escapedBar)} |`)
  return [`| Time | ${title} |`, '| --- | --- |', ...lines].join('\n')
}

/** @param url the address of the incident's page. */
export function markdownOf(incident: Incident, format: Format, url: string, surroundings?: Surroundings): string {
  const { labels, rule, firedMs, timeline } = incident
  const { related = [], elsewhere = [], notes = [] } = surroundings ?? {}
  const facts = factLines(incident, format, url)
  const recorded = timeline.map((event) => ({ atMs: event.atMs, text: eventText(event, firedMs !== null, format) }))
  const rows = [...related, ...recorded].sort((a, b) => a.atMs - b.atMs)

  const parts = [`# ${escapeUserText(labels['alertname'] ?? 'Incident')}`, facts.join('\n')]
  if (rule !== null) parts.push(codeBlock(rule.expr))
  parts.push(timelineTable('Event', rows, format))
  if (elsewhere.length > 0) parts.push(timelineTable('Elsewhere', elsewhere, format))
  if (incident.isTimelineShortened) parts.push(shortenedTimelineNote)
  for (const note of notes) parts.push(escapeUserText(note))
  return `${parts.join('\n\n')}\n`
}
