// Services whose answer is late, cut short or unreadable, over real sockets. What they took must not be sent again.
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { afterAll, expect, it } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { nodeHttp } from '../../../../src/core/ports/node/http/http.ts'
import { notification } from '../../../support/alertmanager/notification.ts'
import { receiversOf } from '../../../support/alertmanager/receiver.ts'

const ends: (() => unknown)[] = []
afterAll(() => Promise.all(ends.map((end) => end())))

/** A server that says the same to everybody, and then hangs up unless it is to keep silent. */
async function serve(said: string, hangsUp = true): Promise<string> {
  const sockets = new Set<Socket>()
  const server = createServer((socket) => {
    sockets.add(socket)
    socket.on('error', () => {})
    socket.once('data', () => (hangsUp ? socket.end(said, 'latin1') : socket.write(said, 'latin1')))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  ends.push(() => (sockets.forEach((socket) => socket.destroy()), server.close()))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
}

const parts = {
  clock: nodeClock(),
  http: nodeHttp({ environment: {}, userAgent: 'test' }),
  mail: { send: () => Promise.reject(new Error('no mail here')) },
  files: { read: () => new Uint8Array() },
}
const send = (receiver: object): Promise<object> =>
  receiversOf(receiver, {}, parts)[0]!.send(notification(), new Cancel())
const webhook = (url: string): object => ({ webhook_configs: [{ url, timeout: '300ms' }] })
const ok = 'HTTP/1.1 200 OK\r\n'

it.each([
  ['half a body', `${ok}Content-Length: 10\r\n\r\nhi`],
  ['chunks without an end', `${ok}Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n`],
  ['gzip that is none', `${ok}Content-Encoding: gzip\r\nContent-Length: 4\r\n\r\nnone`],
  ['more than anybody reads', `${ok}Content-Length: 99999999999\r\n\r\n`],
])('a webhook that says 200 and %s has it', async (_, said) =>
  expect(await send(webhook(await serve(said)))).toEqual({ kind: 'sent' }),
)

it('so has one that never ends its answer', async () => {
  expect(await send(webhook(await serve(`${ok}Content-Length: 10\r\n\r\nhi`, false)))).toEqual({ kind: 'sent' })
})

it('one that hangs up before it has said anything may not have it', async () => {
  expect(await send(webhook(await serve('')))).toMatchObject({ kind: 'failed', retry: true })
})

it('an error page in another encoding is an answer too', async () => {
  const url = await serve('HTTP/1.1 503 X\r\nConnection: close\r\n\r\nDienst nicht verf\xfcgbar')
  const expected = {
    kind: 'failed',
    retry: true,
    reason: 'serverError',
    message: 'unexpected status code 503: Dienst nicht verf\ufffdgbar',
  }
  expect(await send(webhook(url))).toEqual(expected)
})

it('where the answer says whether it was taken, half of it is no success', async () => {
  const slack = { slack_configs: [{ api_url: await serve(`${ok}Content-Length: 10\r\n\r\nok`), channel: 'c' }] }
  expect(await send(slack)).toMatchObject({
    kind: 'failed',
    retry: true,
    message: expect.stringMatching(/^cannot read the answer: .*unexpected EOF$/),
  })
})

it('a message with status 200 and half a body may have arrived, so its end must be sent', async () => {
  const slack = { slack_configs: [{ api_url: await serve(`${ok}Content-Length: 10\r\n\r\nok`) }] }
  expect(await send(slack)).toMatchObject({ kind: 'failed', unsure: true })
})
