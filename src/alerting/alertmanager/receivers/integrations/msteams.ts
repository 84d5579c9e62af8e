// Sends notifications to Microsoft Teams through a connector. Source: alertmanager notify/msteams.
// `plain` is a simpler message (../plain-form.ts). It is set only after the full one was refused or could not be built.
// `texts` expands templates, and gives the alerts as plain text if one fails.
import { struct, type ValueOf } from '../../../../core/schema/schema.ts'
import { statusOf } from '../../templates/data.ts'
import { webhookUrlOf } from '../exchange.ts'
import { templated, webhookFields, webhookGiven } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { sendToTeams, teamsMarkup } from '../teams-message.ts'
import { titleMax, truncate } from '../size-limit.ts'

/** An entry of `msteams_configs`. `msteams.plain` is its type's name in error messages. */
const section = struct(
  'msteams.plain',
  {
    ...webhookFields,
    title: templated('msteams.default.title'),
    summary: templated('msteams.default.summary'),
    text: templated('msteams.default.text'),
  },
  webhookGiven,
)
type MsTeamsOptions = ValueOf<typeof section>

export const msteams: Integration<MsTeamsOptions> = { section, markup: teamsMarkup, open }

function open(options: MsTeamsOptions, deps: IntegrationDependencies): Send {
  return async (attempt) => {
    const { notification, texts, plain } = attempt
    // `sendToTeams` fills in the text. The colour is red while an alert fires, and green otherwise.
    const card = (text: string): object => ({
      '@context': 'http://schema.org/extensions',
      type: 'MessageCard',
      title: plain?.title ?? truncate(texts.title(options.title), titleMax),
      summary: plain?.title ?? truncate(texts.title(options.summary), titleMax),
      text,
      themeColor: statusOf(notification.alerts) === 'firing' ? '8C1A1A' : '2DC72D',
    })
    await sendToTeams(deps.client, webhookUrlOf(options, deps), options.text, card, attempt)
  }
}
