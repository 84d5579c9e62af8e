// The channels of a configuration. A channel is an entry of a receiver, such as one of its `slack_configs`, or one of
// the addresses of an entry for mail.
import { namedIntegrations } from '../../alerting/alertmanager/receivers/integrations.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { Secret } from '../../core/base/secret.ts'
import { notificationServices, type Destination } from '../init/destinations.ts'

export type Channel = Readonly<{
  /** An address, or the kind of the channel with a digest of its identity. It stays the same if others are removed. */
  name: string
  /** As in the flags, such as `teams`. For other services, the integration. */
  kind: string
  /** The server or the chat that it goes to, without anything secret; '' if that is unknown. */
  destination: string
  /** Equal for two channels that reach the same people. It contains secrets. */
  identity: string
  receiver: string
  integration: string
  /** The position of its entry among those of the integration. */
  index: number
  /** The other addresses of its entry. */
  otherAddresses: readonly string[]
}>

/** Where an entry is. */
export type Place = Pick<Channel, 'receiver' | 'integration' | 'index'>

export const isSameEntry = (a: Place, b: Place): boolean =>
  a.receiver === b.receiver && a.integration === b.integration && a.index === b.index

type Settings = Readonly<Record<string, unknown>>

const nameDigits = 4

/** The settings that decide whom an integration reaches. For other integrations, all settings count. */
const identifyingKeys: Readonly<Record<string, readonly string[]>> = {
  slack: ['api_url', 'api_url_file', 'channel'],
  discord: ['webhook_url', 'webhook_url_file'],
  msteamsv2: ['webhook_url', 'webhook_url_file'],
  pagerduty: ['routing_key', 'routing_key_file', 'service_key', 'service_key_file'],
  telegram: ['bot_token', 'bot_token_file', 'chat_id', 'chat_id_file', 'message_thread_id'],
  webhook: ['url', 'url_file'],
}

export function channelsOf({ receivers }: AlertmanagerConfig): Channel[] {
  return receivers.flatMap((receiver) =>
    namedIntegrations.flatMap(([integration]) => {
      const entries = (receiver as Settings)[`${integration}_configs`] as readonly Settings[]
      return entries.flatMap((options, index) =>
        describe({ integration, options }).map((channel) => ({ ...channel, receiver: receiver.name, index })),
      )
    }),
  )
}

/** The channels of an entry, which is either loaded or yet to be added. */
export function describe({ integration, options }: Destination): Omit<Channel, 'receiver' | 'index'>[] {
  const textOf = (key: string): string => String(revealed(key, options[key]) || '')
  if (integration === 'email') {
    const addresses = addressesIn(textOf('to'))
    return addresses.map((address) => ({
      name: address,
      kind: 'email',
      destination: textOf('smarthost'),
      identity: address.toLowerCase(),
      integration,
      otherAddresses: addresses.filter((other) => other !== address),
    }))
  }

  const topic = integration === 'webhook' ? (options['payload'] as Settings | null)?.['topic'] : undefined
  const service = notificationServices.find((one) => one.integration === integration)
  const kind = topic === undefined ? (service?.flag ?? integration) : 'ntfy'
  const identity = JSON.stringify([kind, topic, identifyingKeys[integration]?.map(textOf) ?? options], revealed)
  const host = URL.parse(textOf('webhook_url') || textOf('api_url') || textOf('url'))?.host ?? ''
  const destination = [host, textOf('channel') || textOf('chat_id')].join(' ').trim()
  const name = `${kind}-${sha256Hex(identity).slice(0, nameDigits)}`
  return [{ name, kind, destination, identity, integration, otherAddresses: [] }]
}

const revealed = (_key: string, value: unknown): unknown => (value instanceof Secret ? value.reveal() : value)

/** A comma within quotes or within a template separates nothing, so such a list stays whole. */
function addressesIn(to: string): string[] {
  if (/["{]/.test(to)) return [to]
  return to
    .split(',')
    .map((address) => address.trim())
    .filter((address) => address !== '')
}
