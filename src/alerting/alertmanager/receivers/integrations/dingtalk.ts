// Sends notifications to DingTalk. This integration is an extension of Promhive.
import { base64 } from '../../../../core/base/bytes.ts'
import { hmacSha256 } from '../../../../core/base/digests.ts'
import { alwaysPrinted, bool, field, list, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { wholeBodyLimit, readWebhookUrl, post, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, exactlyOne, secretOrFile, templated, webhookFields } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { markdown, unchanged } from '../markup.ts'
import { titleMax, truncate } from '../size-limit.ts'

/** An entry of `dingtalk_configs`. `dingtalk.plain` is its type's name in error messages. */
const section = struct(
  'dingtalk.plain',
  {
    ...webhookFields,
    ...secretOrFile('secret'),
    title: templated('dingtalk.default.title'),
    message: templated('dingtalk.default.message'),
    at_mobiles: field(list(text())),
    at_user_ids: field(list(text())),
    at_all: alwaysPrinted(bool()),
  },
  {
    check(value, report) {
      exactlyOne(value, report, 'webhook_url', 'webhook_url_file')
      atMostOne(value, report, 'secret', 'secret_file')
    },
  },
)
type DingTalkOptions = ValueOf<typeof section>

export const dingtalk: Integration<DingTalkOptions> = { section, markup: { ...markdown, escapesDefaults: true }, open }

/** Error codes for the rate limit of 20 messages per minute. */
const rateLimitCodes = [130_101, 410_100]
/** The error code with which DingTalk says that it is busy. */
const busyCode = -1
/** Error codes for refused content: a missing parameter, an unsafe link, an unsuitable text, picture or other. */
const contentCodes = [40_035, 430_101, 430_102, 430_103, 430_104]
/** DingTalk's limit applies to the whole request. */
const requestBytesMax = 20_000

/** @see https://open.dingtalk.com/document/robots/custom-robot-access */
function open(options: DingTalkOptions, deps: IntegrationDependencies): Send {
  return async ({ texts, plain, signal }) => {
    const url = new URL(readWebhookUrl(options, deps))
    const secret = readSecret(options.secret, options.secret_file, deps.files, 'secret_file')
    if (secret !== '') {
      const timestamp = String(Math.floor(deps.clock.nowMs()))
      const signature = hmacSha256(secret, `${timestamp}\n${secret}`)
      url.searchParams.set('timestamp', timestamp)
      url.searchParams.set('sign', base64(signature))
    }

    // The people to mention. The simpler message leaves out those whose template fails.
    const namesOf = (templates: readonly string[]): string[] =>
      plain === null
        ? templates.map((template) => texts.required(template))
        : templates.map((template) => texts.optional(template)).filter((name) => name !== '')
    const people = { atMobiles: namesOf(options.at_mobiles), atUserIds: namesOf(options.at_user_ids) }
    const mentions = { ...people, isAtAll: options.at_all }
    // DingTalk notifies only people who are also mentioned in the text
    const mentionText = [...people.atMobiles, ...people.atUserIds].map((name) => ` @${name}`).join('')

    const fullMessage = (): object => {
      const title = truncate(texts.title(options.title), titleMax)
      const bodyOf = (text: string): object => ({
        msgtype: 'markdown',
        markdown: { title, text: text + mentionText },
        at: mentions,
      })
      return bodyOf(texts.body(options.message, wholeBodyLimit(requestBytesMax, bodyOf)))
    }
    const json =
      plain === null
        ? fullMessage()
        : { msgtype: 'text', text: { content: plain.text({ escape: unchanged }) + mentionText }, at: mentions }

    const response = await post(deps.client, { url: url.href, json }, signal)
    const { errcode, errmsg } = response.json
    if (errcode === 0) return
    if (typeof errcode !== 'number')
      throw new SendFailure('the response of DingTalk has no error code', { retry: true })
    const why = `error response from DingTalk: ${String(errmsg)} (${errcode})`
    if (rateLimitCodes.includes(errcode)) throw new SendFailure(why, { retry: true, reason: 'rateLimited' })
    if (errcode === busyCode) throw new SendFailure(why, { retry: true, reason: 'serverError' })
    throw new SendFailure(why, { retry: false, reason: 'clientError', isContent: contentCodes.includes(errcode) })
  }
}
