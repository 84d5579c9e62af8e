// The texts of one notification, from the templates of the configuration. If a template for people fails, they get the alerts as plain text
// with the error, because a page with the wrong text is better than none. If the template of an address fails, nothing can be sent.
// A text that exceeds the limit of a service lists the alerts that fit, and ends with the number of the others.
import type { Logger } from '../../base/logger.ts'
import { labelPairs } from '../../model/labels.ts'
import type { Labels } from '../../model/labels.ts'
import { escapeHtml } from '../../template/escape-text.ts'
import type { Expansion } from '../../template/expand.ts'
import type { Notification } from '../notification.ts'
import { listingOnly, statusOf, templateData } from '../templates/data.ts'
import type { Templates } from '../templates/templates.ts'
import { SendFailure } from './failure.ts'
import { addParagraph, cutToFit, moreAlerts, mostThatFit, type SizeLimit } from './size-limit.ts'

/** The maximum number of alerts in the plain text. */
const alertsMax = 20

export type FittedText = Readonly<{
  text: string
  /** `fewerAlerts` is still a complete output of its template; `cut` ends in the middle of one. */
  shortened: 'no' | 'fewerAlerts' | 'cut'
  /** The template failed, and this is the plain text in its place. */
  isFallback?: true
}>

export class Texts {
  #data: ReturnType<typeof templateData> | null = null
  readonly #notification: Notification
  readonly #templates: Templates
  readonly #logger: Logger
  #reported = false

  constructor(notification: Notification, templates: Templates, logger: Logger) {
    this.#notification = notification
    this.#templates = templates
    this.#logger = logger
  }

  /** The data of templates (their dot). Created for the first template, because most texts of a configuration are plain. */
  get data(): ReturnType<typeof templateData> {
    return (this.#data ??= templateData(this.#notification))
  }

  /** Text that decides where the notification goes: an address, a key, a channel. Throws if the template fails. */
  fill(template: string): string {
    const result = this.#text(template)
    if (result.kind === 'ok') return result.text
    throw new SendFailure(`cannot execute template: ${result.message}`, false, 'templateError')
  }
  /** Optional text, such as a link, a colour or an icon; '' if the template fails. */
  extra(template: string): string {
    return this.#or(this.#text(template), () => '')
  }
  /** Text for people, with the alerts as plain text if the template fails. */
  say(template: string, limit?: SizeLimit): string {
    if (limit !== undefined) return this.fit(template, limit, 'text').text
    return this.#or(this.#text(template), (mistake) => plainText(this.#notification, mistake))
  }
  /** One line of text for people. */
  title(template: string): string {
    return this.#or(this.#text(template), () => headline(this.#notification))
  }
  /** A part of an HTML page. */
  html(template: string): string {
    return this.#or(this.#templates.html(template, this.data), (mistake) => preformatted(plainText(this.#notification, mistake)))
  }

  /** Like `say` or `html`, within a limit. Only if the first alert alone is too long is the text cut. */
  fit(template: string, limit: SizeLimit, format: 'text' | 'html'): FittedText {
    const total = this.#notification.alerts.length
    const fits = (text: string): boolean => limit.sizeOf(text) <= limit.max
    const expand = (texts: Texts): Expansion => (format === 'html' ? this.#templates.html(template, texts.data) : texts.#text(template))
    const whole = expand(this)
    if (whole.kind === 'ok' && fits(whole.text)) return { text: whole.text, shortened: 'no' }

    if (whole.kind === 'failed' && !/\boutput exceeds\b/.test(whole.message)) return this.#fitPlainText(whole, limit, format)
    const withNote = (text: string, listed: number): string => (limit.addNote ?? addParagraph)(text, moreAlerts(total - listed))
    let text = ''
    const listed = mostThatFit(total - 1, (count) => {
      const result = expand(this.listingOnly(count))
      const candidate = result.kind === 'ok' ? withNote(result.text, count) : null
      if (candidate === null || !fits(candidate)) return false
      text = candidate
      return true
    })
    if (listed > 0) return { text, shortened: 'fewerAlerts' }

    const first = total > 1 ? expand(this.listingOnly(1)) : whole
    if (first.kind === 'failed') return this.#fitPlainText(first, limit, format)
    const listsAlerts = whole.kind === 'failed' || whole.text !== first.text
    return { text: cutToFit(first.text, listsAlerts ? moreAlerts(total - 1) : '', limit, format === 'html'), shortened: 'cut' }
  }

  /** Texts whose templates list only `count` alerts. */
  listingOnly(count: number): Texts {
    const texts = new Texts(this.#notification, this.#templates, this.#logger)
    texts.#data = listingOnly(this.data, count)
    texts.#reported = this.#reported
    return texts
  }

  #fitPlainText(failed: Expansion, limit: SizeLimit, format: 'text' | 'html'): FittedText {
    const mistake = this.#or(failed, (message) => message)
    const textOf = (count: number): string => {
      const plain = plainText(this.#notification, mistake, count)
      return format === 'html' ? preformatted(plain) : plain
    }
    const listed = mostThatFit(alertsMax, (count) => limit.sizeOf(textOf(count)) <= limit.max)
    if (listed === 0) return { text: cutToFit(textOf(1), '', limit, format === 'html'), shortened: 'cut', isFallback: true }
    return { text: textOf(listed), shortened: listed < this.#notification.alerts.length ? 'fewerAlerts' : 'no', isFallback: true }
  }

  #text(template: string): Expansion {
    return template.includes('{{') ? this.#templates.text(template, this.data) : { kind: 'ok', text: template }
  }
  #or(result: Expansion, instead: (mistake: string) => string): string {
    if (result.kind === 'ok') return result.text
    if (!this.#reported) this.#logger.error({ err: result.message }, 'A notification template has a mistake; plain text is sent instead')
    this.#reported = true
    return instead(result.message)
  }
}

const preformatted = (text: string): string => `<pre>${escapeHtml(text)}</pre>`

const pairsOf = (labels: Labels): string => Array.from(labelPairs(labels), ([name, value]) => `${name}=${value}`).join(', ')

function headline({ alerts, groupLabels }: Notification): string {
  const firing = alerts.filter(({ status }) => status === 'firing').length
  return `[${statusOf(alerts).toUpperCase()}${firing > 0 ? `:${firing}` : ''}] ${pairsOf(groupLabels)}`.trim()
}

function plainText(notification: Notification, mistake: string, count = alertsMax): string {
  const { alerts } = notification
  const lines = alerts
    .slice(0, count)
    .flatMap((alert) => [
      `${alert.status}: ${pairsOf(alert.labels)}`,
      ...Array.from(labelPairs(alert.annotations), ([name, value]) => `  ${name}: ${value}`),
    ])
  if (alerts.length > count) lines.push(`and ${alerts.length - count} more`)
  return [headline(notification), ...lines, '', `This is plain text because the template of the message has a mistake: ${mistake}`].join(
    '\n',
  )
}
