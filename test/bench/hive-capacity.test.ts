// Whether more nodes buy capacity. A small machine cannot show this by the clock, so this compares the CPU seconds and
// the memory of a hive's busiest node with those of a lone node, both above idle. They scrape the same made-up
// Kubernetes cluster, and then also evaluate the rules of kube-prometheus and serve its dashboards. Only with BENCH=1
// and RULES.
//
//   RULES       a folder with the rule files of kube-prometheus        SERIES    number of scraped series (1,000,000)
//   DASHBOARDS  a folder with its dashboards (those of the chart)      NODES     numbers of nodes (1,3,8)
//   INTERVAL    seconds between scrapes (30)                          LAUNCHER  the program of another built checkout
import { readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { MeasuredNodes, nodeCounts } from '../support/hive/measured.ts'
import { panelQueries } from '../support/kubernetes/cluster-load.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import { root } from '../support/server.ts'

const { env } = process
const intervalSeconds = Number(env['INTERVAL'] ?? 30)
const parts = 4
const graphSeconds = 60
const stepsOfGraph = 60

function configOf(jobs: readonly string[], directory: string): object {
  const interval = `${intervalSeconds}s`
  const files = (i: number) => [{ files: [join(directory, `${i}.json`)] }]
  return {
    // Rules are evaluated on request, so that every system does the same work however slow the machine is
    global: { scrape_interval: interval, scrape_timeout: interval, evaluation_interval: '1w' },
    rule_files: [resolve(env['RULES'], '*.yaml')],
    scrape_configs: jobs.map((job_name, i) => ({ job_name, honor_labels: true, file_sd_configs: files(i) })),
  }
}

/** Works through the items, three at a time. */
async function inTurn<T>(items: readonly T[], work: (item: T, i: number) => Promise<unknown>): Promise<void> {
  const left = items.entries()
  await Promise.all(
    [1, 2, 3].map(async () => {
      for (const [i, item] of left) await work(item, i)
    }),
  )
}

/** Sends the queries to the nodes in turn, as a load balancer does. Returns the number of series in all results. */
async function openDashboards({ nodes }: MeasuredNodes, queries): Promise<number> {
  let series = 0
  const end = Math.floor(Date.now() / 1_000)
  const range = { start: String(end - graphSeconds), end: String(end), step: String(graphSeconds / stepsOfGraph) }
  await inTurn(queries, async ({ query, instant }, i) => {
    const node = nodes[i % nodes.length]
    const { result } = await (instant
      ? node.api('query', { query, time: range.end })
      : node.api('query_range', { query, ...range, nocache: '1' }))
    series += result.length
  })
  return series
}

/** Each group runs on the node that owns it. */
function evaluateRules({ nodes }: MeasuredNodes, groups: readonly string[]): Promise<void> {
  return inTurn(groups, async (group, i) => {
    const response = await fetch(`${nodes[i % nodes.length].url}/api/promhive/rules/evaluate?group=${group}`, {
      method: 'POST',
    })
    expect(response.status, await response.text()).toBe(200)
  })
}

const shown = (numbers: readonly number[], digits = 2): string => numbers.map((one) => one.toFixed(digits)).join(' ')

it.skipIf(env['BENCH'] !== '1' || env['RULES'] === undefined || natsMissing)(
  'the busiest node of a hive does less than a lone node (skipped unless BENCH=1 and RULES names a folder: it takes 18 minutes)',
  async () => {
    const targets = clusterTargets(Number(env['SERIES'] ?? 1_000_000))
    const series = targets.reduce((sum, { lines }) => sum + lines.length, 0)
    const folder = env['DASHBOARDS'] ?? join(root, 'charts/promhive/dashboards')
    const queries = readdirSync(folder).flatMap((name) =>
      name.endsWith('.json') ? panelQueries(join(folder, name)) : [],
    )
    const turns = targets.map(() => 0)
    let samples = 0
    const exporter = await Exporter.start(({ url }, response) => {
      const number = Number(url.split('=')[1])
      const turn = turns[number]++
      let text = ''
      for (const line of targets[number].lines) text += `${line.series}${line.value + line.growth * turn}\n`
      samples += targets[number].lines.length
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(text)
    })
    const jobs = [...new Set(targets.map(({ job }) => job))]
    const groupsOf = (name: string) =>
      targets.flatMap(({ job, labels }, i) =>
        job === name ? { targets: [exporter.address], labels: { ...labels, __param_target: `${i}` } } : [],
      )
    const system = new MeasuredNodes()
    onTestFinished(() => system.stop().then(() => exporter.stop()))
    console.log(`${series} series of ${targets.length} targets, ${queries.length} queries of dashboards`)

    const busiest = []
    for (const count of nodeCounts) {
      await system.start(count)
      const say = (text: string): void => console.log(`${count} nodes, ${text}`)
      await system.configure(configOf(jobs, system.discovered))
      turns.fill(0)
      // Gradually, because all nodes share this machine. If their acks were late, they would spool records, which takes
      // much memory
      for (let part = 1; part <= parts; part++) {
        system.discover(jobs.map((job) => JSON.stringify(groupsOf(job).filter((_, i) => i % parts < part))))
        if (part < parts) await sleep(intervalSeconds * 500)
      }
      await until('all targets have been scraped twice', () => turns.every((turn) => turn >= 2), 600_000, 1_000)
      // Followers apply their records up to ten seconds later
      await sleep(10_000)
      samples = 0
      const ingest = await system.measure(() => sleep(2 * intervalSeconds * 1_000))
      const perSample = ingest.cpu.map((seconds) => seconds / samples)
      const megabytes = system.megabytes()
      const [ofNodes, ofNats] = [perSample, [ingest.nats / samples]].map((list) =>
        shown(list.map((seconds) => seconds * 1e6)),
      )
      say(`ingest of ${samples} samples: ${ofNodes} µs for each; NATS ${ofNats}; seconds by thread: ${ingest.threads}`)
      say(`memory: ${shown(megabytes, 0)} MB`)
      expect(await system.nodes[0].value('sum(scrape_samples_scraped)')).toBe(series)

      const groupsNow = async () => (await system.nodes[0].api('rules', { exclude_alerts: 'true' })).groups
      const groups = (await groupsNow()).map(({ name }) => name)
      /** Scrapes continue meanwhile, and are subtracted. */
      const costOf = async (what: string, work: () => Promise<unknown>): Promise<number[]> => {
        samples = 0
        const { cpu, seconds, threads } = await system.measure(work)
        const own = cpu.map((used, i) => used - perSample[i] * samples)
        say(`${what}: ${shown(own)} CPU seconds in ${seconds.toFixed(0)} s; with ingest, by thread: ${threads}`)
        return own
      }
      await costOf('warming up', () => evaluateRules(system, groups).then(() => openDashboards(system, queries)))
      const rules = await costOf('rules', () => evaluateRules(system, groups))
      const dashboards = await costOf('dashboards', async () =>
        say(`dashboards show ${await openDashboards(system, queries)} series`),
      )
      const both = rules.map((seconds, i) => seconds + dashboards[i])
      busiest.push({
        count,
        ingest: Math.max(...perSample),
        memory: Math.max(...megabytes),
        queries: Math.max(...both),
      })
      const failed = (await groupsNow()).flatMap((group) => group.rules).filter(({ health }) => health !== 'ok')
      expect.soft(failed.map(({ name, lastError }) => `${name}: ${lastError}`)).toEqual([])
      await system.stop()
    }
    const [first] = busiest
    const ratiosOf = (row) =>
      ['ingest', 'memory', 'queries'].map((what) => [what, Number((row[what] / first[what]).toFixed(2))])
    console.table(Object.fromEntries(busiest.map((row) => [`${row.count} nodes`, Object.fromEntries(ratiosOf(row))])))
  },
  3_600_000,
)
