// Keeps the credentials in `global` from a receiver whose author may not read them. Such an author could otherwise name
// a server of their own, and get them with the first notification.
import { isGiven } from './fields.ts'
import { globalSecretNames, type ReceiverGlobals } from './global.ts'
import type { AnyEntry } from './integrations.ts'
import { Secret } from '../../../core/base/secret.ts'

/** For each kind that has a server in `global`: the keys with which an entry names one, and the key of `global`. */
const serverKeys: Readonly<Record<string, Readonly<Record<string, keyof ReceiverGlobals>>>> = {
  email: { smarthost: 'smtp_smarthost' },
  jira: { api_url: 'jira_api_url' },
  mattermost: { webhook_url: 'mattermost_webhook_url', webhook_url_file: 'mattermost_webhook_url_file' },
  opsgenie: { api_url: 'opsgenie_api_url' },
  pagerduty: { url: 'pagerduty_url' },
  rocketchat: { api_url: 'rocketchat_api_url' },
  slack: { app_url: 'slack_app_url', api_url: 'slack_api_url', api_url_file: 'slack_api_url_file' },
  telegram: { api_url: 'telegram_api_url' },
  victorops: { api_url: 'victorops_api_url' },
  webex: { api_url: 'webex_api_url' },
  wechat: { api_url: 'wechat_api_url' },
}

/** What an entry of this kind may inherit: the credentials only if it sends to the server that `global` names. */
export function globalForUntrusted(kind: string, entry: AnyEntry, global: ReceiverGlobals): ReceiverGlobals {
  return usesGlobalServer(kind, entry, global) ? global : withoutCredentials(global)
}

function usesGlobalServer(kind: string, entry: AnyEntry, global: ReceiverGlobals): boolean {
  const keys = serverKeys[kind]
  if (keys === undefined) return false

  // With its own proxy, and its own certificate authority, the author could read the requests to any server
  const proxy = entry.http_config?.proxy_url ?? ''
  if (proxy !== '' && proxy !== global.http_config?.proxy_url) return false

  const settings: Readonly<Record<string, unknown>> = entry
  return Object.entries(keys).every(
    ([key, globalKey]) => !isGiven(settings[key]) || addressOf(settings[key]) === addressOf(global[globalKey]),
  )
}

const addressOf = (value: unknown): string =>
  (value instanceof Secret ? value.reveal() : String(value)).replace(/\/$/, '')

/** Keeps the proxy and the settings of TLS, without which a notification may not get out. */
function withoutCredentials(global: ReceiverGlobals): ReceiverGlobals {
  const noSecrets = globalSecretNames.flatMap((name) => [
    [name, new Secret('')],
    [`${name}_file`, ''],
  ])
  // `bearer_token` has already become `authorization`
  const noLogin = { basic_auth: null, authorization: null, oauth2: null, http_headers: null }
  return {
    ...global,
    ...(Object.fromEntries(noSecrets) as Partial<ReceiverGlobals>),
    smtp_auth_username: '',
    smtp_auth_identity: '',
    http_config: global.http_config && { ...global.http_config, ...noLogin },
  }
}
