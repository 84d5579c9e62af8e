// Three nodes on a real nats-server under load: they join one after the other, the server is down, one node is killed
// with -9 and comes back, one drains. Every sample that was acknowledged is answered by every node afterwards.
import { readdirSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { serveKubernetes } from '../support/kubernetes/http.ts'
import { natsMissing, startNats, type NatsServers } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { Exporter } from '../support/exporter.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome, type Server } from '../support/server.ts'
import { Receiver } from '../../src/simulation/receiver.ts'

const series = 40
const jobs = 8
const config = (target: string, receiver: string): string => `
global: {scrape_interval: 1s, evaluation_interval: 1s}
remote_write: [{url: 'http://${receiver}/', queue_config: {batch_send_deadline: 1s}, write_relabel_configs: [{source_labels: [__name__], regex: m, action: keep}]}]
rule_files: [rules.yml]
scrape_configs:
${Array.from({ length: jobs }, (_, n) => `- {job_name: job${n}, static_configs: [{targets: ['${target}']}]}`).join('\n')}
`
const rules = `groups:
${Array.from({ length: jobs }, (_, n) => `- {name: g${n}, rules: [{record: seen, labels: {n: '${n}'}, expr: 'up{job="job${n}"}'}]}`).join('\n')}
`

describe.skipIf(natsMissing)('hive', () => {
  let nats: NatsServers
  let exporter: Exporter
  let receiver: Exporter
  const received = new Receiver(Date.now)
  const receivedOld = new Receiver(Date.now)
  const homes: ServerHome[] = []
  const nodes: (Server | null)[] = []

  beforeAll(async () => {
    nats = await startNats()
    exporter = await Exporter.text(() => 'load 1\n')
    const take = async (request: IncomingMessage): Promise<number> =>
      (request.url === '/old' ? receivedOld : received).take(await buffer(request), 'a node')
    receiver = await Exporter.start(
      (request, response) => void take(request).then((status) => response.writeHead(status).end()),
    )
  })
  afterAll(async () => {
    await Promise.all(nodes.map(async (node) => node?.stop('SIGKILL')))
    for (const home of homes) home.remove()
    await nats.close()
    await exporter.stop()
    await receiver.stop()
  })

  const start = async (number: number): Promise<Server> => {
    homes[number] ??= new ServerHome({
      config: config(exporter.address, receiver.address),
      files: { 'rules.yml': rules },
      listen: `127.0.0.1:${await freePort()}`,
      flags: [
        `--cluster.nats=${nats.url}`,
        `--cluster.name=n${number}`,
        '--cluster.shards=4',
        '--web.enable-remote-write-receiver',
        '--web.enable-admin-api',
      ],
    })
    return (nodes[number] = await homes[number].start())
  }
  const settled = (node: Server): Promise<unknown> =>
    until(
      'the hive has settled',
      async () => ((await node.api<{ settled: boolean }>('cluster')).settled ? true : null),
      60_000,
      200,
    )

  it('loses nothing that was acknowledged while nodes come, die and leave', async () => {
    const startMs = Date.now() - 60_000
    let ended = false
    let acknowledged = 0
    /** One sample of each series a step, to whichever node takes it. */
    const write = async (): Promise<void> => {
      for (let step = 1; !ended; step++) {
        const body = new Uint8Array(
          compressed(
            encodeV1(
              Array.from({ length: series }, (_, n) => ({
                labels: [
                  ['__name__', 'm'],
                  ['n', String(n)],
                ],
                samples: [[step, startMs + step]],
              })),
            ),
          ),
        )
        for (let tries = 0; ; tries++) {
          const node = nodes[(step + tries) % nodes.length]
          const status = await fetch(`${node?.url}/api/v1/write`, {
            method: 'POST',
            headers: { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' },
            body,
          }).then(
            ({ status }) => status,
            () => 0,
          )
          if (status === 204) break
          // what was under way when a node died may have been taken
          if (status === 400 && tries > 0) break
          await sleep(20)
        }
        acknowledged = step
        await sleep(5)
      }
    }
    onTestFinished(() => void (ended = true))
    const first = await start(0)
    const writing = write()
    await start(1)
    await start(2)
    await settled(first)
    for (const node of nodes) {
      const targets = await node!.api<{ activeTargets: unknown[] }>('targets')
      expect(targets.activeTargets).toHaveLength(jobs)
      expect((await node!.api<{ groups: unknown[] }>('rules')).groups).toHaveLength(jobs)
      await until('every rule has been evaluated', async () => (await node!.query('seen')).length === jobs)
      expect((await node!.query('seen')).map(({ value }) => value)).toEqual(new Array(jobs).fill(1))
    }
    // any node takes orders for targets and rule groups of all of them
    for (const [path, lists] of Object.entries({
      'targets/scrape?scrapePool=job': 'activeTargets',
      'rules/evaluate?group=g': 'groups',
    })) {
      const answers = Array.from({ length: jobs }, async (_, n) =>
        (await fetch(`${first.url}/api/promhive/${path}${n}`, { method: 'POST' })).json(),
      )
      const found = (await Promise.all(answers)).map(({ data }) => data[lists])
      expect(found.map(({ length }) => length)).toEqual(new Array(jobs).fill(1))
    }
    // all nodes know what is paused, whichever node took the order
    for (const duration of ['1m', '0']) {
      await fetch(`${first.url}/api/promhive/rules/pause?group=g0&duration=${duration}`, { method: 'POST' })
      const paused = nodes.map(async (node) =>
        (await node!.api('rules')).groups.filter(({ pausedUntil }) => pausedUntil !== undefined),
      )
      expect((await Promise.all(paused)).map((groups) => groups.map(({ name }) => name))).toEqual(
        nodes.map(() => (duration === '0' ? [] : ['g0'])),
      )
    }
    await nats.kill(0)
    const before = acknowledged
    await until('writes are taken without the servers', () => acknowledged > before + 5, 20_000)
    // and queries, and with them rules, see what came since
    const awayMs = Date.now()
    for (const node of nodes) {
      const isNew = async (expr: string): Promise<boolean> =>
        ((await node!.value(`min(timestamp(${expr}))`)) ?? 0) * 1000 > awayMs
      await until('scrapes are seen without the servers', () => isNew('load'), 20_000)
      await until('rules go on without the servers', () => isNew('seen'), 20_000)
    }
    await nats.restart(0)
    await nodes[1]!.stop('SIGKILL')
    nodes[1] = null
    await sleep(1_000)
    expect(await first.value('count(last_over_time(m[1h]))')).toBe(series)
    await start(1)
    await nodes[1].api('cluster/drain', { node: 'n2' }, { method: 'POST' })
    const isLeft = async (): Promise<boolean> =>
      (await first.api<{ nodes: { name: string; state: string }[] }>('cluster')).nodes.some(
        ({ name, state }) => name === 'n2' && state === 'left',
      )
    await until('the node has left', isLeft, 60_000, 200)
    await settled(first)
    ended = true
    await writing
    const shards = (await first.api<{ nodes: { name: string; shards: number }[] }>('cluster')).nodes.map((node) => [
      node.name,
      node.shards,
    ])
    expect(shards).toEqual([['n0', 4], ['n1', 4], ['n2', 0]]) // prettier-ignore
    expect(acknowledged).toBeGreaterThan(20)
    for (const node of nodes) {
      // what was kept is on its way for a moment
      await until(
        'everything is there',
        async () => (await node!.value('min(count_over_time(m[1h]))')) === acknowledged,
        30_000,
      )
      const found = await node!.query(`count_over_time(m[1h])`)
      expect(found.map(({ value }) => value)).toEqual(new Array(series).fill(acknowledged))
      const sums = await node!.query(`sum_over_time(m[1h])`)
      expect(new Set(sums.map(({ value }) => value))).toEqual(new Set([(acknowledged * (acknowledged + 1)) / 2]))
    }
    await until(
      'everything was sent',
      () => [...received.times.values()].every(({ size }) => size === acknowledged),
      30_000,
    )
    expect(received.times.size).toBe(series)
    expect(received.mixed).toEqual([])
  }, 240_000)

  it('is founded by a data directory, whose samples every node answers', async () => {
    const config = `remote_write: [{url: 'http://${receiver.address}/old', queue_config: {batch_send_deadline: 2s}}]`
    const home = new ServerHome({
      config,
      listen: `127.0.0.1:${await freePort()}`,
      flags: ['--web.enable-remote-write-receiver'],
    })
    homes.push(home)
    const startMs = Date.now() - 60_000
    const post = async (server: Server, step: number): Promise<void> => {
      const labels = (n: number) =>
        [
          ['__name__', 'old'],
          ['n', String(n)],
        ] as const
      const body = encodeV1(
        Array.from({ length: series }, (_, n) => ({ labels: labels(n), samples: [[step, startMs + step]] })),
      )
      const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
      const { status } = await fetch(`${server.url}/api/v1/write`, {
        method: 'POST',
        headers,
        body: new Uint8Array(compressed(body)),
      })
      expect(status).toBe(204)
    }
    const alone = await home.start()
    for (let step = 1; step <= 20; step++) await post(alone, step)
    await alone.stop('SIGKILL')
    const hive = [`--cluster.nats=${nats.url}`, '--cluster.hive=founded', '--web.enable-admin-api']
    const founder = await home.start(...hive)
    nodes.push(founder)
    for (let step = 21; step <= 30; step++) await post(founder, step)
    const other = new ServerHome({ config, listen: `127.0.0.1:${await freePort()}`, flags: hive })
    homes.push(other)
    const second = await other.start()
    nodes.push(second)
    await settled(founder)
    for (const node of [founder, second]) {
      expect((await node.query('count_over_time(old[1h])')).map(({ value }) => value)).toEqual(
        new Array(series).fill(30),
      )
    }
    for (const node of [founder, second]) {
      const { headStats } = await node.api<{ headStats: { numSeries: number } }>('status/tsdb')
      expect(headStats.numSeries).toBe(series)
    }
    const { name } = await second.api<{ name: string }>('admin/tsdb/snapshot', {}, { method: 'POST' })
    for (const one of [home, other]) expect(readdirSync(`${one.dataDirectory}/snapshots/${name}`)).not.toEqual([])
    // the first node had not sent all when it was killed
    await until('everything was sent', () => [...receivedOld.times.values()].every(({ size }) => size === 30), 30_000)
    expect(receivedOld.times.size).toBe(series)
    // what one node had is on the other as well
    await founder.stop('SIGKILL')
    await until(
      'the second node answers alone',
      async () => (await second.value('sum(count_over_time(old[1h]))').catch(() => null)) === series * 30,
      20_000,
    )
    // a lone node that joins later brings its samples along as well
    const late = new ServerHome({
      config,
      listen: `127.0.0.1:${await freePort()}`,
      flags: ['--web.enable-remote-write-receiver'],
    })
    homes.push(late)
    const lone = await late.start()
    for (let step = 31; step <= 40; step++) await post(lone, step)
    await lone.stop('SIGKILL')
    const kubernetes = await serveKubernetes({
      handler: () => ({ status: 200, body: Buffer.from('{"spec":{"replicas":1}}') }),
    })
    writeFileSync(`${late.dataDirectory}/kubeconfig`, kubernetes.kubeconfig)
    const pod = ['--cluster.name=p-1', '--cluster.stateful-set=monitoring/p']
    const third = await late.start(
      ...hive,
      ...pod,
      `--kubernetes.monitors.kubeconfig-file=${late.dataDirectory}/kubeconfig`,
    )
    nodes.push(third)
    for (const node of [second, third])
      await until(
        'every node has what the third one brought',
        async () => (await node.value('sum(count_over_time(old[1h]))').catch(() => null)) === series * 40,
        30_000,
      )
    // a pod that has been scaled away gives all it has to others before it ends. The dead founder cannot verify its
    // replicas, so that waits until it counts as lost, after a minute
    await third.stop('SIGTERM', 120_000)
    await kubernetes.close()
    const left = (await second.api<{ nodes: { name: string; state: string; shards: number }[] }>('cluster')).nodes
    expect(left.find(({ name }) => name === 'p-1')).toMatchObject({ state: 'left', shards: 0 })
  }, 240_000)
})
