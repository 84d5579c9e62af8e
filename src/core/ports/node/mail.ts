// Sends mail with SMTP. A library implements the protocol and the format of mails. It is loaded with the first mail.
import { once } from 'node:events'
import type { TLSSocket } from 'node:tls'
import type { SMTPConnectionCustomAuthContext, SMTPConnectionSendInfo } from 'nodemailer/lib/smtp-connection'
import { PromhiveError } from '../../base/errors.ts'
import { onFirstUse } from '../../base/first-use.ts'
import type { Cancellation } from '../../base/cancel.ts'
import type { TlsOptions } from '../../model/http-options.ts'
import { printAddress } from '../../model/net/address.ts'
import type { Mail, MailFailure, MailServer, OutgoingMail, UnreachedRecipients } from '../mail.ts'
import { openSocket } from './net/dial.ts'
import { canceledError, failureReason } from './net/errors.ts'
import { CredentialFiles } from './net/files.ts'
import { handshakeOptions } from './net/handshake.ts'
import { TlsSource, rootsOf } from './net/tls.ts'

const loadLibrary = async () => {
  const [smtp, mime, addresses, { encodeWord }] = await Promise.all([
    import('nodemailer/lib/smtp-connection'),
    import('nodemailer/lib/mime-node'),
    import('nodemailer/lib/addressparser'),
    import('nodemailer/lib/mime-funcs'),
  ])
  return { SmtpConnection: smtp.default, MimeNode: mime.default, parseAddresses: addresses.default, encodeWord }
}
type Library = Awaited<ReturnType<typeof loadLibrary>>
type Connection = InstanceType<Library['SmtpConnection']>

/**
 * The timeouts of RFC 5321, section 4.5.3.2. The library has one limit for all replies after the greeting, so `replyMs`
 * is the RFC's longest, the one for the end of the data. A server that is still scanning a mail will deliver it, so an
 * earlier retry would be a duplicate. The signal may end a wait sooner.
 */
const smtpTimeouts = { connectMs: 30_000, greetingMs: 300_000, replyMs: 600_000 }

export function nodeMail({ connectMs, greetingMs, replyMs } = smtpTimeouts): Mail {
  const files = new CredentialFiles()
  const getLibrary = onFirstUse(loadLibrary)

  // A TLS context holds a copy of all trusted authorities, in memory that the garbage collector does not count
  const tlsSources = new WeakMap<TlsOptions, TlsSource>()
  const tlsSourceOf = (options: TlsOptions | undefined): TlsSource => {
    const create = (): TlsSource => new TlsSource(options, files, rootsOf(process.env))
    return options === undefined ? create() : tlsSources.getOrInsertComputed(options, create)
  }

  return {
    async send(mail, server, signal) {
      const library = await getLibrary()
      const from = addressesOf(mail.from, 'from', library)
      const to = addressesOf(mail.to, 'to', library)
      if (from.length !== 1)
        throw new PromhiveError('BAD_REQUEST', `must be exactly one 'from' address (got: ${from.length})`)
      const message = await formatMail(mail, library)

      // Reads certificate files and reports their errors before connecting
      const { options: tls } = tlsSourceOf(server.tls).current()
      const address = { host: server.host || 'localhost', port: server.port }
      // The socket is opened here, because the library would ask DNS before /etc/hosts, and cache the address
      const socket = await openSocket(address, connectMs, signal).catch((thrown: unknown) =>
        Promise.reject(toMailError(thrown, server, signal)),
      )

      const connection = new library.SmtpConnection({
        connection: socket,
        host: server.host,
        port: server.port,
        name: server.hello,
        secure: server.implicitTls,
        requireTLS: server.requireTls && !server.implicitTls,
        ignoreTLS: !server.requireTls,
        tls: handshakeOptions(tls, [address.host], (): TLSSocket => connection._socket as TLSSocket),
        connectionTimeout: connectMs,
        greetingTimeout: greetingMs,
        socketTimeout: replyMs,
        socketCloseTimeout: 0,
        customAuth: {
          PLAIN: ({ auth, ...context }) => plainLogin(context, auth.credentials, server.login?.identity ?? ''),
        },
      })
      return await deliver(connection, server, { from: from[0]!, to }, message, signal)
    },
  }
}

type Mailbox = Readonly<{ name: string; address: string }>

/**
 * Reads an entry that the library has refused, such as `Ops @ Shop <ops@shop.test>`. If it is clear whom the entry
 * means, its form must not cost a page. Otherwise the address is empty.
 */
function malformedMailbox(text: string): Mailbox {
  const bracketed = /<([^\s<>]+)>/.exec(text)
  if (bracketed !== null) return { name: text.slice(0, bracketed.index).trim(), address: bracketed[1]! }

  const addresses = text.split(/[\s"(]+/).filter((word) => word.includes('@'))
  return { name: '', address: addresses.length === 1 ? addresses[0]! : '' }
}

function mailboxesOf(list: string, { parseAddresses }: Library): Mailbox[] {
  return parseAddresses(list, { flatten: true }).map(({ name, address }) =>
    address ? { name, address } : malformedMailbox(name),
  )
}

function addressesOf(list: string, field: string, library: Library): string[] {
  const addresses = mailboxesOf(list, library).map(({ address }) => address)
  const invalid = addresses.find((address) => !/^[^\s@<>]+@[^\s@<>]+$/.test(address))
  if (addresses.length > 0 && invalid === undefined) return addresses

  const quoted = JSON.stringify(invalid === undefined || invalid === '' ? list : invalid)
  throw new PromhiveError('BAD_REQUEST', `cannot send mail: '${field}' is no address: ${quoted}`)
}

/** Formats a mail: headers, and the text and HTML forms. The preferred form comes last. */
async function formatMail(mail: OutgoingMail, library: Library): Promise<Buffer> {
  const root = new library.MimeNode('multipart/alternative')
  for (const [name, value] of mail.headers) {
    const prepared = preparedHeader(name, value, library)
    if (prepared !== null) root.addHeader(name, { prepared: true, foldLines: true, value: prepared })
    // The library would leave out the entries that it refuses
    else if (hasMalformedMailbox(name, value, library)) root.setHeader(name, mailboxesOf(value, library))
    else root.addHeader(name, value)
  }
  root.setHeader('Date', new Date(mail.sentAtMs).toUTCString().replace('GMT', '+0000'))

  const forms = [
    { type: 'text/plain', content: mail.text },
    { type: 'text/html', content: mail.html },
  ]
  for (const { type, content } of forms) {
    if (content === '') continue
    const part = root.createChild(`${type}; charset=UTF-8`)
    part.setHeader('Content-Transfer-Encoding', 'quoted-printable')
    part.setContent(content)
  }
  return root.build()
}

function hasMalformedMailbox(header: string, value: string, { parseAddresses }: Library): boolean {
  const hasAddresses = /^(from|sender|to|cc|bcc|reply-to)$/i.test(header)
  return hasAddresses && parseAddresses(value, { flatten: true }).some(({ address }) => !address)
}

/**
 * SMTP allows 998 characters in a line, and a header is folded only between words. This leaves room for the rest of the
 * line.
 */
const wordLengthMax = 900

/** The value of a header as it is sent; null if the library's own encoding is right. */
function preparedHeader(name: string, value: string, { encodeWord }: Library): string | null {
  // Structured headers, such as addresses, have their own rules of encoding
  if (/^(from|sender|to|cc|bcc|reply-to|date|references|content-.*)$/i.test(name)) return null
  // Encoded text can be folded anywhere. 'Q' is the quoted-printable form, in pieces of about 52 characters
  if (value.split(' ').some((word) => word.length > wordLengthMax)) return encodeWord(value, 'Q', 52)
  // Printable ASCII is sent unchanged, unless it looks like encoded text (`=?`). The library would encode a subject
  // with a quotation mark, and mail filters for `[FIRING` would then miss it.
  return /^[\x20-\x7e]+$/.test(value) && !value.includes('=?') ? value : null
}

/** Runs the SMTP conversation. Resolves to the recipients that the server has not accepted, if it accepted others. */
async function deliver(
  connection: Connection,
  server: MailServer,
  envelope: Readonly<{ from: string; to: string[] }>,
  message: Buffer,
  signal: Cancellation,
): Promise<UnreachedRecipients> {
  const abort = (): void => connection.close()
  const onError = once(connection, 'error').then(([error]) => Promise.reject(error as Error))
  const onEnd = once(connection, 'end').then(() => Promise.reject(new Error('the server closed the connection')))
  // Prevents unhandled rejections while no step is waiting
  onError.catch(() => {})
  onEnd.catch(() => {})

  /** A step of the conversation. Rejects if the connection ends. */
  const step = <T>(start: (done: (error?: Error | null, value?: T) => void) => void): Promise<T> =>
    Promise.race([
      new Promise<T>((resolve, reject) => start((error, value) => (error ? reject(error) : resolve(value as T)))),
      onError,
      onEnd,
    ])

  if (signal.aborted) throw canceledError()
  signal.addEventListener('abort', abort)
  try {
    await step<void>((done) => connection.connect(done))
    const login = loginFor(connection, server)
    if (login !== null) await step<boolean>((done) => connection.login(login, done))
    const info = await step<SMTPConnectionSendInfo>((done) => connection.send(envelope, message, done))
    connection.quit()
    return unreachedRecipients(info.rejectedErrors ?? [])
  } catch (thrown) {
    connection.close()
    throw toMailError(thrown, server, signal)
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

/** The parts of the library's errors that describe a reply of the server. */
type SmtpError = Readonly<{
  code?: string | undefined
  responseCode?: number | undefined
  recipient?: string | undefined
  rejectedErrors?: readonly SmtpError[] | undefined
}>

const isPermanent = ({ responseCode = 0 }: SmtpError): boolean => responseCode >= 500

function unreachedRecipients(errors: readonly SmtpError[]): UnreachedRecipients {
  const addresses = (selected: readonly SmtpError[]): string[] => selected.map(({ recipient = '' }) => recipient)
  return {
    refused: addresses(errors.filter(isPermanent)),
    deferred: addresses(errors.filter((error) => !isPermanent(error))),
  }
}

function toMailError(thrown: unknown, server: MailServer, signal: Cancellation): PromhiveError {
  if (signal.aborted) return canceledError()
  if (thrown instanceof PromhiveError) return thrown
  const error = thrown as SmtpError
  const detail: MailFailure = {
    // The server has read the mail and refused it for good, so sending the same content again is pointless
    isContent: error.code === 'EMESSAGE' && isPermanent(error),
    ...(error.rejectedErrors !== undefined && { recipients: unreachedRecipients(error.rejectedErrors) }),
  }
  return new PromhiveError(
    'UNAVAILABLE',
    `cannot send mail by ${printAddress(server)}: ${failureReason(thrown)}`,
    detail,
    thrown,
  )
}

/** The first mechanism that the server offers and for which there is a password or secret. */
function loginFor(connection: Connection, { login }: MailServer): Parameters<Connection['login']>[0] | null {
  // The answer to EHLO is the last message of the server
  const [, offered] = /^250[- ]AUTH[ =](.*)$/im.exec(String(connection.lastServerResponse)) ?? []
  if (login === null || offered === undefined) return null

  for (const method of offered.toUpperCase().trim().split(/\s+/)) {
    if (!['CRAM-MD5', 'PLAIN', 'LOGIN'].includes(method)) continue
    const pass = method === 'CRAM-MD5' ? login.secret : login.password
    if (pass === '') continue

    const isLocal = ['localhost', '127.0.0.1', '::1'].includes(connection.host)
    if (method === 'PLAIN' && !connection.secure && !isLocal) {
      throw new Error(`will not send a password over an unencrypted connection`)
    }
    return { method, user: login.user, pass }
  }
  throw new Error(`no password or secret for what the server offers: ${offered.trim()}`)
}

/**
 * AUTH PLAIN with an authorization identity: the account for which the user acts. The library cannot send one that
 * differs from the user.
 */
async function plainLogin(
  { sendCommand, resolve, reject }: Pick<SMTPConnectionCustomAuthContext, 'sendCommand' | 'resolve' | 'reject'>,
  { user = '', pass = '' }: Readonly<{ user?: string; pass?: string }>,
  identity: string,
): Promise<void> {
  const { status, text } = await sendCommand(
    `AUTH PLAIN ${Buffer.from(`${identity}\0${user}\0${pass}`).toString('base64')}`,
  )
  // 235 means "authentication succeeded"
  if (status === 235) resolve()
  else reject(`Invalid login: ${status} ${text}`)
}
