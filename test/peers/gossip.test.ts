// Our peer beside a stock Alertmanager: they find each other, and each has what the other was told. Files change hands
// both ways.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { openPeer } from '../../cluster/gossip/peer.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { nodeRandom } from '../../src/core/ports/node/random.ts'
import { nodeSockets } from '../../src/core/ports/node/sockets.ts'
import { defaultGossipOptions } from '../support/default-options.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { caCertificate, serverCertificate, serverKey } from '../support/certificates.ts'
import { draft, openNotifications, openSilences } from '../support/alertmanager/shared-state.ts'

/** Debian's name for it; ALERTMANAGER names another. */
const program = process.env['ALERTMANAGER'] ?? 'prometheus-alertmanager'
const missing = missingPrograms(program)

type StockSilence = { id: string; comment: string; status: { state: string } }

describe.skipIf(missing !== '')(`a stock Alertmanager${missing === '' ? '' : ` (${missing})`}`, () => {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-gossip-'))
  const running: Process[] = []
  afterAll(async () => {
    for (const process of running) if (!process.ended) await process.stop('SIGKILL')
    rmSync(directory, { recursive: true })
  })
  const clock = nodeClock()
  writeFileSync(join(directory, 'am.yml'), 'route: { receiver: none }\nreceivers: [{ name: none }]\n')

  async function start(
    data: string,
    cluster: readonly string[],
  ): Promise<{ process: Process; api: <T>(path: string, body?: object) => Promise<T> }> {
    const port = await freePort()
    const flags = [
      `--config.file=${join(directory, 'am.yml')}`,
      `--storage.path=${data}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    const process = new Process(program, [...flags, ...cluster])
    running.push(process)
    const api = async <T>(path: string, body?: object): Promise<T> => {
      const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
      return (
        await fetch(`http://127.0.0.1:${port}/api/v2/${path}`, body === undefined ? {} : post)
      ).json() as Promise<T>
    }
    await until('it answers', () => api('status'), 20_000)
    return { process, api }
  }
  const theirDraft = {
    matchers: [{ name: 'a', value: 'b', isRegex: false, isEqual: true }],
    startsAt: new Date().toISOString(),
    endsAt: '2100-01-01T00:00:00Z',
    createdBy: 'them',
    comment: 'theirs',
  }

  it('shares silences with our peer, small and large', { timeout: 60_000 }, async () => {
    const gossipPort = await freePort()
    const stock = await start(join(directory, 'stock'), [
      `--cluster.listen-address=127.0.0.1:${gossipPort}`,
      '--cluster.probe-interval=200ms',
    ])
    const before = await stock.api<{ silenceID: string }>('silences', theirDraft)
    const random = nodeRandom()
    const silences = openSilences(clock, { random })
    const log = openNotifications(clock)
    const metrics = new MetricsRegistry()
    const peer = await openPeer(
      {
        ...defaultGossipOptions,
        listenAddress: '127.0.0.1:0',
        peers: [`127.0.0.1:${gossipPort}`],
        probeIntervalMs: 200,
        settleTimeoutMs: 0,
      },
      { sockets: nodeSockets(), clock, random, logger: silentLogger, metrics, states: [silences, log] },
    )
    await peer.settled
    expect(silences.get(before.silenceID)).toMatchObject({ comment: 'theirs', matcherSets: [[equals('a', 'b')]] })
    expect(
      (await stock.api<{ cluster: { peers: { name: string }[] } }>('status')).cluster.peers.map(({ name }) => name),
    ).toEqual(peer.members().map(({ name }) => name))
    const ours = [
      await silences.set(draft(clock, { comment: 'ours' })),
      await silences.set(draft(clock, { comment: 'x'.repeat(5000) })),
    ]
    const after = await stock.api<{ silenceID: string }>('silences', { ...theirDraft, comment: 'y'.repeat(5000) })
    await until(
      'all is everywhere',
      async () => silences.get(after.silenceID) !== null && (await stock.api<StockSilence[]>('silences')).length === 4,
      5000,
    )
    await silences.expire(ours[0]!)
    await until(
      'an end is everywhere',
      async () => (await stock.api<StockSilence>(`silence/${ours[0]}`)).status.state === 'expired',
      5000,
    )
    // it has answered pings meanwhile, and nobody was suspected
    await clock.sleep(1000)
    expect(peer.members()).toHaveLength(2)
    expect(peer.missing()).toEqual([])
    await peer.close()
    await until(
      'it has left',
      async () => (await stock.api<{ cluster: { peers: object[] } }>('status')).cluster.peers.length === 1,
      5000,
    )
    expect(await stock.process.stop()).toBe(0)
    expect(stock.process.log).not.toMatch(/level=(warn|error)(?!.*join)/)
  })

  it('exchanges over 20 MiB of silences at once when joining', { timeout: 60_000 }, async () => {
    const count = 48
    const open = async (peerPort: number | null, silences = openSilences(clock, { random: nodeRandom() })) => {
      const port = await freePort()
      const peers = peerPort === null ? [] : [`127.0.0.1:${peerPort}`]
      const peer = await openPeer(
        { ...defaultGossipOptions, listenAddress: `127.0.0.1:${port}`, peers, settleTimeoutMs: 0 },
        {
          sockets: nodeSockets(),
          clock,
          random: nodeRandom(),
          logger: silentLogger,
          metrics: new MetricsRegistry(),
          states: [silences],
        },
      )
      onTestFinished(() => peer.close())
      await peer.settled
      return { port, silences }
    }
    const first = await open(null)
    for (let i = 0; i < count; i++) await first.silences.set(draft(clock, { comment: 'x'.repeat(500_000) }))

    const stockPort = await freePort()
    const flags = [`--cluster.listen-address=127.0.0.1:${stockPort}`, `--cluster.peer=127.0.0.1:${first.port}`]
    const stock = await start(join(directory, 'large'), flags)
    expect(await stock.api<StockSilence[]>('silences')).toHaveLength(count)
    for (const port of [stockPort, first.port]) expect((await open(port)).silences.count().active).toBe(count)
  })

  it('gossips over TLS with certificates on both sides', { timeout: 60_000 }, async () => {
    const files = { 'ca.pem': caCertificate, 'cert.pem': serverCertificate, 'key.pem': serverKey }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
    writeFileSync(
      join(directory, 'tls.yml'),
      `tls_server_config: { cert_file: cert.pem, key_file: key.pem, client_ca_file: ca.pem, client_auth_type: RequireAndVerifyClientCert }
tls_client_config: { cert_file: cert.pem, key_file: key.pem, ca_file: ca.pem }\n`,
    )
    const theirPort = await freePort()
    const ourPort = await freePort()
    const flags = [
      `--cluster.tls-config=${join(directory, 'tls.yml')}`,
      `--cluster.peer=127.0.0.1:${ourPort}`,
      '--cluster.probe-interval=200ms',
    ]
    const stock = await start(join(directory, 'tls'), [`--cluster.listen-address=127.0.0.1:${theirPort}`, ...flags])
    const random = nodeRandom()
    const silences = openSilences(clock, { random })
    const metrics = new MetricsRegistry()
    const serving = {
      cert: serverCertificate,
      key: serverKey,
      ca: caCertificate,
      requestCert: true,
      rejectUnauthorized: true,
    }
    const client = {
      ca: caCertificate,
      caFile: '',
      cert: serverCertificate,
      certFile: '',
      key: serverKey,
      keyFile: '',
      serverName: '',
      insecureSkipVerify: false,
      minVersion: '',
      maxVersion: '',
    } as const
    const cluster = {
      listenAddress: `127.0.0.1:${ourPort}`,
      peers: [`127.0.0.1:${theirPort}`],
      probeIntervalMs: 200,
      settleTimeoutMs: 0,
    }
    const peer = await openPeer(
      { ...defaultGossipOptions, ...cluster, tls: { server: () => serving, client } },
      { sockets: nodeSockets(), clock, random, logger: silentLogger, metrics, states: [silences] },
    )
    await peer.settled
    expect(peer.members()).toHaveLength(2)
    const ours = [
      await silences.set(draft(clock)),
      await silences.set(draft(clock)),
      await silences.set(draft(clock, { comment: 'x'.repeat(5000) })),
    ]
    const { silenceID } = await stock.api<{ silenceID: string }>('silences', theirDraft)
    await until(
      'all is everywhere',
      async () =>
        silences.get(silenceID) !== null && (await stock.api<StockSilence[]>('silences')).length === ours.length + 1,
      5000,
    )
    await clock.sleep(2000)
    expect(peer.members()).toHaveLength(2)
    await peer.close()
    expect(await stock.process.stop()).toBe(0)
    expect(stock.process.log).not.toMatch(/Suspect|failed fallback/i)
  })

  it('takes over our files, and we take over its', { timeout: 60_000 }, async () => {
    const data = join(directory, 'data')
    mkdirSync(data)
    const disk = nodeDisk()
    const silences = openSilences(clock, { file: { disk, path: join(data, 'silences') }, random: nodeRandom() })
    const ids = [await silences.set(draft(clock)), await silences.set(draft(clock))]
    await silences.expire(ids[1]!)
    // as after kill -9: changes were appended, nothing was written anew
    const stock = await start(data, ['--cluster.listen-address='])
    const listed = await stock.api<StockSilence[]>('silences')
    expect(Object.fromEntries(listed.map(({ id, status }) => [id, status.state]))).toEqual({
      [ids[0]!]: 'active',
      [ids[1]!]: 'expired',
    })
    const { silenceID } = await stock.api<{ silenceID: string }>('silences', theirDraft)
    expect(await stock.process.stop()).toBe(0)
    const again = openSilences(clock, { file: { disk, path: join(data, 'silences') }, random: nodeRandom() })
    expect(Array.from(again.all(), ({ id }) => id).sort()).toEqual([...ids, silenceID].sort())
    expect(again.get(ids[0]!)).toEqual(silences.get(ids[0]!))
    await Promise.all([again.close(), silences.close()])
  })
})
