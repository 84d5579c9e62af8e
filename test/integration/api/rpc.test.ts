// Alertmanager's remote procedures, as Alertmanager 0.35 answers them: asked with curl, and written down here.
import { Agent, request } from 'node:http'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ProtoReader } from '../../../protocols/remote/protobuf.ts'
import { startAlertmanager, type AlertmanagerRig } from '../../support/alertmanager/alertmanager.ts'

let rig: AlertmanagerRig
beforeAll(async () => {
  rig = await startAlertmanager('route: {receiver: a}\nreceivers: [{name: a}]\n', {}, 'https://mine')
})
afterAll(() => rig.close())

const status = '/api/status.v3alpha.StatusService/GetStatus'
const health = '/api/grpc.health.v1.Health/Check'
const json = { 'content-type': 'application/json' }
const said = (code: string, message: string) => ({ code, message: expect.stringContaining(message) as string })

it.each([
  ['POST', status, '{"new":1}', json, 200, { status: { cluster: { state: 'STATE_DISABLED' }, versionInfo: { version: '1' }, startTime: '2026-01-02T03:04:05Z', config: { original: expect.stringContaining('receiver: a') } } }],
  ['GET', `${status}?encoding=json&message=%7B%7D`, undefined, {}, 200, { status: { cluster: { state: 'STATE_DISABLED' } } }],
  ['GET', `${status}?encoding=json&message=e30&base64=1&connect=v1`, undefined, {}, 200, { status: {} }],
  ['GET', `${status}?encoding=json`, undefined, {}, 400, said('invalid_argument', 'missing message parameter')],
  ['GET', `${status}?encoding=json&message=%7B%7D&connect=v2`, undefined, {}, 400, said('invalid_argument', 'connect must be "v1": got "v2"')],
  ['GET', status, undefined, {}, 415, ''],
  ['POST', status, '', json, 400, said('invalid_argument', 'unmarshal message: zero-length payload is not a valid JSON object')],
  ['POST', status, '{', json, 400, said('invalid_argument', 'unmarshal message')],
  ['POST', status, '[]', json, 400, said('invalid_argument', 'unmarshal message')],
  ['POST', status, '{}', { 'content-type': 'text/plain' }, 415, ''],
  ['POST', status, '{}', { ...json, 'connect-protocol-version': '2' }, 400, said('invalid_argument', 'Connect-Protocol-Version must be "1": got "2"')],
  ['POST', status, '{}', { ...json, 'content-encoding': 'br' }, 501, said('unimplemented', 'unknown compression "br": supported encodings are gzip')],
  ['POST', status, `{${' '.repeat(100)}}`, json, 429, said('resource_exhausted', 'message size 102 is larger than configured max 100')],
  ['POST', health, '{}', json, 200, { status: 'SERVING_STATUS_SERVING' }],
  ['POST', health, '{"service":"status.v3alpha.StatusService"}', json, 200, { status: 'SERVING_STATUS_SERVING' }],
  ['POST', health, '{"service":"nope"}', json, 404, { code: 'not_found', message: 'unknown service nope' }],
])('%s %s %s %o: %i', async (method, path, body, headers, code, want) => {
  const answer = await rig.ask(method, path, body, headers)
  expect(answer.status).toBe(code)
  if (want === '') expect([answer.body, answer.headers.get('accept-post')]).toEqual(['', expect.stringContaining('application/proto')])
  else expect(answer.body).toMatchObject(want)
}) // prettier-ignore

const call = async (path: string, type: string, message: Uint8Array) => {
  const answer = await fetch(rig.url + path, {
    method: 'POST',
    headers: { 'content-type': type, origin: 'https://mine' },
    body: message.slice(),
  })
  return { answer, bytes: new Uint8Array(await answer.arrayBuffer()) }
}

it('messages may be protobuf', async () => {
  const { answer, bytes } = await call(status, 'application/proto', new Uint8Array(0))
  expect([answer.status, answer.headers.get('content-type'), answer.headers.get('cache-control')]).toEqual([
    200,
    'application/proto',
    'no-store',
  ])
  const reader = new ProtoReader(bytes)
  expect([reader.tag(), reader.readFieldEnd()]).toEqual([0x0a, bytes.length])
  expect([reader.tag(), reader.readFieldEnd() - reader.at, reader.tag(), reader.text()]).toEqual([0x0a, 3, 0x0a, '1'])
})

it('gRPC-Web: a message in its frame, and how it ended', async () => {
  const { answer, bytes } = await call(health, 'application/grpc-web+proto', new Uint8Array(5))
  expect(answer.headers.get('access-control-allow-origin')).toBe('https://mine')
  expect(Buffer.from(bytes).toString('latin1')).toBe('\0\0\0\0\x02\b\x01\x80\0\0\0\x10grpc-status: 0\r\n')
  const unknown = await call(health, 'application/grpc-web', Buffer.from('\0\0\0\0\x06\n\x04nöp', 'utf8'))
  const { headers } = unknown.answer
  expect(headers.get('content-type')).toBe('application/grpc-web')
  expect([headers.get('grpc-status'), headers.get('grpc-message')]).toEqual(['5', 'unknown service n%C3%B6p'])
  expect((await call(health, 'application/grpc-web', new Uint8Array(0))).answer.headers.get('grpc-status')).toBe('12')
  expect((await call(health, 'application/grpc-web', new Uint8Array(7))).answer.headers.get('grpc-status')).toBe('13')
})

it('a connection is used again after a message that was not read', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const ask = (message: Buffer) =>
    new Promise<unknown[]>((resolve, reject) => {
      const headers = { 'content-type': 'application/grpc-web' }
      const sent = request(rig.url + health, { method: 'POST', agent, headers }, (answer) => {
        answer.resume().on('end', () => resolve([answer.headers['grpc-status'], sent.reusedSocket]))
      })
      sent.on('error', reject).end(message)
    })
  const [large, huge] = [200_000, 1_000_000].map((bytes) => Buffer.alloc(bytes))
  for (const frame of [large, huge]) frame.writeUInt32BE(frame.length - 5, 1)
  expect([await ask(large), await ask(Buffer.alloc(5)), await ask(large)]).toEqual([
    ['8', false],
    [undefined, true],
    ['8', true],
  ])
  // beyond 256 KiB, the rest is not read and the connection is closed
  expect([(await ask(huge))[0], (await ask(Buffer.alloc(5)))[0]]).toEqual(['8', undefined])
  agent.destroy()
})

it('limits on time, bodies and responses apply', async () => {
  const rpc = { timeoutMs: 200, bodyBytesMax: 20, sendBytesMax: 50 }
  const limited = await startAlertmanager('route: {receiver: a}\nreceivers: [{name: a}]\n', {}, '', { rpc })
  const post = (path: string, body: string, headers = {}, isComplete = true) =>
    new Promise((resolve, reject) => {
      const sent = request(limited.url + path, { method: 'POST', headers: { ...json, ...headers } }, (response) =>
        resolve(response.toArray().then((chunks) => JSON.parse(chunks.join('')))),
      )
      sent.on('error', reject).write(body)
      if (isComplete) sent.end()
    })
  expect(await post(health, '{', {}, false)).toEqual(said('deadline_exceeded', 'context deadline exceeded'))
  expect(await post(health, '{', { 'connect-timeout-ms': '1' }, false)).toEqual(
    said('deadline_exceeded', 'context deadline exceeded'),
  )
  expect(await post(health, `{${' '.repeat(20)}}`)).toEqual(
    said('resource_exhausted', 'the body has more than 20 bytes'),
  )
  expect(await post(status, '{}')).toEqual(said('resource_exhausted', 'exceeds sendMaxBytes 50'))
  expect(String((await limited.ask('GET', '/metrics')).body)).toMatch(
    /unary_deadline_exceeded_total\{.*"Check"\} [12]$/m,
  )
  await limited.close()
})

it('calls are counted', async () => {
  const metrics = String((await rig.ask('GET', '/metrics')).body)
  const labels = 'service="grpc.health.v1.Health",procedure="Check",outcome="not_found"'
  expect(metrics).toMatch(
    new RegExp(`^alertmanager_api_connect_unary_request_duration_seconds_count\\{${labels}\\} [1-9]`, 'm'),
  )
  expect(metrics).toMatch(
    /^alertmanager_api_connect_unary_requests_in_flight\{service="status.v3alpha.StatusService",procedure="GetStatus"\} 0$/m,
  )
})
