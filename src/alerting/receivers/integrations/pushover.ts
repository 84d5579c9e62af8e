// Pushover. Source: alertmanager notify/pushover.
import { escapeQuery } from '../../../base/escapes.ts'
import { address, bool, field, goDuration, struct, text, type ValueOf } from '../../../schema/schema.ts'
import { post, secretOf, truncate } from '../exchange.ts'
import { commonFields, oneOfBoth, secretOrFile, templated } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { characters } from '../size-limit.ts'

const section = struct(
  'pushover.plain',
  {
    ...commonFields(true),
    ...secretOrFile('user_key'),
    ...secretOrFile('token'),
    title: templated('pushover.default.title'),
    message: templated('pushover.default.message'),
    url: templated('pushover.default.url', address()),
    url_title: field(text()),
    device: field(text()),
    sound: field(text()),
    priority: field(text(), '{{ if eq .Status "firing" }}2{{ else }}0{{ end }}'),
    retry: field(goDuration(), 60_000),
    expire: field(goDuration(), 3_600_000),
    ttl: field(goDuration()),
    html: field(bool()),
    monospace: field(bool()),
  },
  {
    check(value, report) {
      oneOfBoth(value, report, 'user_key', 'user_key_file')
      oneOfBoth(value, report, 'token', 'token_file')
      if (value.html && value.monospace) report(null, 'at most one of monospace & html must be configured')
    },
  },
)
type PushoverOptions = ValueOf<typeof section>

export const pushover: Integration<PushoverOptions> = { section, open }

function open(options: PushoverOptions, { client, files }: IntegrationDependencies): Send {
  const seconds = (ms: number): string => String(Math.trunc(ms / 1000))
  return async ({ texts, signal }) => {
    const message = texts.fit(options.message, characters(1024), options.html ? 'html' : 'text').text.trim()
    const parameters: Record<string, string> = {
      device: texts.extra(options.device),
      expire: seconds(options.expire),
      ...(options.html && { html: '1' }),
      message: message === '' ? '(no details)' : message, // Pushover rejects empty messages
      ...(options.monospace && { monospace: '1' }),
      priority: texts.extra(options.priority),
      retry: seconds(options.retry),
      sound: texts.extra(options.sound),
      title: truncate(texts.title(options.title), 250),
      token: texts.fill(secretOf(options.token, options.token_file, files, 'token_file')),
      ...(options.ttl >= 1000 && { ttl: seconds(options.ttl) }),
      url: truncate(texts.extra(options.url), 512),
      url_title: truncate(texts.extra(options.url_title), 100),
      user: texts.fill(secretOf(options.user_key, options.user_key_file, files, 'user_key_file')),
    }
    const query = Object.entries(parameters).map(([name, value]) => `${name}=${escapeQuery(value)}`).join('&') // prettier-ignore
    await post(client, { url: `https://api.pushover.net/1/messages.json?${query}`, headers: { 'Content-Type': 'text/plain' } }, signal)
  }
}
