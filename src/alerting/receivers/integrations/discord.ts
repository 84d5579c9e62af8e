// Discord. Source: alertmanager notify/discord.
import { address, field, struct, text, type ValueOf } from '../../../schema/schema.ts'
import { statusOf } from '../../templates/data.ts'
import { filled, hook, post, truncate } from '../exchange.ts'
import { templated, webhookFields, webhookGiven } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { characters } from '../size-limit.ts'

const section = struct(
  'discord.plain',
  {
    ...webhookFields,
    content: field(text()),
    title: templated('discord.default.title'),
    message: templated('discord.default.message'),
    username: field(text()),
    avatar_url: field(address()),
  },
  webhookGiven,
)
type DiscordOptions = ValueOf<typeof section>

export const discord: Integration<DiscordOptions> = { section, open }

function open(options: DiscordOptions, deps: IntegrationDependencies): Send {
  return async ({ notification, texts, signal }) => {
    const json = {
      content: texts.say(options.content, characters(2000)),
      embeds: [
        {
          title: truncate(texts.title(options.title), 256),
          description: texts.say(options.message, characters(4096)),
          color: statusOf(notification.alerts) === 'firing' ? 0x992d22 : 0x2ecc71,
        },
      ],
      ...filled({ username: options.username, avatar_url: options.avatar_url }),
    }
    await post(deps.client, { url: hook(options, deps), json }, signal)
  }
}
