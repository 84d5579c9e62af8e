// Sends notifications to Amazon SNS, as signed calls of Publish. Source: alertmanager notify/sns, AWS' query protocol.
import { messageOf } from '../../../../core/base/errors.ts'
import { sha256Hex } from '../../../../core/base/digests.ts'
import { escapeQuery } from '../../../../core/base/escapes.ts'
import { address, alwaysPrinted, bool, field, map, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { sigv4Config, toSigV4Options } from '../../../../core/schema/sigv4.ts'
import { AwsAccount } from '../../../../core/cloud/aws.ts'
import { Api } from '../../../../core/cloud/api.ts'
import { defaultTlsOptions, orEnvironmentProxy, type HttpClientOptions } from '../../../../core/model/http-options.ts'
import type { Notification } from '../../notification.ts'
import { throwUnlessAccepted, exchange, omitEmpty, groupHash, userAgent } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { commonFields, templated } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { sortedByKey } from '../key-order.ts'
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
      const destinationCount = [value.topic_arn, value.phone_number, value.target_arn].filter((to) => to !== '').length
      // Only none or two are refused: an entry with all three destinations is accepted
      if (destinationCount === 0 || destinationCount === 2)
        report(null, 'must provide either a Target ARN, Topic ARN, or Phone Number for SNS config')
    },
  },
)
type SnsOptions = ValueOf<typeof section>

export const sns: Integration<SnsOptions> = { section, client: snsClient, open }

/** A form as AWS' own clients write it: sorted, spaces as plus signs. */
function encodeForm(values: Readonly<Record<string, unknown>>): string {
  const pairs = sortedByKey(Object.entries(values))
  return pairs.map(([name, value]) => `${escapeQuery(name)}=${escapeQuery(String(value))}`).join('&')
}

/** The text of the first XML element with this name; '' if there is none. */
function elementText(xml: string, name: string): string {
  const [, content = ''] = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml) ?? []
  return content
}

/** Timeout of requests for AWS credentials. */
const loginTimeoutMs = 30_000

// The limits of SNS
const smsBytesMax = 1600
/** For all other messages, including their attributes. */
const messageBytesMax = 256 * 1024
const subjectLengthMax = 99
const attributeNameMax = 256
/** Words that single dots separate, without the prefixes that AWS reserves. */
const validAttributeName = /^(?!aws\.|amazon\.)[\w-]+(?:\.[\w-]+)*$/i

/** The simpler message drops attributes with longer values. */
const attributeValueMax = 1024
/** The error codes of a rate limit: Throttled, Throttling, KMSThrottling. */
const throttlingCode = /<Code>(?:KMS)?Thrott/

/**
 * With `use_aws_http_client` or AWS_CA_BUNDLE, Alertmanager uses AWS' own client, which reads only TLS and proxies from
 * `http_config`, because a signed request needs no other credentials. Its default proxy is that of the environment.
 * The certificates in AWS_CA_BUNDLE replace those of the system, unless `ca` or `ca_file` is set.
 */
export function snsClient(
  options: SnsOptions,
  http: HttpClientOptions,
  environment: Readonly<Record<string, string | undefined>>,
): HttpClientOptions {
  const bundle = environment['AWS_CA_BUNDLE'] ?? ''
  if (!options.use_aws_http_client && bundle === '') return http
  // Drops all credentials and extra headers
  const {
    basicAuth: _basicAuth,
    authorization: _authorization,
    oauth2: _oauth2,
    httpHeaders: _httpHeaders,
    ...connectionOptions
  } = orEnvironmentProxy(http)
  const tls = connectionOptions.tls ?? defaultTlsOptions
  const isBundleUsed = bundle !== '' && tls.ca === '' && tls.caFile === ''
  return {
    ...connectionOptions,
    followRedirects: true,
    enableHttp2: true,
    ...(isBundleUsed && { tls: { ...tls, caFile: bundle } }),
  }
}

/** SNS refuses a message whose subject has a line break or is too long. */
function subjectOf(text: string): string {
  const characters = Array.from(text.replace(/\p{Cc}+/gu, ' '))
  if (characters.length <= subjectLengthMax) return characters.join('')
  const ellipsis = '...'
  return characters.slice(0, subjectLengthMax - ellipsis.length).join('') + ellipsis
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
  return sha256Hex(JSON.stringify([receiver, message, subject, attributes, groupKey, previousAtMs, alerts]))
}

type Attribute = readonly [name: string, value: string]

/** The simpler message keeps the valid attributes, because subscriptions may filter by them. */
function validAttributes(options: SnsOptions, texts: Texts): Attribute[] {
  const expanded = Object.entries(options.attributes).map(
    ([name, value]) => [texts.optional(name), texts.optional(value)] as const,
  )
  const isValidName = (name: string): boolean => name.length <= attributeNameMax && validAttributeName.test(name)
  const isValidValue = (value: string): boolean => value !== '' && value.length <= attributeValueMax
  const valid = expanded.filter(([name, value]) => isValidName(name) && isValidValue(value))
  // Keeps only one value for each name
  return [...new Map(valid)]
}

function open(options: SnsOptions, { client, clock, clouds, files, environment }: IntegrationDependencies): Send {
  const account = AwsAccount.forSns(toSigV4Options(options.sigv4), { clock, clouds, disk: files, environment })

  return async ({ notification, texts, plain, signal }) => {
    const endpoint = texts.required(options.api_url)
    const topic = texts.required(options.topic_arn)
    const attributes: Attribute[] =
      plain === null
        ? Object.entries(options.attributes).map(([name, value]) => [texts.required(name), texts.body(value)])
        : validAttributes(options, texts)

    // A message that has to be shortened gets one more attribute, for which room is reserved
    const truncatedAttributes = [...attributes, ['truncated', 'true'] as const]
    // The size of an attribute includes its name, the name of its type, and its value
    const attributeBytes = utf8Length(truncatedAttributes.map(([name, value]) => `${name}String${value}`).join(''))
    const limit = bytes(options.phone_number === '' ? messageBytesMax - attributeBytes : smsBytesMax)
    const { text: message, shortened } =
      plain === null
        ? texts.fittedBody(options.message, limit, 'text')
        : { text: plain.text({ limit }), shortened: 'no' }
    const sentAttributes = shortened === 'no' ? attributes : truncatedAttributes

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
    for (const [i, [name, value]] of sortedByKey(sentAttributes).entries()) {
      const entry = `MessageAttributes.entry.${i + 1}`
      values[`${entry}.Name`] = name
      values[`${entry}.Value.DataType`] = 'String'
      values[`${entry}.Value.StringValue`] = value
    }
    const body = encodeForm(values)

    const api = new Api(client, clock, loginTimeoutMs, userAgent, signal)
    const signRequest = async (): Promise<Readonly<{ url: string; headers: Readonly<Record<string, string>> }>> => {
      const baseUrl = endpoint === '' ? await account.serviceUrl(api, 'sns') : endpoint
      // The URL must end with exactly one slash
      const url = baseUrl.replace(/\/*$/, '/')
      const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
      return { url, headers: await account.sign(api, 'sns', { method: 'POST', url, headers, body }) }
    }
    const request = await signRequest().catch((thrown: unknown) => {
      throw new SendFailure(`cannot log in to AWS: ${messageOf(thrown)}`, { retry: true, reason: 'authError' })
    })

    const response = await exchange(client, { ...request, body }, signal)
    // Drops the cached credentials, so that the next attempt looks for new ones
    if (response.status === 401 || response.status === 403) account.forget()
    throwUnlessAccepted(response, {
      details: (_status, xml) => elementText(xml, 'Message') || xml,
      limit: throttlingCode,
    })
  }
}
