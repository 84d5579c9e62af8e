// Sends notifications to WeChat Work. It first requests an access token, which is valid for two hours.
// Source: alertmanager notify/wechat.

import { escapeQuery } from '../../../../core/base/escapes.ts'
import { hourMs } from '../../../../core/base/time/units.ts'
import { field, type Report, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { quote } from '../../../../core/model/labels.ts'
import { jsonObject } from '../response.ts'
import { exchange, omitEmpty, failureReasonOf, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, secretOrFile, templated, webUrl } from '../fields.ts'
import { requireAny, orInherited, inheritSecret, type ReceiverGlobals, withTrailingSlash } from '../global.ts'
import type { Attempt, Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { bytes } from '../size-limit.ts'

/** An entry of `wechat_configs`. `wechat.plain` is its type's name in error messages. */
const section = struct(
  'wechat.plain',
  {
    ...commonFields({ sendsResolvedByDefault: false }),
    ...secretOrFile('api_secret'),
    corp_id: field(text()),
    message: templated('wechat.default.message'),
    api_url: field(webUrl()),
    to_user: templated('wechat.default.to_user'),
    to_party: templated('wechat.default.to_party'),
    to_tag: templated('wechat.default.to_tag'),
    agent_id: templated('wechat.default.agent_id'),
    message_type: field(text()),
  },
  {
    check(value, report) {
      atMostOne(value, report, 'api_secret', 'api_secret_file')
      const message_type = value.message_type === '' ? 'text' : value.message_type
      if (!['text', 'markdown'].includes(message_type)) {
        report(
          'message_type',
          `weChat message type ${quote(message_type)} does not match valid options ^(text|markdown)$`,
        )
      }
      return { ...value, message_type }
    },
  },
)
type WechatOptions = ValueOf<typeof section>

export const wechat: Integration<WechatOptions> = { section, inherit, open }

function inherit(entry: WechatOptions, global: ReceiverGlobals, report: Report): Partial<WechatOptions> {
  const api_url = withTrailingSlash(orInherited(entry.api_url, global.wechat_api_url))
  const secret = inheritSecret(
    'api_secret',
    'api_secret_file',
    entry,
    global.wechat_api_secret,
    global.wechat_api_secret_file,
  )
  const corp_id = orInherited(entry.corp_id, global.wechat_api_corp_id)
  requireAny(report, [api_url], 'no global Wechat URL set')
  requireAny(
    report,
    [secret.api_secret, secret.api_secret_file],
    'no global Wechat Api Secret set either inline or in a file',
  )
  requireAny(report, [corp_id], 'no global Wechat CorpID set')
  return { api_url, corp_id, ...secret }
}

const textLimit = bytes(2048)
const tokenLifetimeMs = 2 * hourMs

/** WeChat reports its own errors with status 200, so any other status may be temporary. */
function checkStatus(status: number): void {
  if (status !== 200)
    throw new SendFailure(`unexpected status code ${status}`, { retry: true, reason: failureReasonOf(status) })
}

/** The error code with which WeChat says that it is busy. */
const busyCode = -1
/** Error codes for too many calls per minute, or too many concurrent calls. */
const rateLimitCodes: readonly unknown[] = [45_009, 45_033]
/** Error codes for a token that has expired, or is no longer valid. */
const tokenCodes: readonly unknown[] = [42_001, 40_014]
/** Error codes for a text that is empty or too long. */
const contentCodes: readonly unknown[] = [44_004, 45_002]

/** Throws if a reply has a temporary error. Replies to both messages and token requests can have these. */
function checkTemporary({ errcode, errmsg }: Readonly<Record<string, unknown>>): void {
  if (errcode === undefined) throw new SendFailure('the answer is not JSON', { retry: true })
  if (errcode === busyCode) throw new SendFailure(String(errmsg), { retry: true, reason: 'serverError' })
  if (rateLimitCodes.includes(errcode)) throw new SendFailure(String(errmsg), { retry: true, reason: 'rateLimited' })
}

function open(options: WechatOptions, { client, clock, files }: IntegrationDependencies): Send {
  // The access token, which is '' while there is none
  let token = ''
  // When the token was received, on the monotonic clock
  let tokenAtMs = 0

  const refreshToken = async ({ texts, signal }: Attempt): Promise<void> => {
    const secret = texts.required(readSecret(options.api_secret, options.api_secret_file, files, 'api_secret_file'))
    const query = `corpid=${escapeQuery(texts.required(options.corp_id))}&corpsecret=${escapeQuery(secret)}`
    const response = await exchange(client, { method: 'GET', url: `${options.api_url}gettoken?${query}` }, signal)
    checkStatus(response.status)
    const accessToken = jsonObject(response.unredactedText)['access_token']
    if (typeof accessToken !== 'string' || accessToken === '') {
      checkTemporary(response.json)
      throw new SendFailure(`invalid APISecret for CorpID: ${options.corp_id}`, { retry: false })
    }
    token = accessToken
    tokenAtMs = clock.monotonicMs()
  }

  return async (attempt) => {
    const { texts, plain, signal } = attempt
    if (token === '' || clock.monotonicMs() - tokenAtMs > tokenLifetimeMs) await refreshToken(attempt)

    const content = { content: plain?.text({ limit: textLimit }) ?? texts.body(options.message, textLimit) }
    const isMarkdown = plain === null && options.message_type === 'markdown'
    const json = {
      text: isMarkdown ? { content: '' } : content,
      ...omitEmpty({
        touser: texts.required(options.to_user),
        toparty: texts.required(options.to_party),
        totag: texts.required(options.to_tag),
        agentid: texts.required(options.agent_id),
      }),
      safe: '0',
      msgtype: isMarkdown ? 'markdown' : 'text',
      markdown: isMarkdown ? content : { content: '' },
    }

    const url = `${options.api_url}message/send?access_token=${escapeQuery(token)}`
    const response = await exchange(client, { url, json }, signal)
    checkStatus(response.status)
    const reply = response.json
    const { errcode, errmsg } = reply
    if (errcode === 0) return
    checkTemporary(reply)
    const isExpired = tokenCodes.includes(errcode)
    // the next attempt requests a new token
    if (isExpired) token = ''
    throw new SendFailure(String(errmsg), {
      retry: isExpired,
      reason: 'other',
      isContent: contentCodes.includes(errcode),
    })
  }
}
