// More nodes die than there are replicas of a shard, or a split leaves a node alone.
// Who is left answers with what there is and says what is missing, keeps alerts that fire, and sees new outages.
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { afterAll, describe, expect, it } from 'vitest'
import { natsMissing, startNats, type NatsServers } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { AlertNotes, Writer } from '../support/hive/load.ts'
import { Exporter } from '../support/exporter.ts'
import { ServerHome, type Server } from '../support/server.ts'

const jobs = 12
/** Five series of each target: so many that every node lacks some, however their labels hash. */
const ofTargets = 'count({__name__=~"up|scrape_.+"})'

/** Passes connections on to a port of loopback, until it is cut. */
async function relay(port: number): Promise<{ address: string; cut: () => void }> {
  const sockets: Socket[] = []
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1')
    for (const socket of [near, far])
      sockets.push(socket.on('error', () => [near, far].forEach((one) => one.destroy())))
    near.pipe(far).pipe(near)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const cut = (): void => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, cut }
}

describe.skipIf(natsMissing)('hive', () => {
  const homes: ServerHome[] = []
  const nodes: Server[] = []
  const ends: (() => Promise<void>)[] = []
  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
    for (const home of homes) home.remove()
    await Promise.all(ends.map((end) => end()))
  })

  it('says what it lacks when more nodes die than there are replicas', async () => {
    const nats: NatsServers = await startNats()
    ends.push(() => nats.close())
    /** Jobs whose target answers with an error. */
    const down = new Set(['0'])
    const exporter = await Exporter.start((request, response) => {
      const job = new URL(request.url!, 'http://localhost').searchParams.get('job')!
      response.writeHead(down.has(job) ? 503 : 200, { 'content-type': 'text/plain' }).end('load 1\n')
    })
    const notes = await AlertNotes.start()
    ends.push(
      () => exporter.stop(),
      () => notes.stop(),
    )
    const scrapes = Array.from(
      { length: jobs },
      (_, n) => `- {job_name: '${n}', params: {job: ['${n}']}, static_configs: [{targets: ['${exporter.address}']}]}`,
    )
    const config = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
alerting: {alertmanagers: [{static_configs: [{targets: ['${notes.address}']}]}]}
rule_files: [rules.yml]
scrape_configs:
${scrapes.join('\n')}
`
    const rules = `groups:
${Array.from({ length: jobs }, (_, n) => `- {name: g${n}, rules: [{alert: down${n}, expr: 'up{job="${n}"} == 0'}, {alert: gone${n}, expr: 'absent(up{job="${n}"})', for: 3s}]}`).join('\n')}
`
    for (let n = 0; n < 3; n++) {
      const listen = `127.0.0.1:${await freePort()}`
      const flags = [
        `--cluster.nats=${nats.url}`,
        `--cluster.name=n${n}`,
        '--cluster.shards=8',
        '--rules.alert.resend-delay=5s',
      ]
      homes.push(new ServerHome({ config, files: { 'rules.yml': rules }, listen, flags }))
      nodes.push(await homes[n]!.start())
    }
    const [first] = nodes as [Server]
    const isTold = (name: string): boolean => notes.told.some((one) => one.name === name)
    await until(
      'the hive has settled',
      async () => (await first.api<{ settled: boolean }>('cluster')).settled,
      60_000,
      200,
    )
    await until('the first outage is told', () => isTold('down0'), 20_000)
    await until('all targets are seen', async () => (await first.value(ofTargets)) === 5 * jobs, 20_000)
    // they fire until the first scrape, and would rightly go on firing
    const gone = 'ALERTS{alertname=~"gone.*"}'
    const haveEnded = async (): Promise<boolean> =>
      (await first.value(`count(${gone} or count_over_time(${gone}[3s]))`)) === null
    await until('alerts of missing series have ended', haveEnded, 30_000)
    const killedMs = Date.now()
    await Promise.all(nodes.slice(1).map((node) => node.stop('SIGKILL')))

    const ask = async (more: string): Promise<{ status: number; count: number; warnings: string[] }> => {
      const response = await fetch(`${first.url}/api/v1/query?query=${encodeURIComponent(ofTargets)}${more}`)
      const { data, warnings = [] } = (await response.json()) as {
        data?: { result: { value: [number, string] }[] }
        warnings?: string[]
      }
      return { status: response.status, count: Number(data?.result[0]?.value[1] ?? 0), warnings }
    }
    // from the first moment on
    const { status, count, warnings } = await ask('&partial_response=true')
    expect(status).toBe(200)
    expect(count).toBeLessThan(5 * jobs)
    expect(warnings.join()).toMatch(
      /^partial response: the series of [1-7] of 8 shards are missing, because no node that has them answers$/,
    )
    expect((await ask('')).status).toBe(500)

    down.add('5').add('6').add('7')
    await until('new outages are told', () => ['down5', 'down6', 'down7'].every(isTold), 60_000)
    await until('their shards are read from the log', async () => (await first.value('count(up)')) === jobs, 20_000)
    const toldMs = notes.told.at(-1)!.atMs
    await until(
      'what fires is sent again',
      () => notes.told.some(({ name, atMs }) => name === 'down0' && atMs > toldMs),
      20_000,
    )
    // none of them ends, and none that tells of missing series begins; a busy machine may make other targets fail
    const since = notes.told.filter(({ atMs }) => atMs > killedMs)
    expect(since.filter(({ name, isOver }) => isOver && /^down[0567]$/.test(name))).toEqual([])
    expect(since.filter(({ name, isOver }) => !isOver && name.startsWith('gone'))).toEqual([])
  }, 180_000)

  it('warns on the one of two nodes that is partitioned from NATS and the other', async () => {
    const nats = await startNats()
    const ports = [await freePort(), await freePort()]
    const relays = await Promise.all([...ports, Number(new URL(nats.url).port)].map(relay))
    const cut = (): void => relays.forEach((one) => one.cut())
    ends.push(
      async () => cut(),
      () => nats.close(),
    )
    const two: Server[] = []
    for (const [n, url] of [nats.url, `nats://${relays[2]!.address}`].entries()) {
      const flags = [
        `--cluster.nats=${url}`,
        `--cluster.address=http://${relays[n]!.address}`,
        `--cluster.name=n${n}`,
        '--cluster.shards=2',
      ]
      const home = new ServerHome({
        config: '',
        listen: `127.0.0.1:${ports[n]}`,
        flags: [...flags, '--web.enable-remote-write-receiver'],
      })
      homes.push(home)
      two.push(await home.start())
      nodes.push(two[n]!)
    }
    const [first, apart] = two as [Server, Server]
    await until(
      'the hive has settled',
      async () => (await first.api<{ settled: boolean }>('cluster')).settled,
      60_000,
      200,
    )
    const writer = new Writer(
      'w',
      10,
      () => [first],
      () => first,
    )
    writer.start()
    await until('samples are written', () => writer.acknowledged >= 2, 20_000)
    cut()
    const before = writer.acknowledged
    await until('more samples are written', () => writer.acknowledged >= before + 3, 60_000)
    await writer.stop()

    const response = await fetch(`${apart.url}/api/v1/query?query=sum(count_over_time(written[1h]))`)
    const { data, warnings } = await response.json()
    expect(Number(data.result[0].value[1])).toBeLessThan(10 * writer.acknowledged)
    expect(warnings).toEqual([expect.stringContaining('because this part of the hive is cut off')])
    expect([await apart.metric('promhive_cluster_cut_off'), await first.metric('promhive_cluster_cut_off')]).toEqual([
      1, 0,
    ])
    expect(await first.value('sum(count_over_time(written[1h]))')).toBe(10 * writer.acknowledged)
  }, 180_000)
})
