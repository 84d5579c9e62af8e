// How much faster three nodes answer heavy queries than one. A machine of two cores cannot show it by the clock: what
// counts is the CPU time of the busiest node, which is what answers take where each node has a core to itself.
// All run on one core in turn, as two that work at the same time slow each other down.
// The nodes are asked in turn, as by a load balancer; and then one of them alone, which has the most to do: that is how
// much sooner a single answer comes. Only with BENCH=1.
import { expect, it, onTestFinished } from 'vitest'
import { cpuOf } from '../support/usage.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome, type Server } from '../support/server.ts'

const series = 10_000
const samples = 240
const stepMs = 15_000
const turns = 12
const warmTurns = 6
const queries = [
  'sum by (job) (rate(heavy[5m]))',
  'avg by (job) (max_over_time(heavy[10m]))',
  'topk(5, sum by (path) (increase(heavy[5m])))',
  'quantile by (job) (0.9, rate(heavy[5m]))',
]

it.skipIf(process.env['BENCH'] !== '1' || natsMissing)(
  'three nodes answer heavy queries twice as fast as one (skipped unless BENCH=1: it takes a minute)',
  async () => {
    const endMs = Math.floor(Date.now() / stepMs) * stepMs
    const startMs = endMs - samples * stepMs
    const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    const write = async ({ url }: Server): Promise<void> => {
      for (let from = 0; from < series; from += 500) {
        const written = Array.from({ length: 500 }, (_, i) => ({
          labels: [
            ['__name__', 'heavy'],
            ['job', `j${i % 10}`],
            ['n', String(from + i)],
            ['path', `/p${i % 100}`],
          ] as const,
          samples: Array.from(
            { length: samples },
            (_, n) => [n * ((i % 7) + 1) + (i % 3), startMs + n * stepMs] as const,
          ),
        }))
        const body = new Uint8Array(compressed(encodeV1(written)))
        const { status } = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })
        expect(status).toBe(204)
      }
    }
    const ask = async (server: Server, query: string): Promise<unknown> =>
      server.api('query_range', {
        query,
        start: String(startMs / 1000),
        end: String(endMs / 1000),
        step: '15',
        nocache: '1',
      })
    /**
     * By query, s of the lone server, and of each node when these are asked in turn. The lone one is asked in between,
     * so that whatever else the machine does falls on both. All are warm, as servers are after their first minute.
     */
    const costsOf = async (
      lone: Server,
      asked: readonly Server[],
      nodes: readonly Server[],
    ): Promise<(readonly [number, number[]])[]> => {
      const costs: (readonly [number, number[]])[] = []
      const all = [lone, ...nodes]
      for (const query of queries) {
        for (let turn = 0; turn < warmTurns; turn++) for (const one of [lone, ...asked]) await ask(one, query)
        const before = all.map(({ process }) => cpuOf(process.pid))
        for (let turn = 0; turn < turns; turn++) {
          await ask(lone, query)
          await ask(asked[turn % asked.length]!, query)
        }
        const [alone, ...each] = all.map(({ process }, i) => (cpuOf(process.pid) - before[i]!) / turns)
        costs.push([alone!, each])
      }
      return costs
    }
    const homes: ServerHome[] = []
    const started: Server[] = []
    onTestFinished(async () => {
      for (const { process } of started) if (!process.ended) await process.stop('SIGKILL')
      for (const home of homes) home.remove()
    })
    const start = async (...more: string[]): Promise<Server> => {
      const flags = ['--web.enable-remote-write-receiver', '--storage.workers=1', ...more]
      const home = new ServerHome({
        config: 'global: {}',
        listen: `127.0.0.1:${await freePort()}`,
        flags,
        wrap: () => ['taskset', '-c', '0'],
      })
      homes.push(home)
      started.push(await home.start())
      return started.at(-1)!
    }
    const lone = await start()
    await write(lone)
    const nats = await startNats()
    onTestFinished(() => nats.close())
    const nodes: Server[] = []
    for (const name of ['n1', 'n2', 'n3'])
      nodes.push(await start(`--cluster.nats=${nats.url}`, `--cluster.name=${name}`))
    const settled = async (): Promise<boolean> => (await nodes[0]!.api<{ settled: boolean }>('cluster')).settled
    await until('the hive has settled', settled, 60_000)
    await write(nodes[1]!)
    // for ten seconds after a move, nodes ask the servers how far the log goes;
    // snapshots of what was written follow when it has been quiet for a while
    await new Promise((resolve) => setTimeout(resolve, 35_000))
    const times = async (how: string, asked: readonly Server[]): Promise<number> => {
      let sum = 0
      let busiest = 0
      const ms = (seconds: number): string => (seconds * 1000).toFixed(0)
      for (const [i, [alone, each]] of (await costsOf(lone, asked, nodes)).entries()) {
        const most = Math.max(...each)
        sum += alone
        busiest += most
        console.log(
          `${how}, ${queries[i]}: alone ${ms(alone)} ms of CPU, three nodes ${each.map(ms).join(', ')}: ${(alone / most).toFixed(2)} times`,
        )
      }
      console.log(`${how}, all: ${(sum / busiest).toFixed(2)} times as fast with a core each`)
      return sum / busiest
    }
    const inTurn = await times('all asked in turn', nodes)
    for (const query of queries) expect(await ask(nodes[0]!, query)).toEqual(await ask(lone, query))
    await times('one asked', [nodes[0]!])
    expect(inTurn).toBeGreaterThan(2)
  },
  240_000,
)
