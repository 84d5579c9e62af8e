// Identifies where an integration's messages go, whatever its texts and its position in the receiver. The notification
// log stores the result, so it must not change between releases.
import { sha256Hex } from '../../../core/base/digests.ts'
import { Secret } from '../../../core/base/secret.ts'
import type { AnyEntry } from './integrations.ts'

/** The settings, of all kinds of integrations, that choose the readers. Each also stands for its `…_file`. */
// prettier-ignore
const destinationKeys = [
  'url', 'api_url', 'webhook_url', 'smarthost', 'to', 'channel', 'room_id', 'bot_token', 'chat_id', 'message_thread_id',
  'routing_key', 'service_key', 'api_key', 'responders', 'user_key', 'device', 'topic_arn', 'target_arn',
  'phone_number', 'project', 'corp_id', 'agent_id', 'to_user', 'to_party', 'to_tag',
].flatMap((key) => [key, `${key}_file`])

const digestLength = 16

/** A digest for each entry of one `‹name›_configs`. Entries with the same destination differ by their order. */
export function destinationDigests(name: string, entries: readonly AnyEntry[]): string[] {
  const destinations = entries.map((entry) => JSON.stringify(destinationOf(name, entry), printValue))
  return destinations.map((destination, index) => {
    const earlierCount = destinations.slice(0, index).filter((other) => other === destination).length
    return sha256Hex(`${earlierCount} ${destination}`).slice(0, digestLength)
  })
}

function destinationOf(name: string, entry: Readonly<Record<string, unknown>>): unknown[] {
  // Pushover's `url` is only a link in the message
  const keys = name === 'pushover' ? destinationKeys.filter((key) => key !== 'url') : destinationKeys
  const settings = keys.flatMap((key) => {
    const setting = entry[key]
    const value = setting instanceof Secret ? setting.reveal() : setting
    return value ? [[key, value]] : []
  })
  return [...settings, ...constantsOf(entry['payload'])]
}

/** A webhook's payload may name the readers, such as the topic of ntfy. Its templates are the message. */
function constantsOf(payload: unknown): unknown[] {
  if (typeof payload !== 'object' || payload === null) return []
  const fields = payload instanceof Map ? [...payload] : Object.entries(payload)
  const isConstant = (value: unknown): boolean =>
    typeof value === 'string' ? !value.includes('{{') : typeof value !== 'object'
  return fields.filter(([, value]) => isConstant(value)).sort(([a], [b]) => (a < b ? -1 : 1))
}

const printValue = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value)
