// Sends notifications by mail. Source: alertmanager notify/email.
import { PromhiveError } from '../../../../core/base/errors.ts'
import { parseAddress } from '../../../../core/model/net/address.ts'
import { canonicalHeader, tlsConfig, toTlsOptions } from '../../../../core/schema/http-client.ts'
import {
  alwaysPrinted,
  bool,
  field,
  map,
  optional,
  type Report,
  struct,
  text,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import { quote } from '../../../../core/model/labels.ts'
import type { MailFailure, MailServer, OutgoingMail, UnreachedRecipients } from '../../../../core/ports/mail.ts'
import { formatTime } from '../../../template/time.ts'
import type { Notification } from '../../notification.ts'
import { DeferredRecipients } from '../deferred-recipients.ts'
import { groupHash, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, hostPort, secretOrFile, templated } from '../fields.ts'
import { requireAny, orInherited, inheritSecret, type ReceiverGlobals } from '../global.ts'
import type { Attempt, Integration, IntegrationDependencies, Send } from '../dependencies.ts'

/** Printable ASCII without spaces and colons. Another name could end the headers, or start a further one. */
const validHeaderName = /^[\x21-\x39\x3b-\x7e]+$/
const implicitTlsPort = 465

export function usesImplicitTls(options: Readonly<{ force_implicit_tls: boolean | null }>, port: number): boolean {
  return options.force_implicit_tls ?? port === implicitTlsPort
}
/** Go's layout for year, month and day. */
const dateLayout = '2006-01-02'
/** How many digits of a group's hash the id of its thread has. */
const threadHashDigits = 16

const threading = struct('email.ThreadingConfig', { enabled: field(bool()), thread_by_date: field(text()) })

/** An entry of `email_configs`. `email.plain` is its type's name in error messages. */
const section = struct(
  'email.plain',
  {
    send_resolved: alwaysPrinted(bool(), false),
    to: field(text()),
    from: field(text()),
    hello: field(text()),
    smarthost: field(hostPort),
    auth_username: field(text()),
    ...secretOrFile('auth_password'),
    ...secretOrFile('auth_secret'),
    auth_identity: field(text()),
    headers: field(map(text())),
    html: templated('email.default.html'),
    text: field(text()),
    require_tls: field(optional(bool())),
    tls_config: field(optional(tlsConfig)),
    force_implicit_tls: field(optional(bool())),
    threading: field(threading),
  },
  {
    check(value, report) {
      if (value.to === '') report(null, 'missing to address in email config')
      atMostOne(value, report, 'auth_password', 'auth_password_file')
      atMostOne(value, report, 'auth_secret', 'auth_secret_file')

      const headers = new Map<string, string>()
      for (const [writtenName, content] of Object.entries(value.headers)) {
        const name = canonicalHeader(writtenName)
        if (!validHeaderName.test(name))
          report(['headers', writtenName], `${quote(writtenName)} is not a valid header name`)
        if (headers.has(name)) report(['headers', writtenName], `duplicate header ${quote(name)} in email config`)
        headers.set(name, content)
      }

      if (value.threading.enabled) {
        for (const name of ['References', 'In-Reply-To']) {
          if (headers.has(name))
            report('headers', `conflicting configuration: threading.enabled conflicts with custom ${name} header`)
        }
        if (!['none', 'daily'].includes(value.threading.thread_by_date)) {
          report('threading', "threading.thread_by_date must be either 'none' or 'daily'")
        }
      }
      return { ...value, headers: Object.freeze(Object.fromEntries(headers)) }
    },
  },
)
type EmailOptions = ValueOf<typeof section>

export const email: Integration<EmailOptions> = { section, inherit, open }

function inherit(entry: EmailOptions, global: ReceiverGlobals, report: Report): Partial<EmailOptions> {
  const options = {
    tls_config: entry.tls_config ?? global.smtp_tls_config,
    smarthost: orInherited(entry.smarthost, global.smtp_smarthost),
    from: orInherited(entry.from, global.smtp_from),
    hello: orInherited(entry.hello, global.smtp_hello),
    auth_username: orInherited(entry.auth_username, global.smtp_auth_username),
    ...inheritSecret(
      'auth_password',
      'auth_password_file',
      entry,
      global.smtp_auth_password,
      global.smtp_auth_password_file,
    ),
    ...inheritSecret('auth_secret', 'auth_secret_file', entry, global.smtp_auth_secret, global.smtp_auth_secret_file),
    auth_identity: orInherited(entry.auth_identity, global.smtp_auth_identity),
    require_tls: entry.require_tls ?? global.smtp_require_tls,
    force_implicit_tls: entry.force_implicit_tls ?? global.smtp_force_implicit_tls,
  }
  requireAny(report, [options.smarthost], 'no global SMTP smarthost set')
  requireAny(report, [options.from], 'no global SMTP from set')
  return options
}

/** Connection settings for the mail server. Passwords are read from their files each time. */
function mailServer(options: EmailOptions, tls: MailServer['tls'], { files }: IntegrationDependencies): MailServer {
  const address = parseAddress(options.smarthost)
  if (address === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot send mail by ${options.smarthost}: unknown port`)
  return {
    ...address,
    hello: options.hello,
    implicitTls: usesImplicitTls(options, address.port),
    requireTls: options.require_tls !== false,
    tls,
    login:
      options.auth_username === ''
        ? null
        : {
            user: options.auth_username,
            identity: options.auth_identity,
            password: readSecret(options.auth_password, options.auth_password_file, files, 'auth_password_file'),
            secret: readSecret(options.auth_secret, options.auth_secret_file, files, 'auth_secret_file'),
          },
  }
}

/**
 * Headers that make all mails of a group, or of a group and day, replies to the same non-existent mail,
 * so that mail programs show them as one thread.
 */
function threadHeaders({ threading }: EmailOptions, notification: Notification): [string, string][] {
  if (!threading.enabled) return []
  const day = threading.thread_by_date === 'none' ? '' : printDay(notification.nowMs)
  const rootMessageId = `<alert-${groupHash(notification).slice(0, threadHashDigits)}-${day}@alertmanager>`
  return [
    ['References', rootMessageId],
    ['In-Reply-To', rootMessageId],
  ]
}

function printDay(timeMs: number): string {
  const timeNs = BigInt(Math.trunc(timeMs)) * 1_000_000n
  return formatTime(timeNs, dateLayout)
}

/** A line break in the value of a header would begin another header. */
const withoutLineBreaks = (value: string): string => value.replace(/\s*[\r\n]+\s*/g, ' ')

/** The simpler message has only the headers that every mail needs. */
function expandHeaders(options: EmailOptions, { texts, plain }: Attempt, from: string): [string, string][] {
  const templates = {
    Subject: '{{ template "email.default.subject" . }}',
    To: options.to,
    From: options.from,
    ...options.headers,
  }
  if (plain !== null) {
    // A configured header `To` is kept, because it may be there to hide the recipients from each other
    const to = texts.optional(templates.To) || 'undisclosed-recipients:;'
    return Object.entries({ Subject: plain.title, To: to, From: from })
  }
  return Object.entries(templates).map(([name, template]) => [
    name,
    name === 'Subject' ? texts.title(template) : texts.required(template),
  ])
}

function buildMail(options: EmailOptions, attempt: Attempt, sentAtMs: number): OutgoingMail {
  const { notification, texts, plain } = attempt
  const from = texts.required(options.from)
  const to = texts.required(options.to)
  const headers = expandHeaders(options, attempt, from)
  return {
    from,
    to,
    headers: [
      ...headers.map(([name, value]) => [name, withoutLineBreaks(value)] as const),
      ...threadHeaders(options, notification),
    ],
    sentAtMs,
    text: plain?.text() ?? texts.body(options.text),
    html: plain === null ? texts.html(options.html) : '',
  }
}

function open(options: EmailOptions, deps: IntegrationDependencies): Send {
  const deferredRecipients = new DeferredRecipients()
  const tls = options.tls_config === null ? undefined : toTlsOptions(options.tls_config)

  /** @param remaining the recipients that still lack this mail; null if nobody has it yet. */
  const deliver = async (
    mail: OutgoingMail,
    remaining: readonly string[] | null,
    { signal }: Attempt,
  ): Promise<UnreachedRecipients> => {
    try {
      return await deps.mail.send(
        { ...mail, to: remaining?.join(', ') ?? mail.to },
        mailServer(options, tls, deps),
        signal,
      )
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      const { recipients, isContent = false } = thrown.detail as MailFailure
      // `recipients` is set if the server has accepted none of them. In a retry, the mail as a whole has not failed
      // then, because the other recipients already have it.
      if (remaining !== null && recipients !== undefined) return recipients
      // Errors in the configuration are permanent; all others may be temporary
      const retry = !['BAD_REQUEST', 'CONFIG_INVALID', 'FORBIDDEN'].includes(thrown.code)
      throw new SendFailure(thrown.message, { retry, reason: signal.aborted ? 'contextCanceled' : 'other', isContent })
    }
  }

  return async (attempt) => {
    const { notification, logger } = attempt
    const mail = buildMail(options, attempt, deps.clock.nowMs())
    // A server may defer some recipients (4xx) and accept the others. A retry then goes only to the `remaining` ones.
    // `defer` records them, and returns whether they are still to be retried.
    const { remaining, defer } = deferredRecipients.begin(notification, mail.to, deps.clock.monotonicMs())
    const { refused, deferred } = await deliver(mail, remaining, attempt)
    if (refused.length > 0) logger.error({ refused }, 'The mail server refused some of the recipients')
    const mustRetry = defer(deferred)
    if (mustRetry)
      throw new SendFailure(`the mail server has deferred ${deferred.join(', ')}`, {
        retry: true,
        reason: 'other',
        // The recipients who got the mail need its resolution, even if the others are never reached
        unsure: true,
      })
    if (deferred.length > 0)
      logger.error({ deferred }, 'The mail server has deferred some of the recipients for an hour; giving up')
  }
}
