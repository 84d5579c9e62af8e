// One table of addresses, certificates and credential files, run through every client of Promhive, and through the Go
// programs.
import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { parseNatsAddresses } from '../../cluster/nats/address.ts'
import { NatsLink } from '../../cluster/nats/link.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { defaultHttpClientOptions, defaultTlsOptions, type TlsOptions } from '../../src/core/model/http-options.ts'
import { parseAddress } from '../../src/core/model/net/address.ts'
import { nodeHttp } from '../../src/core/ports/node/http/http.ts'
import { nodeKafkaProducer } from '../../src/core/ports/node/kafka.ts'
import { nodeMail } from '../../src/core/ports/node/mail.ts'
import { nodeSockets } from '../../src/core/ports/node/sockets.ts'
import { rows, serveRow, writeCertificates, type Greeting, type Row } from '../support/net/connections.ts'
import { natsOptions } from '../support/nats/hive.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'

const { path: directory, remove } = temporaryDirectory()
afterAll(remove)

type Connect = (address: string, tls: TlsOptions) => Promise<unknown>
const timeoutMs = 20_000
const startTls: Greeting = { plain: ['220 ready', '250-hello\r\n250 STARTTLS', '220 go on'] }

const http: Connect = async (address, tls) => {
  const client = nodeHttp({ environment: {}, userAgent: 'test' }).client({ ...defaultHttpClientOptions, tls })
  onTestFinished(() => client.close())
  const request = () => client.request({ method: 'GET', url: `https://${address}/`, timeoutMs, bodyBytesMax: 0 })
  // The second connection could resume the session of the first, and so miss that the certificate has expired
  await request().catch(request)
}
const mail =
  (implicitTls: boolean): Connect =>
  (address, tls) =>
    nodeMail().send(
      { from: 'a@site.test', to: 'b@site.test', headers: [], sentAtMs: 0, text: 'x', html: '' },
      { ...parseAddress(address)!, hello: 'test', implicitTls, requireTls: true, tls, login: null },
      new AbortController().signal,
    )
const stream: Connect = async (address, tls) => {
  const opened = await nodeSockets().connect({ ...parseAddress(address)!, timeoutMs, tls })
  await opened.write(Uint8Array.of(1))
  await opened.read()
  opened.close()
}
const kafka: Connect = async (address, tls) => {
  const producer = nodeKafkaProducer({
    brokers: [address],
    topic: 't',
    clientId: 'c',
    acks: 'leader',
    compression: 'none',
    tls,
  })
  onTestFinished(() => producer.close())
  return (await producer.send(Uint8Array.of(1), []))?.message
}
const nats: Connect = (address, { caFile: ca, certFile: cert, keyFile: key }) =>
  NatsLink.open(
    natsOptions({ addresses: parseNatsAddresses(`tls://${address}`).servers }, 'h', { tls: { ca, cert, key } }),
  )

it('refuses an address that would be read as octal', () => {
  expect(() => parseNatsAddresses('127.0.0.010')).toThrow('without leading zeros')
})

describe.skipIf(missingPrograms('openssl') !== '')('connections', { timeout: 60_000 }, () => {
  beforeAll(() => writeCertificates(directory), 60_000)

  describe.each<[string, Connect, Greeting]>([
    ['HTTP and buckets', http, {}],
    ['mail with STARTTLS', mail(false), startTls],
    ['mail with implicit TLS', mail(true), { secure: '220 ready' }],
    ['gossip and ZooKeeper', stream, {}],
    ['Kafka', kafka, {}],
    ['NATS', nats, { plain: ['INFO {"version":"2.10.0","proto":1,"tls_required":true}'] }],
  ])('%s', (_, connect, greeting) => {
    // NATS has no setting for the server name
    it.each(rows.filter(({ serverName }) => connect !== nats || serverName === undefined))('$what', async (row) => {
      const { seen, address, tls } = await serveRow(directory, row, greeting)
      const message = String(await connect(address, { ...defaultTlsOptions, ...tls }).catch(messageOf))
      expect(seen, message).toMatchObject({ isAccepted: row.error === undefined, resumed: 0 })
      if (row.error !== undefined) expect(message).toMatch(row.error)
    })
  })

  type Target = Readonly<{ address: string; tls_config: object }>
  async function compare(
    all: readonly Row[],
    greeting: Greeting,
    start: (targets: Target[]) => Promise<unknown>,
  ): Promise<void> {
    const readable = all.filter(({ go }) => go !== 'unreadable')
    const servers = await Promise.all(readable.map((row) => serveRow(directory, row, greeting)))
    await start(
      servers.map(({ address, tls }) => ({
        address,
        tls_config: {
          ca_file: tls.caFile,
          cert_file: tls.certFile,
          key_file: tls.keyFile,
          server_name: tls.serverName,
        },
      })),
    )
    await until('all servers were tried', () => servers.every(({ seen }) => seen.hasEnded || seen.isAccepted), 50_000)
    expect(readable.filter(({ go, error }, i) => servers[i]!.seen.isAccepted !== (go ?? error === undefined))).toEqual(
      [],
    )
  }
  async function run(program: string, config: object, ...flags: string[]): Promise<string> {
    writeFileSync(`${directory}/config.yml`, JSON.stringify(config))
    const address = `127.0.0.1:${await freePort()}`
    const child = new Process(program, [
      `--config.file=${directory}/config.yml`,
      `--web.listen-address=${address}`,
      ...flags,
    ])
    onTestFinished(async () => void (await child.stop('SIGKILL')))
    return address
  }

  const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
  it.skipIf(missingPrograms(prometheus) !== '')('Prometheus scrapes as the table says', () =>
    compare(rows, {}, (targets) => {
      const scrape_configs = targets.map(({ address, tls_config }, i) => ({
        job_name: `j${i}`,
        scheme: 'https',
        tls_config,
        static_configs: [{ targets: [address] }],
      }))
      return run(
        prometheus,
        { global: { scrape_interval: '3s' }, scrape_configs },
        `--storage.tsdb.path=${directory}/data`,
      )
    }),
  )

  // Alertmanager 0.25 drops the brackets of a smarthost, and then cannot parse it
  const withoutIpv6 = rows.filter(({ host }) => !host?.startsWith('['))
  it.skipIf(missingPrograms('prometheus-alertmanager') !== '')('Alertmanager sends mail as the table says', () =>
    compare(withoutIpv6, startTls, async (targets) => {
      const email_configs = targets.map(({ address, tls_config }) => ({
        from: 'a@site.test',
        to: 'b@site.test',
        smarthost: address,
        tls_config,
      }))
      const config = { route: { receiver: 'mail', group_wait: '0s' }, receivers: [{ name: 'mail', email_configs }] }
      const address = await run(
        'prometheus-alertmanager',
        config,
        `--storage.path=${directory}/alerts`,
        '--cluster.listen-address=',
      )
      const alert = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '[{"labels":{"alertname":"A"}}]',
      }
      await until(
        'the alert is accepted',
        async () => (await fetch(`http://${address}/api/v2/alerts`, alert)).ok,
        30_000,
      )
    }),
  )
})
