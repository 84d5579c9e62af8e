// Sends notifications to VictorOps. Source: alertmanager notify/victorops.
// `plain` is a simpler message (../plain-form.ts). It is set only after the full one was refused or could not be built.
// `texts` expands templates. If one fails, `required` throws, `optional` gives '', and the others give plain text.
import { alwaysPrinted, field, map, type Report, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { statusOf } from '../../templates/data.ts'
import { jsonObject } from '../response.ts'
import { groupHash, post, secretOf } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, secretOrFile, webUrl } from '../fields.ts'
import { need, or, orPair, type ReceiverGlobals, withTrailingSlash } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { characters } from '../size-limit.ts'

/** The names that custom fields may not have. */
const victoropsFixed = [
  'routing_key',
  'message_type',
  'state_message',
  'entity_display_name',
  'monitoring_tool',
  'entity_id',
  'entity_state',
]

/** An entry of `victorops_configs`. `victorops.plain` is its type's name in error messages. */
const section = struct(
  'victorops.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    ...secretOrFile('api_key'),
    api_url: alwaysPrinted(webUrl()),
    routing_key: alwaysPrinted(text()),
    message_type: alwaysPrinted(text(), 'CRITICAL'),
    state_message: alwaysPrinted(text(), '{{ template "victorops.default.state_message" . }}'),
    entity_display_name: alwaysPrinted(text(), '{{ template "victorops.default.entity_display_name" . }}'),
    monitoring_tool: alwaysPrinted(text(), '{{ template "victorops.default.monitoring_tool" . }}'),
    custom_fields: field(map(text())),
  },
  {
    check(value, report) {
      if (value.routing_key === '') report(null, 'missing Routing key in VictorOps config')
      atMostOne(value, report, 'api_key', 'api_key_file')
      for (const name of victoropsFixed) {
        if (!Object.hasOwn(value.custom_fields, name)) continue
        const why = `victorOps config contains custom field ${name} which cannot be used as it conflicts with the fixed/static fields`
        report(['custom_fields', name], why)
      }
    },
  },
)
type VictorOpsOptions = ValueOf<typeof section>

export const victorops: Integration<VictorOpsOptions> = { section, inherit, open }

function inherit(entry: VictorOpsOptions, global: ReceiverGlobals, report: Report): Partial<VictorOpsOptions> {
  const api_url = withTrailingSlash(or(entry.api_url, global.victorops_api_url))
  const key = orPair('api_key', 'api_key_file', entry, global.victorops_api_key, global.victorops_api_key_file)
  need(report, [api_url], 'no global VictorOps URL set')
  need(report, [key.api_key, key.api_key_file], 'no global VictorOps API Key set')
  return { api_url, ...key }
}

function open(options: VictorOpsOptions, { client, files }: IntegrationDependencies): Send {
  return async ({ notification, texts, plain, signal }) => {
    const key = secretOf(options.api_key, options.api_key_file, files, 'api_key_file')
    const url = `${options.api_url}${encodeURI(`${key}/${texts.required(options.routing_key)}`).replace(/[?#]/g, encodeURIComponent)}`
    const type = texts.optional(options.message_type)
    const isResolved = statusOf(notification.alerts) === 'resolved'
    const custom = Object.entries(plain === null ? options.custom_fields : {}).map(([name, value]) => [
      name,
      texts.body(value),
    ])
    const message: Record<string, unknown> = {
      entity_display_name: plain?.title ?? texts.title(options.entity_display_name),
      entity_id: groupHash(notification),
      message_type: isResolved ? 'RECOVERY' : ['INFO', 'WARNING', 'CRITICAL'].includes(type) ? type : 'CRITICAL',
      monitoring_tool: plain === null ? texts.optional(options.monitoring_tool) : 'Alertmanager',
      state_message: plain?.text() ?? texts.body(options.state_message, characters(20_480)),
      ...Object.fromEntries(custom),
    }
    const json = Object.fromEntries(Object.entries(message).sort(([a], [b]) => (a < b ? -1 : 1)))
    // VictorOps can report a failure with status 200. `errorBody` is the body without the secret parts of the URL.
    const { result, message: why } = jsonObject((await post(client, { url, json }, signal)).errorBody)
    if (result === 'failure')
      throw new SendFailure(`error response from VictorOps: ${String(why)}`, {
        retry: false,
        reason: 'clientError',
        isContent: true,
      })
  }
}
