// Mail to a real SMTP server: encryption, logins, what arrives, and what goes wrong.
import type { AddressInfo, Socket } from 'node:net'
import { createServer } from 'node:net'
import { SMTPServer } from 'smtp-server'
import type { SMTPServerOptions } from 'smtp-server'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { Cancel } from '../../../src/core/base/cancel.ts'
import type { Mail, MailServer, OutgoingMail } from '../../../src/core/ports/mail.ts'
import { nodeMail } from '../../../src/core/ports/node/mail.ts'
import { TlsSource } from '../../../src/core/ports/node/net/tls.ts'
import { caCertificate, serverCertificate, serverKey } from '../../support/certificates.ts'

type Received = { from: string; to: string[]; secure: boolean; login: string; text: string }
let close: (() => Promise<void>) | null = null
afterEach(() => close?.())

/** A server on a free port that keeps what it is sent. */
async function serve(options: SMTPServerOptions = {}): Promise<{ port: number; mails: Received[]; logins: string[] }> {
  const mails: Received[] = []
  const logins: string[] = []
  const server = new SMTPServer({
    cert: serverCertificate,
    key: serverKey,
    authOptional: true,
    allowInsecureAuth: true,
    onAuth({ method, username, password, validatePassword }, _, done) {
      const good = method === 'CRAM-MD5' ? validatePassword('secret') : password === 'pass'
      logins.push(`${method} ${username ?? ''}`)
      if (good) done(null, { user: username ?? '' })
      else done(new Error('wrong password'))
    },
    onRcptTo({ address }, _, done) {
      if (address.startsWith('later')) done(Object.assign(new Error('greylisted'), { responseCode: 451 }))
      else done(address.startsWith('nobody') ? new Error('no such user') : null)
    },
    onData(stream, session, done) {
      const parts: Buffer[] = []
      stream.on('data', (part: Buffer) => parts.push(part))
      stream.on('end', () => {
        const { mailFrom, rcptTo } = session.envelope
        mails.push({
          from: mailFrom === false ? '' : mailFrom.address,
          to: rcptTo.map(({ address }) => address),
          secure: session.secure,
          login: session.user ?? '',
          text: Buffer.concat(parts).toString(),
        })
        done()
      })
    },
    ...options,
  })
  server.on('error', () => {})
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  close = () => new Promise((resolve) => server.close(resolve))
  return { port: (server.server.address() as AddressInfo).port, mails, logins }
}

const mail: OutgoingMail = {
  from: 'Wächter <am@promhive.test>',
  to: 'Ops <one@promhive.test>, two@promhive.test',
  headers: [
    ['Subject', `[FIRING:1] Größe ${'x'.repeat(100)}`],
    ['To', 'Ops <one@promhive.test>'],
    ['From', 'Wächter <am@promhive.test>'],
    ['X-Own', 'yes'],
    ['X-Quoted', `a "b" c, ${'long '.repeat(20)}end`],
  ],
  sentAtMs: Date.parse('2026-01-02T03:04:05Z'),
  text: 'plain\n.\nü',
  html: '<b>rich</b>',
}
const trusting = {
  ca: caCertificate,
  caFile: '',
  cert: '',
  certFile: '',
  key: '',
  keyFile: '',
  serverName: 'localhost',
  insecureSkipVerify: false,
  minVersion: '',
  maxVersion: '',
} as const
const login = { user: 'u', identity: '', password: 'pass', secret: '' }
const to = (port: number, more: Partial<MailServer> = {}): MailServer => ({
  host: '127.0.0.1',
  port,
  hello: 'promhive',
  implicitTls: false,
  requireTls: false,
  tls: trusting,
  login: null,
  ...more,
})
const mailWithin = (ms: number): Mail => nodeMail({ connectMs: ms, greetingMs: ms, replyMs: ms })
const send = (server: MailServer, what: Partial<OutgoingMail> = {}): Promise<unknown> =>
  mailWithin(2_000).send({ ...mail, ...what }, server, new Cancel())

it('makes one TLS context for all mails with the same settings', async () => {
  const { port } = await serve()
  const current = vi.spyOn(TlsSource.prototype, 'current')
  onTestFinished(() => current.mockRestore())
  const sender = mailWithin(10_000)

  for (const tls of [trusting, trusting, { ...trusting, minVersion: 'TLS13' }] as const)
    await sender.send(mail, to(port, { requireTls: true, tls }), new Cancel())

  const [first, second, other] = current.mock.results.map(({ value }) => value.options.secureContext)
  expect(second).toBe(first)
  expect(other).not.toBe(first)
})

it('arrives whole, in two forms', async () => {
  const { port, mails } = await serve()
  await expect(send(to(port))).resolves.toEqual({ refused: [], deferred: [] })
  const [got] = mails
  expect([got!.from, got!.to, got!.secure]).toEqual([
    'am@promhive.test',
    ['one@promhive.test', 'two@promhive.test'],
    false,
  ])
  const boundary = /boundary="([^"]+)"/.exec(got!.text)![1]!
  const [head = '', ...parts] = got!.text.split(`\r\n--${boundary}`)
  expect(head).toMatch(/^Subject: =\?UTF-8\?/)
  expect(head).toMatch(/^To: Ops <one@promhive\.test>\r$/m)
  expect(head).toMatch(/^Date: Fri, 02 Jan 2026 03:04:05 \+0000\r$/m)
  expect(head).toMatch(/^Message-I[dD]: <[^>]+>\r$/m)
  expect(head).toMatch(/^X-Own: yes\r$/m)
  expect(head.replaceAll('\r\n ', ' ')).toContain(`\r\nX-Quoted: a "b" c, ${'long '.repeat(20)}end\r\n`)
  expect(Math.max(...got!.text.split('\r\n').map(({ length }) => length))).toBeLessThan(100)
  expect(parts[0]).toMatch(/text\/plain; charset=UTF-8[^]*\r\n\r\nplain\r\n\.\r\n=C3=BC/i)
  expect(parts[1]).toMatch(/text\/html; charset=UTF-8[^]*\r\n\r\n<b>rich<\/b>/i)
})

it.each([
  ['Ops @ Shop <one@promhive.test>', '"Ops @ Shop" <one@promhive.test>'],
  ['alerts@prod <one@promhive.test>', '"alerts@prod" <one@promhive.test>'],
  ['<one@promhive.test> Ops', 'one@promhive.test'],
  ['one@promhive.test Ops', 'one@promhive.test'],
  ['one@promhive.test (Ops', 'one@promhive.test'],
  ['"one@promhive.test"', 'one@promhive.test'],
])('arrives though the address %s is malformed', async (address, header) => {
  const { port, mails } = await serve()
  const list = `two@promhive.test, ${address}`
  await send(to(port), {
    from: address,
    to: list,
    headers: [
      ['From', address],
      ['To', list],
    ],
  })
  expect(mails).toMatchObject([{ from: 'one@promhive.test', to: ['two@promhive.test', 'one@promhive.test'] }])
  expect(mails[0].text.split('\r\n')).toEqual(
    expect.arrayContaining([`From: ${header}`, `To: two@promhive.test, ${header}`]),
  )
})

it.each<[string, SMTPServerOptions, Partial<MailServer>, string[]]>([
  ['STARTTLS and PLAIN', { authMethods: ['PLAIN', 'LOGIN'] }, { requireTls: true, login }, ['PLAIN u']],
  ['LOGIN without TLS, as Alertmanager', { authMethods: ['LOGIN'] }, { host: 'localhost.', login }, ['LOGIN u']],
  ['implicit TLS and LOGIN', { secure: true, authMethods: ['LOGIN'] }, { implicitTls: true, login }, ['LOGIN u']],
  [
    'CRAM-MD5 with a secret of its own',
    { authMethods: ['PLAIN', 'CRAM-MD5'] },
    { login: { ...login, password: '', secret: 'secret' } },
    ['CRAM-MD5 u'],
  ],
  ['no login where none is offered', { disabledCommands: ['AUTH'] }, { login }, []],
])('%s', async (_, options, more, expected) => {
  const { port, mails, logins } = await serve(options)
  await send(to(port, more))
  expect([logins, mails[0]!.secure, mails[0]!.login]).toEqual([
    expected,
    more.requireTls === true || more.implicitTls === true,
    expected.length > 0 ? 'u' : '',
  ])
})

it.each<[string, SMTPServerOptions, Partial<MailServer>, Partial<OutgoingMail>, string, RegExp]>([
  ['a wrong password', {}, { login: { ...login, password: 'x' } }, {}, 'UNAVAILABLE', /wrong password/],
  [
    'no STARTTLS though it is required',
    { disabledCommands: ['STARTTLS'] },
    { requireTls: true },
    {},
    'UNAVAILABLE',
    /STARTTLS/,
  ],
  ['PLAIN without TLS', { authMethods: ['PLAIN'] }, { host: 'localhost.', login }, {}, 'UNAVAILABLE', /unencrypted/],
  [
    'a certificate nobody signed',
    {},
    { requireTls: true, tls: { ...trusting, ca: '' } },
    {},
    'UNAVAILABLE',
    /certificate/,
  ],
  ['a CA that is none', {}, { requireTls: true, tls: { ...trusting, ca: 'x' } }, {}, 'CONFIG_INVALID', /CA cert/],
  ['an address that is none', {}, {}, { to: 'ops' }, 'BAD_REQUEST', /'to' is no address: "ops"/],
  ['two senders', {}, {}, { from: 'a@b, c@d' }, 'BAD_REQUEST', /exactly one 'from' address/],
  ['nobody takes it', {}, {}, { to: 'nobody@x' }, 'UNAVAILABLE', /no such user/],
])('%s', async (_, options, more, what, code, message) => {
  const { port, mails } = await serve(options)
  await expect(send(to(port, more), what)).rejects.toMatchObject({
    code,
    message: expect.stringMatching(message) as string,
  })
  expect(mails).toEqual([])
})

it('says who was refused when others got it', async () => {
  const { port, mails } = await serve()
  await expect(send(to(port), { to: 'a@b, nobody@x, later@x' })).resolves.toEqual({
    refused: ['nobody@x'],
    deferred: ['later@x'],
  })
  expect(mails[0]!.to).toEqual(['a@b'])
})

it('says who was refused when nobody got it', async () => {
  const { port } = await serve()
  const detail = { isContent: false, recipients: { refused: ['nobody@x'], deferred: ['later@x'] } }
  await expect(send(to(port), { to: 'nobody@x, later@x' })).rejects.toMatchObject({ code: 'UNAVAILABLE', detail })
})

it.each([
  [554, true],
  [451, false],
])('%d after the data is a refusal of the content: %s', async (responseCode, isContent) => {
  const { port } = await serve({
    onData: (stream, _, done) =>
      void stream.resume().on('end', () => done(Object.assign(new Error('no'), { responseCode }))),
  })
  await expect(send(to(port))).rejects.toHaveProperty('detail', { isContent })
})

it('a connection that breaks, and one that never answers, are failures; an abort ends the wait', async () => {
  const silent = createServer((socket) => {
    socket.on('error', () => {}).resume()
    if (hangsUp) socket.end('220 hello\r\n')
    else sockets.push(socket)
  })
  const sockets: Socket[] = []
  let hangsUp = true
  await new Promise<void>((resolve) => void silent.listen(0, '127.0.0.1', resolve))
  close = () => {
    for (const socket of sockets) socket.destroy()
    return new Promise((resolve) => silent.close(() => resolve()))
  }
  const { port } = silent.address() as AddressInfo
  await expect(send(to(port))).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  hangsUp = false
  await expect(mailWithin(100).send(mail, to(port), new Cancel())).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  const signal = new Cancel()
  const work = mailWithin(5_000).send(mail, to(port), signal)
  setTimeout(() => signal.cancel(), 50)
  await expect(work).rejects.toMatchObject({ code: 'QUERY_CANCELED' })
})

it.each([900, 901, 5_000])('keeps lines within the limit of SMTP if a word has %i characters', async (length) => {
  const { port, mails } = await serve()
  const text = `[FIRING:1] ${'https://a/?b='.padEnd(length, 'x')} end`
  await nodeMail().send(
    {
      ...mail,
      headers: [
        ['Subject', text],
        ['X-Own', `ü ${text}`],
      ],
      text,
      html: text,
    },
    to(port),
    new Cancel(),
  )
  expect(mails[0]!.text.split('\r\n').filter((line) => line.length > 998)).toEqual([])
  const subject = /^Subject: (.*)/m.exec(mails[0]!.text.replaceAll('\r\n ', ' '))![1]!
  const decoded = (word: string): string => decodeURIComponent(word.replaceAll('_', ' ').replaceAll('=', '%'))
  expect(subject.replace(/=\?UTF-8\?Q\?(.*?)\?= ?/g, (_, word: string) => decoded(word))).toBe(text)
})
