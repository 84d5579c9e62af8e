// The defaults that receivers inherit from `global:`. Source: alertmanager config.GlobalConfig.
import { httpClientConfig, tlsConfig } from '../../../core/schema/http-client.ts'
import type { Secret } from '../../../core/base/secret.ts'
import { alwaysPrinted, bool, field, optional, text } from '../../../core/schema/schema.ts'
import type { FieldsValue, Report } from '../../../core/schema/schema.ts'
import { atMostOne, hostPort, isGiven, secretOrFile, secretUrl, webUrl } from './fields.ts'

/** The API method for app tokens, whose messages can be changed later. */
export const slackPostMessageUrl = 'https://slack.com/api/chat.postMessage'

/** The keys of `global` that concern receivers. In the configuration, they come after `resolve_timeout`. */
export const receiverGlobalFields = {
  http_config: field(optional(httpClientConfig), httpClientConfig.defaults()),
  jira_api_url: field(webUrl()),
  smtp_from: field(text()),
  smtp_hello: field(text(), 'localhost'),
  smtp_smarthost: field(hostPort),
  smtp_auth_username: field(text()),
  ...secretOrFile('smtp_auth_password'),
  ...secretOrFile('smtp_auth_secret'),
  smtp_auth_identity: field(text()),
  smtp_require_tls: alwaysPrinted(bool(), true),
  smtp_tls_config: field(optional(tlsConfig), tlsConfig.defaults()),
  smtp_force_implicit_tls: field(optional(bool())),
  ...secretOrFile('slack_api_url', secretUrl()),
  ...secretOrFile('slack_app_token'),
  slack_app_url: field(webUrl(), slackPostMessageUrl),
  pagerduty_url: field(webUrl(), 'https://events.pagerduty.com/v2/enqueue'),
  opsgenie_api_url: field(webUrl(), 'https://api.opsgenie.com/'),
  ...secretOrFile('opsgenie_api_key'),
  wechat_api_url: field(webUrl(), 'https://qyapi.weixin.qq.com/cgi-bin/'),
  ...secretOrFile('wechat_api_secret'),
  wechat_api_corp_id: field(text()),
  victorops_api_url: field(webUrl(), 'https://alert.victorops.com/integrations/generic/20131114/alert/'),
  ...secretOrFile('victorops_api_key'),
  telegram_api_url: field(webUrl(), 'https://api.telegram.org'),
  ...secretOrFile('telegram_bot_token'),
  webex_api_url: field(webUrl(), 'https://webexapis.com/v1/messages'),
  rocketchat_api_url: field(webUrl(), 'https://open.rocket.chat/'),
  ...secretOrFile('rocketchat_token'),
  ...secretOrFile('rocketchat_token_id'),
  ...secretOrFile('mattermost_webhook_url', secretUrl()),
}
export type ReceiverGlobals = FieldsValue<typeof receiverGlobalFields>

/** Secrets in `global:` that can be given inline or as `<name>_file`, but not both. */
export const globalSecretNames = [
  'slack_app_token',
  'slack_api_url',
  'opsgenie_api_key',
  'victorops_api_key',
  'telegram_bot_token',
  'smtp_auth_password',
  'rocketchat_token',
  'rocketchat_token_id',
  'smtp_auth_secret',
  'wechat_api_secret',
  'mattermost_webhook_url',
] as const

/** Checks combinations of these keys, for the `check` of `global`. */
export function checkReceiverGlobals(value: ReceiverGlobals, report: Report): void {
  for (const name of globalSecretNames) atMostOne(value, report, name, `${name}_file`)
  const hasToken = isGiven(value.slack_app_token) || value.slack_app_token_file !== ''
  const hasUrl = isGiven(value.slack_api_url) || value.slack_api_url_file !== ''
  // Both may be set if slack_api_url equals slack_app_url, as in configurations from before app tokens
  if (hasToken && hasUrl && value.slack_api_url.reveal() !== value.slack_app_url) {
    report(
      null,
      'at most one of slack_app_token/slack_app_token_file & slack_api_url/slack_api_url_file must be configured',
    )
  }
}

// The functions below are for the `inherit` of integrations. An entry is an item of a list such as `slack_configs`.

/** The entry's value, or else the one in `global`. */
export const orInherited = <T>(value: T, inherited: T): T => (isGiven(value) ? value : inherited)

/** Inherits a secret and its `_file` key together: the entry's own pair if it sets either, or else the global pair. */
export function inheritSecret<N extends string, F extends string>(
  name: N,
  file: F,
  entry: Record<N, Secret> & Record<F, string>,
  inherited: Secret,
  inheritedFile: string,
): Record<N, Secret> & Record<F, string> {
  const isSetInEntry = isGiven(entry[name]) || entry[file] !== ''
  const pair = isSetInEntry
    ? { [name]: entry[name], [file]: entry[file] }
    : { [name]: inherited, [file]: inheritedFile }
  return pair as Record<N, Secret> & Record<F, string>
}

/** Reports `message` for the whole entry if none of the values is set. */
export const requireAny = (report: Report, values: readonly unknown[], message: string): void => {
  if (!values.some(isGiven)) report(null, message)
}

/** Everything before a URL's query or fragment, unless it ends with a slash. */
const pathWithoutTrailingSlash = /^([^?#]*[^/?#])(?=[?#]|$)/

/** Adds a slash to the end of a URL's path, before any query or fragment, unless it has one. */
export const withTrailingSlash = (url: string): string => url.replace(pathWithoutTrailingSlash, '$1/')
