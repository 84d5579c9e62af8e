// Sends notifications to Amazon SNS, as signed calls of Publish. Source: alertmanager notify/sns, AWS' query protocol.
// `plain` is a simpler message (../plain-form.ts). It is set only after the full one was refused or could not be built.
// `texts` expands templates. If one fails, `required` throws, `optional` gives '', and the others give plain text.
import { messageOf } from '../../../../core/base/errors.ts'
import { hexOf, sha256 } from '../../../../core/base/digests.ts'
import { escapeQuery } from '../../../../core/base/escapes.ts'
import { address, alwaysPrinted, bool, field, map, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { sigv4Config, toSigV4Options } from '../../../../core/schema/sigv4.ts'
import { AwsAccount } from '../../../../core/cloud/aws.ts'
import { Api } from '../../../../core/cloud/api.ts'
import { defaultTlsOptions, orEnvironmentProxy, type HttpClientOptions } from '../../../../core/model/http-options.ts'
import type { Notification } from '../../notification.ts'
import { accept, exchange, omitEmpty, groupHash, userAgent } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { commonFields, templated } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import type { Texts } from '../texts.ts'
import { bytes } from '../size-limit.ts'
import { utf8Length } from '../../../../core/base/bytes.ts'

/** An entry of `sns_configs`. `sns.plain` is its type's name in error messages. */
const section = struct(
  'sns.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    api_url: field(address()),
    sigv4: alwaysPrinted(sigv4Config),
    topic_arn: field(text()),
    phone_number: field(text()),
    target_arn: field(text()),
    subject: templated('sns.default.subject'),
    message: templated('sns.default.message'),
    attributes: field(map(text())),
    use_aws_http_client: field(bool()),
  },
  {
    check(value, report) {
      const given = [value.topic_arn, value.phone_number, value.target_arn].filter((to) => to !== '').length
      // All three together pass this check
      if (given === 0 || given === 2)
        report(null, 'must provide either a Target ARN, Topic ARN, or Phone Number for SNS config')
    },
  },
)
type SnsOptions = ValueOf<typeof section>

export const sns: Integration<SnsOptions> = { section, client: snsClient, open }

/** A form as AWS' own clients write it: sorted, spaces as plus signs. */
function form(values: Readonly<Record<string, unknown>>): string {
  const names = Object.keys(values).sort((a, b) => (a < b ? -1 : 1))
  return names.map((name) => `${escapeQuery(name)}=${escapeQuery(String(values[name]))}`).join('&')
}

/** The text of the first XML element with this name; '' if there is none. */
const tag = (xml: string, name: string): string => new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1] ?? ''
/** Timeout of requests for AWS credentials. */
const loginTimeoutMs = 30_000

/**
 * With `use_aws_http_client` or AWS_CA_BUNDLE, Alertmanager uses AWS' own client, which reads only TLS and proxies from
 * `http_config`, because a signed request needs no other credentials. Its default proxy is that of the environment.
 * The bundle's authorities take the place of the system's; `ca` and `ca_file` come before it.
 */
export function snsClient(
  options: SnsOptions,
  http: HttpClientOptions,
  environment: Readonly<Record<string, string | undefined>>,
): HttpClientOptions {
  const bundle = environment['AWS_CA_BUNDLE'] ?? ''
  if (!options.use_aws_http_client && bundle === '') return http
  // Drops all credentials and extra headers
  const { basicAuth: _, authorization: __, oauth2: ___, httpHeaders: ____, ...rest } = orEnvironmentProxy(http)
  const tls = rest.tls ?? defaultTlsOptions
  const isBundleUsed = bundle !== '' && tls.ca === '' && tls.caFile === ''
  return { ...rest, followRedirects: true, enableHttp2: true, ...(isBundleUsed && { tls: { ...tls, caFile: bundle } }) }
}

/** SNS refuses a message whose subject has a line break, or 100 characters or more. */
function subjectOf(text: string): string {
  const line = Array.from(text.replace(/\p{Cc}+/gu, ' '))
  return line.length < 100 ? line.join('') : `${line.slice(0, 96).join('')}...`
}

/**
 * The MessageDeduplicationId for a FIFO topic, which silently drops a message whose id it has seen in the last five
 * minutes. The id must differ between notifications, even if a repeat has the same text. It must be the same for a
 * retry and on all peers, so the expanded text is unsuitable: it may contain the current time or the URL of a peer. Ids
 * apply to the whole topic, to which several entries may publish, so the entry's templates are hashed too.
 */
function deduplicationId({ message, subject, attributes }: SnsOptions, notification: Notification): string {
  const { groupKey, receiver, previousAtMs } = notification
  const alerts = notification.alerts.map(({ status, labels, annotations }) => [status, labels, annotations])
  return hexOf(sha256(JSON.stringify([receiver, message, subject, attributes, groupKey, previousAtMs, alerts])))
}

type Attribute = readonly [name: string, value: string]

/** The plain form keeps the valid attributes, because subscriptions may filter by them. */
function validAttributes(options: SnsOptions, texts: Texts): Attribute[] {
  const all = Object.entries(options.attributes).map(
    ([name, value]) => [texts.optional(name), texts.optional(value)] as const,
  )
  const isName = (name: string): boolean => name.length <= 256 && /^(?!aws\.|amazon\.)[\w-]+(?:\.[\w-]+)*$/i.test(name)
  return [...new Map(all.filter(([name, value]) => isName(name) && value !== '' && value.length <= 1024))]
}

function open(options: SnsOptions, { client, clock, files, environment }: IntegrationDependencies): Send {
  const account = AwsAccount.forSns(toSigV4Options(options.sigv4), { clock, disk: files, environment })

  return async ({ notification, texts, plain, signal }) => {
    const endpoint = texts.required(options.api_url)
    const topic = texts.required(options.topic_arn)
    const attributes: Attribute[] =
      plain === null
        ? Object.entries(options.attributes).map(([name, value]) => [texts.required(name), texts.body(value)])
        : validAttributes(options, texts)
    // The attributes of a message that had to be shortened
    const marked = [...attributes, ['truncated', 'true'] as const]
    // text messages have room for 1600 bytes, everything else for 256 KB including the attributes
    const attributeBytes = utf8Length(marked.map(([name, value]) => `${name}String${value}`).join(''))
    const limit = bytes(options.phone_number === '' ? 256 * 1024 - attributeBytes : 1600)
    const { text: message, shortened } =
      plain === null
        ? texts.fittedBody(options.message, limit, 'text')
        : { text: plain.text({ limit }), shortened: 'no' }
    const named = shortened === 'no' ? attributes : marked
    const values: Record<string, unknown> = {
      Action: 'Publish',
      Message: message,
      ...omitEmpty({
        PhoneNumber: texts.required(options.phone_number),
        Subject: subjectOf(plain?.title ?? texts.title(options.subject)),
        TargetArn: texts.required(options.target_arn),
        TopicArn: topic,
      }),
      Version: '2010-03-31',
    }
    if (topic.endsWith('.fifo')) {
      values['MessageDeduplicationId'] = deduplicationId(options, notification)
      values['MessageGroupId'] = groupHash(notification)
    }
    for (const [i, [name, value]] of named.toSorted(([a], [b]) => (a < b ? -1 : 1)).entries()) {
      const entry = `MessageAttributes.entry.${i + 1}`
      values[`${entry}.Name`] = name
      values[`${entry}.Value.DataType`] = 'String'
      values[`${entry}.Value.StringValue`] = value
    }
    const body = form(values)
    const api = new Api(client, clock, loginTimeoutMs, userAgent, signal)
    const signed = async (): Promise<Readonly<{ url: string; headers: Readonly<Record<string, string>> }>> => {
      const url = (endpoint === '' ? await account.serviceUrl(api, 'sns') : endpoint).replace(/\/*$/, '/')
      const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
      return { url, headers: await account.sign(api, 'sns', { method: 'POST', url, headers, body }) }
    }
    const request = await signed().catch((thrown: unknown) => {
      throw new SendFailure(`cannot log in to AWS: ${messageOf(thrown)}`, { retry: true, reason: 'authError' })
    })
    const response = await exchange(client, { ...request, body }, signal)
    // Drops the cached credentials, so that the next attempt looks for new ones
    if (response.status === 401 || response.status === 403) account.forget()
    accept(response, { details: (_, text) => tag(text, 'Message') || text, limit: /<Code>(?:KMS)?Thrott/ })
  }
}
