// DingTalk, an extension of Promhive.
import { hmacSha256 } from '../../../base/digests.ts'
import { always, bool, field, list, struct, text, type ValueOf } from '../../../schema/schema.ts'
import { jsonObject } from '../response.ts'
import { bodyBytes, hook, post, secretOf, truncate } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, oneOfBoth, secretOrFile, templated, webhookFields } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { titleMax } from '../size-limit.ts'

const section = struct(
  'dingtalk.plain',
  {
    ...webhookFields,
    ...secretOrFile('secret'),
    title: templated('dingtalk.default.title'),
    message: templated('dingtalk.default.message'),
    at_mobiles: field(list(text())),
    at_user_ids: field(list(text())),
    at_all: always(bool()),
  },
  {
    check(value, report) {
      oneOfBoth(value, report, 'webhook_url', 'webhook_url_file')
      atMostOne(value, report, 'secret', 'secret_file')
    },
  },
)
type DingTalkOptions = ValueOf<typeof section>

export const dingtalk: Integration<DingTalkOptions> = { section, open }

/** @see https://open.dingtalk.com/document/robots/custom-robot-access */
function open(options: DingTalkOptions, deps: IntegrationDependencies): Send {
  return async ({ texts, signal }) => {
    const url = new URL(hook(options, deps))
    const secret = secretOf(options.secret, options.secret_file, deps.files, 'secret_file')
    if (secret !== '') {
      const timestamp = String(Math.floor(deps.clock.nowMs()))
      const signature = hmacSha256(secret, `${timestamp}\n${secret}`)
      url.searchParams.set('timestamp', timestamp)
      url.searchParams.set('sign', btoa(Array.from(signature, (byte) => String.fromCharCode(byte)).join('')))
    }
    const people = {
      atMobiles: options.at_mobiles.map((one) => texts.fill(one)),
      atUserIds: options.at_user_ids.map((one) => texts.fill(one)),
    }
    // DingTalk notifies only people who are also mentioned in the text
    const named = [...people.atMobiles, ...people.atUserIds].map((one) => ` @${one}`).join('')
    const title = truncate(texts.title(options.title), titleMax)
    const bodyOf = (text: string): object => ({
      msgtype: 'markdown',
      markdown: { title, text: text + named },
      at: { ...people, isAtAll: options.at_all },
    })
    const json = bodyOf(texts.say(options.message, bodyBytes(20_000, bodyOf)))
    const response = await post(deps.client, { url: url.href, json }, signal)
    const { errcode, errmsg } = jsonObject(response.text)
    // 130101: more than 20 messages per minute
    const limited = errcode === 130_101
    if (errcode !== 0)
      throw new SendFailure(
        `error response from DingTalk: ${String(errmsg)} (${String(errcode)})`,
        limited,
        limited ? 'rateLimited' : 'clientError',
      )
  }
}
