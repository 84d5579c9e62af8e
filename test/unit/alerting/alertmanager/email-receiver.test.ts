import { expect, it } from 'vitest'
import type { Notification, SendResult } from '../../../../src/alerting/alertmanager/notification.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import type { MailServer, OutgoingMail } from '../../../../src/core/ports/mail.ts'
import { notification } from '../../../support/alertmanager/notification.ts'
import { receiversOf, serviceWorld } from '../../../support/alertmanager/receiver.ts'

const global = {
  smtp_smarthost: 'mail:465',
  smtp_from: 'am@x',
  smtp_auth_username: 'u',
  smtp_auth_password_file: '/pass',
}

async function send(options: object, told: Partial<Notification> = {}, failure: PromhiveError | null = null) {
  const sent: { mail: OutgoingMail; server: MailServer }[] = []
  const mail = {
    send: (one: OutgoingMail, server: MailServer) => {
      sent.push({ mail: one, server })
      return failure === null ? Promise.resolve({ refused: [], deferred: [] }) : Promise.reject(failure)
    },
  }
  const { parts } = serviceWorld([], [], { '/pass': ' word\n' })
  const [one] = receiversOf({ email_configs: [{ to: 'ops@x', ...options }] }, global, { ...parts, mail })
  const result: SendResult = await one!.send(notification(told), new Cancel())
  return { result, ...sent[0]!, headers: Object.fromEntries(sent[0]!.mail.headers) }
}

it('fills in what global says', async () => {
  const { result, mail, server, headers } = await send({})
  expect(result).toEqual({ kind: 'sent' })
  expect(server).toMatchObject({ host: 'mail', port: 465, hello: 'localhost', implicitTls: true, requireTls: true })
  expect(server.login).toEqual({ user: 'u', identity: '', password: 'word', secret: '' })
  expect(headers).toEqual({ Subject: '[FIRING:2] Down ', To: 'ops@x', From: 'am@x' })
  expect([mail.from, mail.to, mail.text]).toEqual(['am@x', 'ops@x', ''])
  expect(mail.html).toContain('a &lt; b')
})

it('has headers of its own, each on one line', async () => {
  const { headers } = await send({ headers: { subject: 'x\nBcc: all@x', 'reply-to': '{{ .Status }}@x' } })
  expect(headers).toEqual({ Subject: 'x Bcc: all@x', To: 'ops@x', From: 'am@x', 'Reply-To': 'firing@x' })
})

it.each([
  ['daily', /^<alert-[0-9a-f]{16}-2026-01-02@alertmanager>$/],
  ['none', /^<alert-[0-9a-f]{16}-@alertmanager>$/],
])('threads by group: %s', async (thread_by_date, id) => {
  const { headers } = await send({ threading: { enabled: true, thread_by_date } })
  expect(headers['References']).toMatch(id)
  expect(headers['In-Reply-To']).toBe(headers['References'])
})

it.each([
  ['UNAVAILABLE', true],
  ['BAD_REQUEST', false],
  ['CONFIG_INVALID', false],
] as const)('%s: tried again is %s', async (code, retry) => {
  const { result } = await send({}, {}, new PromhiveError(code, 'why'))
  expect(result).toEqual({ kind: 'failed', retry, reason: 'other', message: 'why' })
})
