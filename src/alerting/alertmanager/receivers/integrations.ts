// All kinds of integrations, by their names in metrics and in the notification log.
// Each file defines the keys of the entries in `<name>_configs`, and sends the notifications.
import type { HttpClientValue } from '../../../core/schema/http-client.ts'
import { dingtalk } from './integrations/dingtalk.ts'
import { discord } from './integrations/discord.ts'
import { email } from './integrations/email.ts'
import { googlechat } from './integrations/googlechat.ts'
import { incidentio } from './integrations/incidentio.ts'
import { jira } from './integrations/jira.ts'
import { mattermost } from './integrations/mattermost.ts'
import { msteams } from './integrations/msteams.ts'
import { msteamsv2 } from './integrations/msteamsv2.ts'
import { opsgenie } from './integrations/opsgenie.ts'
import { pagerduty } from './integrations/pagerduty.ts'
import { pushover } from './integrations/pushover.ts'
import { rocketchat } from './integrations/rocketchat.ts'
import { slack } from './integrations/slack.ts'
import { sns } from './integrations/sns.ts'
import { telegram } from './integrations/telegram.ts'
import { victorops } from './integrations/victorops.ts'
import { webex } from './integrations/webex.ts'
import { webhook } from './integrations/webhook.ts'
import { wechat } from './integrations/wechat.ts'
import type { Integration } from './dependencies.ts'

/** In the order in which Alertmanager prints them. */
export const integrations = {
  discord,
  email,
  incidentio,
  pagerduty,
  slack,
  webhook,
  opsgenie,
  wechat,
  pushover,
  victorops,
  sns,
  telegram,
  webex,
  msteams,
  msteamsv2,
  jira,
  rocketchat,
  mattermost,
  dingtalk,
  googlechat,
}

/** The keys that entries of all kinds have in common. Mail has no `http_config`. */
export type AnyEntry = Readonly<{ send_resolved: boolean; http_config?: HttpClientValue | null }>
/** The same as a list of pairs, typed only by the keys that all entries have in common. */
export const namedIntegrations = Object.entries(integrations) as unknown as readonly (readonly [
  string,
  Integration<AnyEntry>,
])[]
