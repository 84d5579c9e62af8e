// Sends notifications to VictorOps. Source: alertmanager notify/victorops.
import { alwaysPrinted, field, map, type Report, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { statusOf } from '../../templates/data.ts'
import { jsonObject } from '../response.ts'
import { groupHash, post, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, secretOrFile, webUrl } from '../fields.ts'
import { requireAny, orInherited, inheritSecret, type ReceiverGlobals, withTrailingSlash } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { objectWithSortedKeys } from '../key-order.ts'
import { characters } from '../size-limit.ts'

/** The names that custom fields may not have. */
const reservedFieldNames = [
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
      for (const name of reservedFieldNames) {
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
  const api_url = withTrailingSlash(orInherited(entry.api_url, global.victorops_api_url))
  const key = inheritSecret('api_key', 'api_key_file', entry, global.victorops_api_key, global.victorops_api_key_file)
  requireAny(report, [api_url], 'no global VictorOps URL set')
  requireAny(report, [key.api_key, key.api_key_file], 'no global VictorOps API Key set')
  return { api_url, ...key }
}

const stateMessageLimit = characters(20_480)
const firingTypes = ['INFO', 'WARNING', 'CRITICAL']

/** Escapes a path for a URL. `encodeURI` alone would let `?` and `#` end the path. */
const escapePath = (path: string): string => encodeURI(path).replace(/[?#]/g, encodeURIComponent)

function open(options: VictorOpsOptions, { client, files }: IntegrationDependencies): Send {
  return async ({ notification, texts, plain, signal }) => {
    const key = readSecret(options.api_key, options.api_key_file, files, 'api_key_file')
    const routingKey = texts.required(options.routing_key)
    const url = options.api_url + escapePath(`${key}/${routingKey}`)

    const configuredType = texts.optional(options.message_type)
    const firingType = firingTypes.includes(configuredType) ? configuredType : 'CRITICAL'
    const isResolved = statusOf(notification.alerts) === 'resolved'
    const customTemplates = plain === null ? Object.entries(options.custom_fields) : []
    const customFields = customTemplates.map(([name, template]) => [name, texts.body(template)])
    const message: Record<string, unknown> = {
      entity_display_name: plain?.title ?? texts.title(options.entity_display_name),
      entity_id: groupHash(notification),
      message_type: isResolved ? 'RECOVERY' : firingType,
      monitoring_tool: plain === null ? texts.optional(options.monitoring_tool) : 'Alertmanager',
      state_message: plain?.text() ?? texts.body(options.state_message, stateMessageLimit),
      ...Object.fromEntries(customFields),
    }

    const response = await post(client, { url, json: objectWithSortedKeys(Object.entries(message)) }, signal)
    // VictorOps can report a failure with status 200.
    const { result, message: why } = jsonObject(response.errorBody)
    if (result === 'failure')
      throw new SendFailure(`error response from VictorOps: ${String(why)}`, {
        retry: false,
        reason: 'clientError',
        isContent: true,
      })
  }
}
