// Prints API responses in amtool's formats simple, extended and json. Source: alertmanager cli/format.
import { escapeJson } from '../../core/base/escapes.ts'
import { fixedZone } from '../../core/base/time-zone.ts'
import { printMatcher, printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import type { Matcher as LabelMatcher } from '../../core/model/matcher.ts'
import { parseMoment } from '../../core/model/moment.ts'
import { formatTime } from '../../alerting/template/time.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ListedAlert, Matcher, Silence, Status } from './client.ts'
import { layOutColumns } from './columns.ts'

export const formats = ['simple', 'extended', 'json'] as const
export type Format = (typeof formats)[number]

export type Printer = Readonly<{
  silences: (silences: readonly Silence[]) => string
  alerts: (alerts: readonly ListedAlert[]) => string
  config: (status: Status) => string
  cluster: (cluster: Status['cluster']) => string
}>

/** @param dateFormat a layout of Go's time package. */
export function printerOf(format: Format, dateFormat: string): Printer & Readonly<{ date: (text: string) => string }> {
  const date = (text: string): string => {
    const moment = parseMoment(text)
    if (moment === null) return text
    const timeNs = BigInt(moment.ms) * 1_000_000n + BigInt(moment.nanos)
    // The time keeps the offset from UTC with which the server wrote it
    return formatTime(timeNs, dateFormat, fixedZone(moment.offsetMinutes))
  }

  if (format === 'json') return { ...json, date }
  if (format === 'simple') return { ...simple(date), date }
  return { ...extended(date), date }
}

const encode = (value: unknown): string => `${escapeJson(JSON.stringify(value))}\n`
const json: Printer = { silences: encode, alerts: encode, config: encode, cluster: encode }

export const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  layOutColumns([head, ...rows].map((row) => `${row.map(oneLine).join('\t')}\t\n`).join(''))

export function toLabelMatcher({ name, value, isRegex, isEqual = true }: Matcher): LabelMatcher {
  if (isRegex) return { name, value, kind: isEqual ? '=~' : '!~' }
  return { name, value, kind: isEqual ? '=' : '!=' }
}

const timeMsOf = (text: string): number => parseMoment(text)?.ms ?? 0
const byEnd = (silences: readonly Silence[]): Silence[] =>
  [...silences].sort((a, b) => timeMsOf(a.endsAt) - timeMsOf(b.endsAt))
const byStart = (alerts: readonly ListedAlert[]): ListedAlert[] =>
  [...alerts].sort((a, b) => timeMsOf(a.startsAt) - timeMsOf(b.startsAt))

function simple(date: (text: string) => string): Printer {
  return {
    silences: (silences) =>
      table(
        ['ID', 'Matchers', 'Ends At', 'Created By', 'Comment'],
        byEnd(silences).map(({ id, matchers, endsAt, createdBy, comment }) => [
          id,
          matchers.map((matcher) => printMatcher(toLabelMatcher(matcher))).join(' '),
          date(endsAt),
          createdBy,
          comment,
        ]),
      ),
    alerts: (alerts) =>
      table(
        ['Alertname', 'Starts At', 'Summary', 'State'],
        byStart(alerts).map(({ labels, annotations, startsAt, status }) => [
          labels['alertname'] ?? '',
          date(startsAt),
          annotations['summary'] ?? '',
          status.state,
        ]),
      ),
    config: ({ config }) => `${config.original}\n`,
    cluster: ({ status, name = '' }) => layOutColumns(`Cluster Status:\t${status}\nNode Name:\t${name}\n`),
  }
}

const printPairs = (set: Readonly<Record<string, string>>): string =>
  Object.entries(set)
    .map(([name, value]) => `${name}="${value}"`)
    .sort((a, b) => (a < b ? -1 : 1))
    .join(' ')

function extended(date: (text: string) => string): Printer {
  return {
    silences: (silences) =>
      table(
        ['ID', 'Matchers', 'Starts At', 'Ends At', 'Updated At', 'Created By', 'Comment'],
        byEnd(silences).map(({ id, matchers, startsAt, endsAt, updatedAt, createdBy, comment }) => [
          id,
          printMatchers(matchers.map(toLabelMatcher)),
          date(startsAt),
          date(endsAt),
          date(updatedAt),
          createdBy,
          comment,
        ]),
      ),
    alerts: (alerts) =>
      table(
        ['Labels', 'Annotations', 'Starts At', 'Ends At', 'Generator URL', 'State'],
        byStart(alerts).map(({ labels, annotations, startsAt, endsAt, generatorURL = '', status }) => [
          printPairs(labels),
          printPairs(annotations),
          date(startsAt),
          date(endsAt),
          generatorURL,
          status.state,
        ]),
      ),
    config: ({ config, versionInfo, uptime }) => {
      const versionKeys = ['buildUser', 'goVersion', 'revision', 'version', 'branch', 'buildDate']
      const versionLines = versionKeys.map((key) => `${key} ${versionInfo[key] ?? ''}\n`)
      return `${config.original}\n${versionLines.join('')}uptime ${uptime}\n`
    },
    cluster: ({ status, name = '', peers = [] }) => {
      const head = `Cluster Status:\t${status}\nNode Name:\t${name}\n\nAddress\tName\n`
      const sortedPeers = [...peers].sort((a, b) => compareAddresses(a.address, b.address))
      const peerLines = sortedPeers.map((peer) => `${peer.address}\t${peer.name}\t\n`)
      return layOutColumns(head + peerLines.join(''))
    },
  }
}

/** Compares addresses by the numbers in them, so that .9 comes before .10. */
function compareAddresses(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true })
}
