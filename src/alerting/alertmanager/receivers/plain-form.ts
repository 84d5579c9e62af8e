// The last resort of a notification: its status, alert names, labels and link, written without any template.
// It replaces a text whose template fails, and the whole message if the service refuses the content.
import { escapeQuery } from '../../../core/base/escapes.ts'
import { labelPairs, labelValue, type Labels } from '../../../core/model/labels.ts'
import type { Notification, NotifiedAlert } from '../notification.ts'
import { commonLabels, escapedReceiver, statusOf } from '../templates/data.ts'
import type { SendFailure } from './failure.ts'
import type { Markup } from './markup.ts'
import { bytes, cutToFit, mostThatFit, truncate } from './size-limit.ts'

/** The most alerts that a plain text lists. */
export const plainAlertsMax = 20
/** Short enough for every service, also if the size was the reason for the refusal. */
const textLimit = bytes(4000)
const titleMax = 250
const valueMax = 200

type Escape = (text: string) => string

/** Line breaks and other control characters become spaces. */
const oneLine = (text: string): string => text.toWellFormed().replace(/\p{Cc}+/gu, ' ')

/** Shortens a label's name or value to one line, so that it leaves room for the other labels. */
export const shortened = (text: string): string => truncate(oneLine(text), valueMax)

/** `job=api, severity=page` */
const printPairs = (labels: Labels, escape: Escape): string =>
  Array.from(labelPairs(labels), ([name, value]) => `${escape(name)}=${escape(value)}`).join(', ')

const isFiring = ({ status }: NotifiedAlert): boolean => status === 'firing'

export function firingFirst(alerts: readonly NotifiedAlert[]): NotifiedAlert[] {
  return [...alerts.filter(isFiring), ...alerts.filter((alert) => !isFiring(alert))]
}

/** `[FIRING:2]` or `[RESOLVED]` */
function statusText({ alerts }: Notification): string {
  const firingCount = alerts.filter(isFiring).length
  const suffix = firingCount > 0 ? `:${firingCount}` : ''
  return `[${statusOf(alerts).toUpperCase()}${suffix}]`
}

/** `[FIRING:2] Down, Slow (job=api)` */
export function plainTitle(notification: Notification, escape: Escape): string {
  const labelSets = notification.alerts.map(({ labels }) => labels)
  const names = new Set(labelSets.map((labels) => labelValue(labels, 'alertname')))
  names.delete('')
  const common = Array.from(labelPairs(commonLabels(labelSets))).filter(([name]) => name !== 'alertname')

  const parts = [statusText(notification)]
  if (names.size > 0) parts.push(shortened([...names].join(', ')))
  if (common.length > 0) parts.push(`(${printPairs(common.flat(), shortened)})`)
  return escape(truncate(parts.join(' '), titleMax))
}

/** The link to the receiver's alerts, as in the default templates. */
export const linkOf = ({ externalUrl, receiver }: Notification): string =>
  `${externalUrl}/#/alerts?receiver=${escapeQuery(escapedReceiver(receiver))}`

/** The status, and the first `count` alerts with their labels and annotations. */
export function alertLines(notification: Notification, count: number, escape: Escape): string[] {
  const { alerts, groupLabels } = notification
  const listed = alerts
    .slice(0, count)
    .flatMap(({ status, labels, annotations }) => [
      `${status}: ${printPairs(labels, escape)}`,
      ...Array.from(labelPairs(annotations), ([name, value]) => `  ${escape(name)}: ${escape(value)}`),
    ])
  const omitted = alerts.length > count ? [`and ${alerts.length - count} more`] : []
  return [`${statusText(notification)} ${printPairs(groupLabels, escape)}`.trim(), ...listed, ...omitted]
}

/**
 * The parts of a message that takes the place of a refused one. It has no annotations, because they may be what was
 * refused.
 */
export class PlainForm {
  /** One line of at most 250 characters. */
  readonly title: string
  readonly link: string
  /** Why the first message was not sent. */
  readonly cause: SendFailure
  /** Firing alerts come first. */
  readonly notification: Notification
  readonly #markup: Markup

  constructor(notification: Notification, markup: Markup, cause: SendFailure) {
    const alerts = firingFirst(notification.alerts)
    this.notification = { ...notification, alerts: alerts.map((alert) => ({ ...alert, annotations: [] })) }
    this.title = plainTitle(this.notification, markup.label)
    this.link = linkOf(notification)
    this.cause = cause
    this.#markup = markup
  }

  /**
   * The alerts that fit, and the link.
   * @param escape for a field whose markup is not the usual one of the service
   */
  text({ limit = textLimit, escape = this.#markup.escape, lineBreak = '\n' } = {}): string {
    const why = this.cause.reason === 'templateError' ? 'a template has a mistake' : 'the full message was refused'
    const ending = `${this.link}${lineBreak}This is plain text because ${why}.`
    const linesOf = (count: number): string[] => alertLines(this.notification, count, (text) => escape(shortened(text)))
    const textOf = (count: number): string => [...linesOf(count), ending].join(lineBreak)
    const listed = mostThatFit(plainAlertsMax, (count) => limit.sizeOf(textOf(count)) <= limit.max)
    if (listed > 0) return textOf(listed)

    // Not even one alert fits, so its text is cut. The cut may remove the label `alertname`, so the title, which has
    // the name too, replaces the status line.
    const [, ...linesAfterStatus] = linesOf(1)
    const text = [plainTitle(this.notification, escape), ...linesAfterStatus].join(lineBreak)
    return cutToFit(text, limit, { note: ending })
  }
}
