// PagerDuty. Source: alertmanager notify/pagerduty.
import { address, always, anything, field, goDuration, list, map, struct, text, type Report, type ValueOf } from '../../../schema/schema.ts'
import { statusOf } from '../../templates/data.ts'
import { jsonObject } from '../response.ts'
import { filled, groupHash, jsonText, post, secretOf, truncate } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, isGiven, secretOrFile, templated, webUrl } from '../fields.ts'
import { need, or, type ReceiverGlobals } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { fillStructure } from '../payload.ts'
import { moreAlerts, mostThatFit } from '../size-limit.ts'
import type { Texts } from '../texts.ts'
import { utf8Length } from '../../../base/bytes.ts'

const defaultDetails = {
  firing: '{{ .Alerts.Firing | toJson }}',
  resolved: '{{ .Alerts.Resolved | toJson }}',
  num_firing: '{{ .Alerts.Firing | len }}',
  num_resolved: '{{ .Alerts.Resolved | len }}',
}

const section = struct(
  'pagerduty.plain',
  {
    ...commonFields(true),
    ...secretOrFile('service_key'),
    ...secretOrFile('routing_key'),
    url: field(webUrl()),
    client: templated('pagerduty.default.client'),
    client_url: templated('pagerduty.default.clientURL', address()),
    description: field(text(), '{{ template "pagerduty.default.description" .}}'),
    details: field(map(anything(true), 'map[string]interface {}')),
    images: field(list(struct('pagerduty.PagerdutyImage', { src: field(text()), alt: field(text()), href: field(text()) }), '[]pagerduty.PagerdutyImage')), // prettier-ignore
    links: field(list(struct('pagerduty.PagerdutyLink', { href: field(text()), text: field(text()) }), '[]pagerduty.PagerdutyLink')),
    source: field(text()),
    severity: field(text()),
    class: field(text()),
    component: field(text()),
    group: field(text()),
    timeout: always(goDuration()),
  },
  {
    check(value, report) {
      const keys = [value.routing_key, value.service_key, value.routing_key_file, value.service_key_file]
      if (!keys.some(isGiven)) report(null, 'missing service or routing key in PagerDuty config')
      atMostOne(value, report, 'routing_key', 'routing_key_file')
      atMostOne(value, report, 'service_key', 'service_key_file')
      return {
        ...value,
        source: value.source === '' ? value.client : value.source,
        details: Object.freeze({ ...defaultDetails, ...value.details }),
      }
    },
  },
)
type PagerDutyOptions = ValueOf<typeof section>

export const pagerduty: Integration<PagerDutyOptions> = { section, inherit, open }

function inherit(entry: PagerDutyOptions, global: ReceiverGlobals, report: Report): Partial<PagerDutyOptions> {
  const url = or(entry.url, global.pagerduty_url)
  need(report, [url], 'no global PagerDuty URL set')
  return { url }
}

const pagerdutyBytesMax = 512_000
const pagerdutyV1 = 'https://events.pagerduty.com/generic/2010-04-15/create_event.json'
const tooLarge = { error: 'Custom details have been removed because the original event exceeds the maximum size of 512KB' }

/** PagerDuty gives reasons only with status 400. */
function pagerdutyDetails(status: number, body: string): string {
  if (status !== 400) return ''
  const { message, errors } = jsonObject(body)
  return message === undefined && errors === undefined ? '' : `${String(message ?? '')}: ${Array.isArray(errors) ? errors.join(',') : ''}`
}

/** A service key means the first API, a routing key the second. */
function open(options: PagerDutyOptions, deps: IntegrationDependencies): Send {
  const isV1 = !options.service_key.isEmpty || options.service_key_file !== ''
  const message = isV1 ? pagerdutyMessageV1 : pagerdutyMessageV2
  return async ({ notification, texts, signal }) => {
    const event = statusOf(notification.alerts) === 'resolved' ? 'resolve' : 'trigger'
    const hash = groupHash(notification)
    const make = (details: Record<string, unknown>): string => jsonText(message(options, deps, texts, event, hash, details))
    const detailsOf = (from: Texts) => fillStructure(options.details, from) as Record<string, unknown>
    const fits = (json: string): boolean => utf8Length(json) <= pagerdutyBytesMax
    let body = make(detailsOf(texts))
    if (!fits(body)) {
      const total = notification.alerts.length
      const listing = (count: number): string => make({ ...detailsOf(texts.listingOnly(count)), truncated: moreAlerts(total - count) })
      const listed = mostThatFit(total - 1, (count) => fits(listing(count)))
      body = listed > 0 ? listing(listed) : make(tooLarge)
    }
    const statusRules = { ...(isV1 && { limitStatus: 403 }), details: pagerdutyDetails }
    await post(deps.client, { url: isV1 ? pagerdutyV1 : options.url, body, timeoutMs: options.timeout }, signal, statusRules)
  }
}

type PagerDutyMessage = (
  options: PagerDutyOptions,
  deps: IntegrationDependencies,
  texts: Texts,
  event: string,
  hash: string,
  details: Record<string, unknown>,
) => Record<string, unknown>

const pagerdutyMessageV1: PagerDutyMessage = (options, { files }, texts, event, hash, details) => {
  const service_key = texts.fill(secretOf(options.service_key, options.service_key_file, files, 'service_key_file'))
  if (service_key === '') throw new SendFailure('service key cannot be empty', false, 'configError')
  return {
    ...filled({ service_key, incident_key: hash, event_type: event, description: truncate(texts.title(options.description), 1024) }),
    event_action: '',
    payload: null,
    ...(event === 'trigger' && filled({ client: texts.extra(options.client), client_url: texts.extra(options.client_url) })),
    details,
  }
}

const pagerdutyMessageV2: PagerDutyMessage = (options, { files }, texts, event, hash, details) => {
  const routing_key = texts.fill(secretOf(options.routing_key, options.routing_key_file, files, 'routing_key_file'))
  if (routing_key === '') throw new SendFailure('routing key cannot be empty', false, 'configError')
  const payload = {
    summary: truncate(texts.title(options.description), 1024),
    // PagerDuty refuses an event without a source or a severity
    source: texts.extra(options.source) || 'Alertmanager',
    severity: texts.extra(options.severity) || 'error',
    ...filled({ class: texts.extra(options.class), component: texts.extra(options.component), group: texts.extra(options.group) }),
    custom_details: details,
  }
  const images = options.images.map(({ src, alt, href }) => ({ src: texts.extra(src), alt: texts.extra(alt), href: texts.extra(href) }))
  const links = options.links.map(({ href, text }) => ({ href: texts.extra(href), text: texts.extra(text) }))
  return {
    ...filled({ routing_key, dedup_key: hash }),
    event_action: event,
    payload,
    ...filled({
      client: texts.extra(options.client),
      client_url: texts.extra(options.client_url),
      images: images.filter(({ src }) => src !== ''),
      links: links.filter(({ href }) => href !== ''),
    }),
  }
}
