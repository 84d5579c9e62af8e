// Alertmanager's remote procedures as clients of gRPC use them, with the answers that Alertmanager 0.35 gives to the
// same client.
import { createHash } from 'node:crypto'
import { Client, credentials, Metadata, status, type CallOptions, type ClientOptions } from '@grpc/grpc-js'
import protobuf from 'protobufjs'
import descriptor from 'protobufjs/ext/descriptor.js'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { caCertificate, serverCertificate, serverKey } from '../../support/certificates.ts'
import { startAlertmanager, type AlertmanagerRig } from '../../support/alertmanager/alertmanager.ts'

const yaml = 'route: {receiver: a}\nreceivers: [{name: a}]\n'
const health = '/grpc.health.v1.Health/Check'
const watch = '/grpc.health.v1.Health/Watch'
const getStatus = '/status.v3alpha.StatusService/GetStatus'

const same = (bytes: Buffer): Buffer => bytes
type Ended = readonly [messages: readonly string[], code: number, details: string]

/** @returns calls procedures with bytes. */
function clientOf(
  { url }: AlertmanagerRig,
  options: ClientOptions = {},
  secure = credentials.createInsecure(),
  metadata = new Metadata(),
) {
  const client = new Client(new URL(url).host, secure, options)
  return {
    client,
    ask: (path: string, message = '', how: CallOptions = {}): Promise<Ended> =>
      new Promise((resolve) => {
        const messages: string[] = []
        const call = client.makeServerStreamRequest(path, same, same, Buffer.from(message, 'latin1'), metadata, how)
        call.on('data', (bytes: Buffer) => messages.push(bytes.toString('latin1'))).on('error', () => {})
        call.on('status', ({ code, details }) => resolve([messages, code, details]))
      }),
  }
}

let rig: AlertmanagerRig
let client: ReturnType<typeof clientOf>
beforeAll(async () => {
  rig = await startAlertmanager(yaml)
  client = clientOf(rig)
})
afterAll(async () => {
  client.client.close()
  await rig.close()
})

const serving = '\x08\x01'
const longSymbol = 'x'.repeat(101)
it.each<[string, string, ...Ended]>([
  [health, '', [serving], status.OK, ''],
  [health, '\n\x1cstatus.v3alpha.StatusService', [serving], status.OK, ''],
  [health, '\n\x05n\xc3\xb6pe', [], status.NOT_FOUND, 'unknown service nöpe'],
  [health, '\n\x05n', [], status.INVALID_ARGUMENT, expect.stringContaining('unmarshal message') as string],
  [health, longSymbol, [], status.RESOURCE_EXHAUSTED, 'message size 101 is larger than configured max 100'],
  [getStatus, '', [expect.stringContaining('receiver: a') as string], status.OK, ''],
  [watch, '\n\x04nope', [], status.NOT_FOUND, 'unknown service nope'],
  ['/grpc.health.v1.Health/Nope', '', [], status.UNIMPLEMENTED, 'unknown Connect procedure'],
  ['/api/v2/status', '', [], status.UNIMPLEMENTED, 'unknown Connect procedure'],
])('%s %j', async (path, message, ...ended) => {
  expect(await client.ask(path, message)).toEqual(ended)
  // packed both ways
  const packing = clientOf(rig, { 'grpc.default_compression_algorithm': 2 })
  if (message !== longSymbol) expect(await packing.ask(path, message)).toEqual(ended)
  packing.client.close()
})

const { root: reflection } = protobuf.parse(`syntax = "proto3";
  message Request {
    string host = 1;
    oneof kind { string file_by_filename = 3; string file_containing_symbol = 4; Extension file_containing_extension = 5; string all_extension_numbers_of_type = 6; string list_services = 7; }
  }
  message Extension { string containing_type = 1; int32 extension_number = 2; }
  message Response {
    string valid_host = 1; Request original_request = 2; Files file_descriptor_response = 4; Numbers all_extension_numbers_response = 5;
    Services list_services_response = 6; Error error_response = 7;
  }
  message Files { repeated bytes file_descriptor_proto = 1; }
  message Numbers { string base_type_name = 1; }
  message Services { repeated Service service = 1; }
  message Service { string name = 1; }
  message Error { int32 error_code = 1; string error_message = 2; }`)
const input = reflection.lookupType('Request')
const output = reflection.lookupType('Response')

it.each(['v1', 'v1alpha'])(
  'reflection %s: which services there are, and what their messages look like',
  async (version) => {
    const call = client.client.makeBidiStreamRequest(
      `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
      same,
      same,
    )
    const ended = new Promise((resolve) => call.on('status', ({ code }) => resolve(code)))
    const answers = call[Symbol.asyncIterator]() as AsyncIterator<Buffer>
    const ask = async (message) => {
      call.write(Buffer.from(input.encode(message).finish()))
      return output.toObject(output.decode((await answers.next()).value as Buffer))
    }
    expect(await ask({ host: 'h', listServices: '' })).toEqual({
      validHost: 'h',
      originalRequest: { host: 'h', listServices: '' },
      listServicesResponse: { service: [{ name: 'status.v3alpha.StatusService' }] },
    })
    const filesOf = async (message): Promise<Uint8Array[]> =>
      ((await ask(message))['fileDescriptorResponse'] as { fileDescriptorProto: Uint8Array[] }).fileDescriptorProto
    const names = (files: readonly Uint8Array[]) =>
      files.map((bytes) => descriptor.FileDescriptorProto.decode(bytes).toJSON()['name'])
    const files = await filesOf({ fileContainingSymbol: 'status.v3alpha.StatusService' })
    expect(names(files)).toEqual(['status/v3alpha/status.proto', 'google/protobuf/timestamp.proto'])
    // byte for byte that of Alertmanager 0.35
    expect(createHash('sha256').update(files[0]!).digest('hex')).toBe(
      '779de0f41a3842d03ee5ac72cc28d1eb2946c88d5488955e5cb116ace7fe33e7',
    )
    for (const symbol of ['GetStatusResponse', 'ClusterStatus.State', 'ClusterStatus.STATE_READY', 'VersionInfo.build_date', 'StatusService.GetStatus'])
    expect(names(await filesOf({ fileContainingSymbol: `status.v3alpha.${symbol}` }))).toEqual(['status/v3alpha/status.proto']) // prettier-ignore
    expect(names(await filesOf({ fileByFilename: 'grpc/health/v1/health.proto' }))).toEqual([
      'grpc/health/v1/health.proto',
    ])
    const none = { errorResponse: { errorCode: 5, errorMessage: 'proto: not found' } }
    expect(await ask({ fileByFilename: 'nope.proto' })).toMatchObject(none)
    expect(await ask({ fileContainingExtension: { containingType: 'a.B', extensionNumber: 1 } })).toMatchObject(none)
    expect(await ask({ allExtensionNumbersOfType: 'status.v3alpha.VersionInfo' })).toMatchObject({
      allExtensionNumbersResponse: { baseTypeName: 'status.v3alpha.VersionInfo' },
    })
    call.end()
    expect(await ended).toBe(status.OK)
  },
)

it.each([
  ['streamIdleMs', status.DEADLINE_EXCEEDED],
  ['streamLifetimeMs', status.DEADLINE_EXCEEDED],
])('a stream lasts as long as %s says', async (name, code) => {
  const limited = await startAlertmanager(yaml, {}, '', { rpc: { [name]: 30, streamsMax: 1 } })
  const { ask, client: own } = clientOf(limited)
  const first = ask(watch)
  const second = ask(watch)
  expect((await second).slice(1)).toEqual([status.RESOURCE_EXHAUSTED, 'maximum concurrent streams reached'])
  expect((await first).slice(0, 2)).toEqual([[serving], code])
  // its place is free again
  expect((await ask(watch)).slice(0, 2)).toEqual([[serving], code])
  own.close()
  await limited.close()
})

it('a client that goes leaves nothing behind, whenever that is', async () => {
  const running = async () =>
    /stream_requests_in_flight{.*"Watch"} (\d+)/.exec(String((await rig.ask('GET', '/metrics')).body))?.[1]
  for (let turns = 0; turns < 12; turns++) {
    const call = client.client.makeServerStreamRequest(
      watch,
      same,
      same,
      Buffer.alloc(0),
      new Metadata(),
      turns % 2 === 0 ? { deadline: Date.now() + 1 } : {},
    )
    call.on('error', () => {})
    for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve))
    call.cancel()
  }
  await expect.poll(() => running()).toBe('0')
})

it('streams end with the server', async () => {
  const stopping = await startAlertmanager(yaml)
  const { ask, client: own } = clientOf(stopping)
  const watching = ask(watch)
  await ask(health)
  await stopping.close(30_000)
  expect((await watching).slice(0, 2)).toEqual([[serving], status.CANCELLED])
  own.close()
})

it('with TLS and a password', async () => {
  const secret = '$2b$04$CzEX4NJNK39iQMJAx24nIuSEnccsZ6dbc5Pns79SsylSMajytWvam'
  const tls = {
    cert: serverCertificate, certFile: '', key: serverKey, keyFile: '', clientCa: '', clientCaFile: '', clientAuth: 'NoClientCert', clientAllowedSans: null,
    minVersion: 'TLS12', maxVersion: 'TLS13', cipherSuites: [], curvePreferences: [], preferServerCipherSuites: true,
  } as const // prettier-ignore
  const options = { tls, http2: true, headers: {}, users: { alice: secret }, rateLimit: null }
  const files = { version: () => '1', read: () => new Uint8Array(), parse: () => options }
  const secure = await startAlertmanager(yaml, {}, '', { webConfig: { path: 'web.yml', files } })
  const channel = credentials.createSsl(Buffer.from(caCertificate))
  const metadata = new Metadata()
  const known = { 'grpc.ssl_target_name_override': 'localhost' }
  const stranger = clientOf(secure, known, channel)
  expect((await stranger.ask(health))[1]).toBe(status.UNAUTHENTICATED)
  metadata.set('authorization', `Basic ${btoa('alice:secret')}`)
  const alice = clientOf(secure, known, channel, metadata)
  expect(await alice.ask(health)).toEqual([[serving], status.OK, ''])
  for (const one of [stranger, alice]) one.client.close()
  await secure.close()
})
