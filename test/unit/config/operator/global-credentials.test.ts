// Which credentials of `global` the receiver of an AlertmanagerConfig inherits.
import { expect, it } from 'vitest'
import { parseMergedConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { Secret } from '../../../../src/core/base/secret.ts'

const secretKeys = 'smtp_auth_password smtp_auth_secret slack_app_token opsgenie_api_key victorops_api_key wechat_api_secret telegram_bot_token rocketchat_token rocketchat_token_id' // prettier-ignore
const global = {
  ...Object.fromEntries(secretKeys.split(' ').map((key) => [key, 'of-global'])),
  smtp_smarthost: 'mail.test:587',
  smtp_from: 'alerts@mail.test',
  smtp_auth_username: 'of-global',
  wechat_api_corp_id: 'corp',
  http_config: { http_headers: { 'X-Key': { secrets: ['of-global'] } }, proxy_url: 'http://proxy.test' },
}
const own = 'https://own.test/'

/** The receiver with its secrets as text; null if it is rejected. */
function inherited(kind: string, entry: object, untrusted: string[]): string | null {
  const receivers = [{ name: 'r', [`${kind}_configs`]: [entry] }]
  const text = JSON.stringify({ global, route: { receiver: 'r' }, receivers })
  const { config } = parseMergedConfig(text, 'am.yml', 'fallback', new Set(untrusted))
  const print = (value: unknown): string => {
    if (value instanceof Secret) return value.reveal()
    if (value instanceof Map) return print([...value.values()])
    return typeof value === 'object' && value !== null ? Object.values(value).map(print).join(' ') : String(value)
  }
  return config && print(config.receivers)
}

it.each([
  ['email', { to: 'a@b' }, { smarthost: 'own.test:25' }],
  ['slack', {}, { app_url: own }],
  ['opsgenie', {}, { api_url: own }],
  ['opsgenie', {}, { http_config: { proxy_url: own } }],
  ['victorops', { routing_key: 'a' }, { api_url: own }],
  ['wechat', {}, { api_url: own }],
  ['telegram', { chat_id: 1 }, { api_url: own }],
  ['rocketchat', {}, { api_url: own }],
  ['pagerduty', { routing_key: 'a' }, { url: own }],
])('%s with %j gets them, but not with %j', (kind, entry, redirection) => {
  expect(inherited(kind, entry, ['r'])).toContain('of-global')
  expect(inherited(kind, { ...entry, ...redirection }, [])).toContain('of-global')
  expect(String(inherited(kind, { ...entry, ...redirection }, ['r']))).not.toContain('of-global')
})

it('keeps the receivers that can work without them', () => {
  expect(inherited('webhook', { url: own }, ['r'])).toMatch(/^(?!.*of-global).*proxy\.test/s)
  expect(inherited('email', { to: 'a@b', smarthost: 'own.test:25' }, ['r'])).toContain('alerts@mail.test')
  expect(inherited('opsgenie', { api_url: own, api_key: 'own-key' }, ['r'])).toContain('own-key')
  expect(inherited('opsgenie', { api_url: 'https://api.opsgenie.com' }, ['r'])).toContain('of-global')
})
