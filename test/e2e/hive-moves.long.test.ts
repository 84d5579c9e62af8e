// A hive on three nats-servers whose nodes join, drain, die and come back, and whose servers fail, while 500 targets
// are scraped and samples are written. A lone node gets the same: every answer must be equal to its. LONG=1;
// hive.test.ts is the small one.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { cpuOf } from '../support/usage.ts'
import { AlertNotes, Targets, Writer } from '../support/hive/load.ts'
import { natsMissing, startNats, type NatsServers } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const isLong = process.env['LONG'] === '1'
const targetCount = 500
const lines = 10
const intervalMs = 15_000
const writerCount = 4
const seriesOfWriter = 50
/** How long the servers of the hive are down, in part and altogether. */
const awayMs = Number(process.env['AWAY_SECONDS'] ?? 120) * 1000

const config = (by: string, targets: Targets, alerts: AlertNotes): string => `
global: {scrape_interval: 15s, evaluation_interval: 5s}
rule_files: [rules.yml]
${by === 'hive' ? `alerting: {alertmanagers: [{static_configs: [{targets: ['${alerts.address}']}]}]}` : ''}
scrape_configs:
- job_name: load
  params: {by: [${by}]}
  static_configs: [{targets: [${Array.from({ length: targetCount }, (_, n) => `'${n}'`).join(',')}]}]
  relabel_configs:
  - {source_labels: [__address__], target_label: __param_t}
  - {source_labels: [__address__], target_label: instance}
  - {target_label: __address__, replacement: '${targets.address}'}
`
const rules = `groups:
- name: alerts
  rules: [{alert: Always, expr: 'vector(1)'}, {alert: Loaded, expr: 'sum(load) > 0'}, {alert: Away, expr: 'count(last_over_time(load{line="0"}[1m])) < count(last_over_time(load{line="0"}[1m] offset 1m))'}]
${Array.from({ length: 8 }, (_, n) => `- {name: g${n}, rules: [{record: loaded, labels: {n: '${n}'}, expr: 'sum(load{line="${n}"})'}]}`).join('\n')}
`
/** Asked at the time of the newest sample that all have acknowledged. */
const questions = [
  'sum by (writer) (written)',
  'count_over_time(written[30s])',
  'sum(increase(written[1m]))',
  'avg_over_time(written{n=~"1.*"}[45s])',
  'sort(topk(5, sum by (n) (written)))',
  'written{n="7"} offset 5s',
  'sum by (writer) (max_over_time(written[40s]) - min_over_time(written[40s]))',
]

describe.skipIf(!isLong || natsMissing !== '')(
  'a hive on the move (skipped unless LONG=1: it takes a quarter of an hour)',
  () => {
    let nats: NatsServers
    let targets: Targets
    let alerts: AlertNotes
    let lone: Server
    const homes: ServerHome[] = []
    const nodes = new Map<number, Server>()
    const writers: Writer[] = []
    const asked = { equal: 0, failed: 0, slowestMs: 0, failures: new Set<string>(), different: [] as string[] }
    let isAsking = true
    let asking: Promise<void> = Promise.resolve()
    const startMs = Date.now()
    const say = (text: string): void => {
      console.log(`${((Date.now() - startMs) / 1000).toFixed(0).padStart(4)} s  ${text}`)
    }

    beforeAll(async () => {
      nats = await startNats({ servers: 3 })
      targets = await Targets.start(lines)
      alerts = await AlertNotes.start()
      const home = new ServerHome({
        config: config('lone', targets, alerts),
        files: { 'rules.yml': rules },
        flags: ['--web.enable-remote-write-receiver'],
      })
      homes.push(home)
      lone = await home.start()
    }, 60_000)
    afterAll(async () => {
      isAsking = false
      await asking
      for (const writer of writers) await writer.stop()
      await Promise.all([lone, ...nodes.values()].map((node) => node?.stop('SIGKILL')))
      for (const [number, node] of nodes) {
        const problems = node.log.split('\n').filter((line) => /level=(WARN|ERROR)/i.test(line))
        if (problems.length > 0) console.log(`n${number} said\n${[...new Set(problems)].slice(0, 60).join('\n')}`)
      }
      for (const home of homes) home.remove()
      await nats.close()
      await targets.stop()
      await alerts.stop()
    }, 60_000)

    const start = async (number: number): Promise<Server> => {
      homes[number] ??= new ServerHome({
        config: config('hive', targets, alerts),
        files: { 'rules.yml': rules },
        listen: `127.0.0.1:${await freePort()}`,
        flags: [
          `--cluster.nats=${nats.addresses.map((address) => `nats://${address}`).join(',')}`,
          `--cluster.name=n${number}`,
          '--web.enable-remote-write-receiver',
          '--web.enable-admin-api',
        ],
      })
      const node = await homes[number].start()
      nodes.set(number, node)
      return node
    }
    const any = (): Server => [...nodes.values()][0]!
    type Status = { settled: boolean; nodes: { name: string; state: string; shards: number; workPercent: number }[] }
    const settled = async (what: string): Promise<void> => {
      const beganMs = performance.now()
      await until(
        'the hive has settled',
        async () => ((await any().api<Status>('cluster')).settled ? true : null),
        180_000,
        200,
      )
      say(`${what}: settled after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
    }
    /** Compares answers until the end. One that fails is counted; one that differs is wrong. */
    const ask = async (): Promise<void> => {
      for (let turn = 0; isAsking; turn++) {
        const query = questions[turn % questions.length]!
        const timeMs = Math.min(...writers.map(({ newestMs }) => newestMs))
        const hive = [...nodes.values()][turn % nodes.size]!
        const sorted = (samples: readonly unknown[]): string =>
          samples
            .map((sample) => JSON.stringify(sample))
            .sort()
            .join('\n')
        const beganMs = performance.now()
        try {
          const answer = sorted(await hive.query(query, timeMs))
          asked.slowestMs = Math.max(asked.slowestMs, performance.now() - beganMs)
          const wanted = sorted(await lone.query(query, timeMs))
          if (answer === wanted) asked.equal++
          else {
            const wrong = answer.split('\n').filter((line) => !wanted.includes(line))
            const missing = wanted.split('\n').filter((line) => !answer.includes(line))
            asked.different.push(
              `${query} @${timeMs}: has ${wrong.slice(0, 2).join(' ')} (${wrong.length}), lacks ${missing.slice(0, 2).join(' ')} (${missing.length})`,
            )
            say(`DIFFERENT at ${hive.url}: ${asked.different.at(-1)}`)
          }
        } catch (thrown) {
          asked.failed++
          const { message, cause } = thrown as Error
          asked.failures.add(
            `${query.slice(0, 20)} ${message.slice(0, 200)} ${cause instanceof Error ? cause.message : ''}`,
          )
        }
        await sleep(100)
      }
    }
    const report = (what: string, sinceMs: number): void => {
      const taken = writers.map(({ slowestMs }) => Math.round(slowestMs))
      const alertGap = longestGap(
        alerts.told.filter(({ name, atMs }) => name === 'Always' && atMs >= sinceMs).map(({ atMs }) => atMs),
        sinceMs,
      )
      say(
        `${what}: longest wait of a target ${(targets.longestWaitMs(sinceMs) / 1000).toFixed(1)} s, slowest write ${Math.max(...taken)} ms, ` +
          `answers equal ${asked.equal}, different ${asked.different.length}, failed ${asked.failed}, slowest ${Math.round(asked.slowestMs)} ms, ` +
          `longest silence of alerts ${(alertGap / 1000).toFixed(0)} s`,
      )
      for (const failure of asked.failures) say(`  failed: ${failure}`)
      asked.failures.clear()
      asked.slowestMs = 0
      for (const writer of writers) writer.slowestMs = 0
    }
    const checkAll = async (): Promise<void> => {
      for (const [number, node] of nodes) {
        for (const [i, { acknowledged, newestMs }] of writers.entries()) {
          const wanted = new Array(seriesOfWriter).fill(acknowledged)
          const counts = async (): Promise<number[]> =>
            (await node.query(`count_over_time(written{writer="w${i}"}[2h])`, newestMs)).map(({ value }) => value)
          // what a node kept is on its way for a moment
          await until(
            'all is there',
            async () => JSON.stringify(await counts()) === JSON.stringify(wanted),
            60_000,
            500,
          ).catch(() => {})
          expect(await counts(), `writer ${i} on n${number}`).toEqual(wanted)
        }
      }
    }

    it('answers as a lone node does, whoever comes and goes', async () => {
      await start(1)
      for (let i = 0; i < writerCount; i++) {
        const writer = new Writer(
          `w${i}`,
          seriesOfWriter,
          () => [...nodes.values()],
          () => lone,
        )
        writers.push(writer)
        writer.start()
      }
      await until('everything is scraped', async () => (await any().value('count(up == 1)')) === targetCount, 60_000)
      await until('by the lone node too', async () => (await lone.value('count(up == 1)')) === targetCount, 60_000)
      await until(
        'and has been for a while',
        async () => (await any().value('count(count_over_time(up[1m]) > 2)')) === targetCount,
        60_000,
      )
      asking = ask()
      let sinceMs = Date.now()
      await start(2)
      await settled('a second node joins')
      await start(3)
      await settled('a third node joins')
      report('joined', sinceMs)

      sinceMs = Date.now()
      await any().api('cluster/drain', { node: 'n3' }, { method: 'POST' })
      await settled('a node drains')
      report('drained', sinceMs)
      await any().api('cluster/restore', { node: 'n3' }, { method: 'POST' })
      await settled('it is taken back')

      sinceMs = Date.now()
      const killed = nodes.get(2)!
      nodes.delete(2)
      await killed.stop('SIGKILL')
      const before = new Map([...targets.times].map(([target, times]) => [target, times.length]))
      await until(
        'all targets are scraped without it',
        () => [...targets.times].every(([target, { length }]) => length > before.get(target)!),
        30_000,
      )
      say(`a node is killed: every target was scraped again within ${((Date.now() - sinceMs) / 1000).toFixed(1)} s`)
      await sleep(20_000)
      report('killed', sinceMs)
      const takeoverMs = targets.longestWaitMs(sinceMs)
      await start(2)
      await settled('it comes back')
      await sleep(20_000)
      report('back', sinceMs)
      expect(takeoverMs).toBeLessThan(10_000 + intervalMs)
      await evenLoad()
      await checkAll()
      expect(asked.different).toEqual([])
    }, 900_000)

    it('goes on when its servers fail', async () => {
      let sinceMs = Date.now()
      const leader = await leaderOf()
      say(`nats-server ${leader} leads JetStream`)
      await nats.kill(leader)
      await sleep(30_000)
      report('the leader of JetStream is killed', sinceMs)
      await nats.restart(leader)
      await sleep(20_000)
      report('it is back', sinceMs)

      sinceMs = Date.now()
      await Promise.all([nats.kill(0), nats.kill(1)])
      await sleep(awayMs)
      report('two of three servers are away', sinceMs)
      await Promise.all([nats.restart(0), nats.restart(1)])
      await sleep(30_000)
      report('they are back', sinceMs)
      await checkAll()

      sinceMs = Date.now()
      await Promise.all([0, 1, 2].map((server) => nats.kill(server)))
      await sleep(awayMs * 1.5)
      report('all servers are away', sinceMs)
      await Promise.all([0, 1, 2].map((server) => nats.restart(server)))
      await sleep(30_000)
      report('they are back', sinceMs)
      await settled('the hive')
      isAsking = false
      await asking
      for (const writer of writers) await writer.stop()
      await checkAll()
      await checkGaps()
      await evenLoad()
      say(
        `written: ${writers.map(({ acknowledged }) => acknowledged).join()} samples of each series; answers of HTTP ${JSON.stringify(writers.map(({ statuses }) => [...statuses]))}`,
      )
      const over = alerts.told.filter(({ isOver }) => isOver)
      expect(over).toEqual([])
      expect(alerts.told.filter(({ name }) => name === 'Away')).toEqual([])
      expect(asked.different).toEqual([])
    }, 1_800_000)

    async function leaderOf(): Promise<number> {
      const names = await Promise.all(
        [0, 1, 2].map((server) => {
          const lines =
            nats
              .log(server)
              .split('\n')
              .findLast((line) => /new metadata leader|new meta leader/i.test(line)) ?? ''
          return lines
        }),
      )
      const self = names.findIndex((line) => /Self is new/i.test(line))
      return self >= 0 ? self : Number(/leader: n(\d)/.exec(names.join('\n'))?.[1] ?? 0)
    }

    /** Slots of the scraped series: what lies between two samples, and in which series it is more than a slot. */
    async function checkGaps(): Promise<void> {
      const seconds = Math.floor((Date.now() - startMs) / 1000)
      const found = await any().samples(`up[${seconds}s]`)
      const gaps = found.flatMap(({ metric, values }) =>
        values
          .slice(1)
          .flatMap(([timeMs], i) =>
            timeMs - values[i]![0] > intervalMs * 1.5
              ? [{ instance: metric['instance'], fromMs: values[i]![0], ms: timeMs - values[i]![0] }]
              : [],
          ),
      )
      const double = found.flatMap(({ values }) =>
        values.slice(1).filter(([timeMs], i) => timeMs - values[i]![0] < intervalMs / 2),
      )
      const byTime = Map.groupBy(gaps, ({ fromMs }) => Math.round((fromMs - startMs) / 10_000) * 10)
      say(
        `series with gaps: ${new Set(gaps.map(({ instance }) => instance)).size}; longest ${Math.max(0, ...gaps.map(({ ms }) => ms))} ms; twice in a slot: ${double.length}`,
      )
      for (const [second, some] of byTime)
        say(`  at ${second} s: ${some.length} gaps, longest ${Math.max(...some.map(({ ms }) => ms))} ms`)
      expect(Math.max(0, ...gaps.map(({ ms }) => ms))).toBeLessThan(10_000 + intervalMs)
    }

    /** Over two scrape intervals, in which each target has its turn twice. */
    async function evenLoad(): Promise<void> {
      const used = (): Promise<[cpu: number, scrapes: number][]> =>
        Promise.all([...nodes.values()].map(async (node) => [cpuOf(node.process.pid), await scrapedBy(node)]))
      const before = await used()
      await sleep(intervalMs * 2)
      const since = (await used()).map(([cpu, scrapes], i) => [cpu - before[i]![0], scrapes - before[i]![1]] as const)
      const scraped = since.map(([, scrapes]) => scrapes)
      const { nodes: all } = await any().api<Status>('cluster')
      say(
        `load: scrapes ${scraped.join()}, shards ${all.map(({ shards }) => shards).join()}, CPU ${since.map(([cpu]) => cpu.toFixed(1)).join()} s`,
      )
      const mean = scraped.reduce((sum, one) => sum + one, 0) / scraped.length
      for (const one of scraped) expect(Math.abs(one - mean) / mean).toBeLessThan(0.1)
    }
    async function scrapedBy(node: Server): Promise<number> {
      const text = await (await fetch(`${node.url}/metrics`)).text()
      return [...text.matchAll(/^prometheus_target_interval_length_seconds_count\S* (\S+)$/gm)].reduce(
        (sum, [, value]) => sum + Number(value),
        0,
      )
    }
  },
)

function longestGap(times: readonly number[], fromMs: number): number {
  const all = [fromMs, ...times, Date.now()]
  return Math.max(...all.slice(1).map((time, i) => time - all[i]!))
}
