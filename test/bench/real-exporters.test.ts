// The main job on real input, beside the programs in BENCH_PEERS: servers with three hours of samples scrape real
// exporters and evaluate the rules of kube-prometheus, through a block cut. Promhive must miss no scrape and no
// evaluation, and must have the series and alerts of the first peer, a Prometheus 3. VictoriaMetrics can take part only
// without rules and protobuf. Only with BENCH=1.
//
//   MACHINES  targets that relay a node exporter (80)      SOURCES   other exporters, separated by spaces: JOB,TARGETS,URL[,TOKEN]
//   NODES     1, or the size of a hive; comma-separated    CUT_AFTER_MINUTES  from the start, with the aging (8); 0: new servers, no cut
//   RULES=0   no rules                                     PROTOBUF=1  scrapes native histograms
//   MINUTES   goes on for so long, and reports every ten minutes. From 60 on, memory must stay level
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { startRelay } from '../support/bench/exporter-relay.ts'
import { startNats } from '../support/nats/server.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { root } from '../support/server.ts'
import { AgingTarget, hourMs, intervalMs, sliceMs } from '../support/tsdb/aging.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const {
  BENCH,
  MACHINES = 80,
  SOURCES = '',
  NODES = '1',
  CUT_AFTER_MINUTES = 8,
  MINUTES = 0,
  RULES,
  PROTOBUF,
} = process.env
const warmUpMs = 60_000
const measuredMsMin = 120_000
const reportMinutes = 10
/**
 * A scrape that coincides with the relay's refresh may get a page twice. Its rate then dips, which restarts this alert
 * on one server.
 */
const comparable = 'alertname!="NodeCPUHighUsage"'
const timeout = (Number(CUT_AFTER_MINUTES) + 2 * MINUTES + 20) * 60_000
const [own, ...peers] = comparedServers
const sum = (numbers) => numbers.reduce((total, number) => total + number, 0)
const dataOf = async (server, route) => JSON.parse(String((await server.send(`/api/v1/${route}`)).body)).data
const resultOf = async (server, query) => (await dataOf(server, `query?${new URLSearchParams({ query })}`)).result
const targetLabels = (job, n) => ({ instance: `${job}-${n}`, pod: `${job}-${n}`, namespace: 'monitoring' })

async function stoppedAtEnd(starting) {
  const started = await starting
  onTestFinished(() => started.stop())
  return started
}

async function startJobs() {
  const address = `127.0.0.1:${await freePort()}`
  await stoppedAtEnd(new Process('prometheus-node-exporter', [`--web.listen-address=${address}`]))
  await until('the node exporter responds', () => fetch(`http://${address}`))
  const sources = [`node-exporter,${MACHINES},http://${address}/metrics`, ...SOURCES.split(' ').filter(Boolean)]
  const jobOf = async ([job, targets, url, token]) => {
    const relay = await stoppedAtEnd(startRelay({ url, token, intervalMs, usesProtobuf: PROTOBUF === '1' }))
    return {
      job_name: job,
      scheme: relay.scheme,
      tls_config: { insecure_skip_verify: true },
      ...(PROTOBUF === '1' && { scrape_native_histograms: true }),
      metric_relabel_configs: [
        { source_labels: ['__name__'], regex: 'go_godebug_.*|apiserver_admission_step_.*', action: 'drop' },
      ],
      static_configs: Array.from({ length: Number(targets) }, (_, n) => ({
        targets: [relay.address],
        labels: targetLabels(job, n),
      })),
    }
  }
  return Promise.all(sources.map((source) => jobOf(source.split(','))))
}

/** A past for the float series of each target, in which they change about as much as they do now. */
async function agingTargets(jobs) {
  const firstTargets = jobs.map((job) => ({
    ...job,
    scrape_interval: '3s',
    static_configs: job.static_configs.slice(0, 1),
  }))
  const sampler = await stoppedAtEnd(startCompared(own, { scrape_configs: firstTargets }))
  await sleep(intervalMs + 5_000)
  const floats = (await resultOf(sampler, '{job=~".+"}[1m]')).filter(({ values }) => values !== undefined)
  await sampler.stop()
  const pastOf = (values) => {
    const step = Math.abs(values.at(-1)[1] - values[0][1]) || 0
    return {
      value: Math.max(0, values[0][1] - (step * 3 * hourMs) / intervalMs),
      next: (value, rng) => value + step * rng.below(3),
    }
  }
  return jobs.flatMap(({ job_name: job, static_configs: groups }) =>
    groups.map(({ labels }, n) => {
      const target = new AgingTarget(n)
      const series = floats.filter(({ metric }) => metric.job === job)
      target.expose(
        series.map(({ metric, values }) => ({ labels: labelsFromObject({ ...metric, ...labels }), ...pastOf(values) })),
      )
      return target
    }),
  )
}

/**
 * Blocks are aligned to multiples of their length. A length of about two hours that divides the start makes the first
 * one a full one.
 */
function blockLengthMs(startMs) {
  let lengthMs = 2 * hourMs
  while (startMs % lengthMs > 60_000) lengthMs++
  return lengthMs
}

async function startSystems(flags) {
  const start = (compared, more = []) =>
    stoppedAtEnd(startCompared(compared, {}, { flags: compared.isVictoria ? [] : [...flags, ...more] }))
  const systems = []
  for (const peer of peers) systems.push({ name: peer.name, servers: [await start(peer)], pids: [] })
  for (const count of NODES.split(',').map(Number)) {
    const nats = count > 1 ? await startNats() : null
    onTestFinished(() => nats?.close())
    const servers = []
    for (let i = 0; i < count; i++)
      servers.push(await start(own, nats === null ? [] : [`--cluster.nats=${nats.url}`, `--cluster.name=n${i}`]))
    if (nats !== null)
      await until('the hive has settled', async () => (await dataOf(servers[0], 'cluster')).settled, 240_000, 500)
    systems.push({
      name: nats === null ? 'promhive' : `hive of ${count}, with NATS`,
      servers,
      pids: nats?.pids() ?? [],
    })
  }
  return systems.map((system) => ({ ...system, pids: [...system.pids, ...system.servers.map(({ pid }) => pid)] }))
}

async function age(systems, targets, startMs) {
  for (let timeMs = startMs; Date.now() - timeMs > 2 * intervalMs;) {
    const lengthMs = Math.min(sliceMs, Math.floor((Date.now() - timeMs) / intervalMs) * intervalMs)
    const queue = targets.values()
    const sender = async () => {
      for (const target of queue) {
        const body = target.request(timeMs, lengthMs)
        await Promise.all(systems.map(({ servers }) => servers[0].write(body)))
      }
    }
    await Promise.all(Array.from({ length: 4 }, sender))
    timeMs += lengthMs
  }
}

async function counterOf({ servers }, name) {
  const pages = await Promise.all(servers.map(async ({ send }) => String((await send('/metrics')).body)))
  return sum(
    Array.from(pages.join('\n').matchAll(new RegExp(`^${name}\\b.* (\\S+)$`, 'gm')), ([, value]) => Number(value)),
  )
}

/** Counts failed scrapes, and those that are missing from the grid of each target. */
async function missedScrapes({ servers }, fromMs) {
  const intervals = Math.floor((Date.now() - fromMs) / intervalMs) - 1
  const result = await resultOf(
    servers[0],
    `sum_over_time(up[${intervals * intervalMs + 1_000}ms] offset ${intervalMs}ms)`,
  )
  return { targets: result.length, missed: sum(result.map(({ value }) => Math.max(0, intervals - value[1]))) }
}

/** Prints CPU time and peak memory during a wait, with the ratios to the first system. Returns the peaks. */
async function report(title, systems, durationMs) {
  const cpu = () => systems.map(({ pids }) => sum(pids.map(cpuOf)))
  const before = cpu()
  let peaks = systems.map(() => 0)
  for (const endMs = Date.now() + durationMs; Date.now() < endMs; await sleep(250))
    peaks = systems.map(({ pids }, i) => Math.max(peaks[i], sum(pids.map((pid) => mebibytesOf(pid, 'RssAnon')))))
  const used = cpu().map((seconds, i) => seconds - before[i])
  const cell = (values, i) => `${values[i].toFixed(1)} (${(values[i] / values[0]).toFixed(2)})`
  console.log(`${title}, ${Math.round(durationMs / 1_000)} s`)
  console.table(
    Object.fromEntries(
      systems.map(({ name }, i) => [name, { 'CPU, s': cell(used, i), 'anonymous MiB': cell(peaks, i) }]),
    ),
  )
  return peaks
}

/** Each server scrapes and evaluates at its own times, so a difference may last for some intervals. */
async function expectSameSeries(systems, selector) {
  if (peers.length === 0) return
  const seriesOf = async ({ servers }) =>
    new Set(
      (await resultOf(servers[0], selector)).map(({ metric }) => JSON.stringify(metric, Object.keys(metric).sort())),
    )
  for (const system of systems.slice(peers.length)) {
    const compare = async () => {
      const [wanted, found] = await Promise.all([systems[0], system].map(seriesOf))
      const missing = [...wanted.difference(found)]
      const extra = [...found.difference(wanted)]
      if (missing.length + extra.length > 0)
        throw new Error(`missing: ${missing.slice(0, 5)}; extra: ${extra.slice(0, 5)}`)
      console.log(`${system.name}: the same ${found.size} series of ${selector}`)
      return true
    }
    const outcome = await until(`${system.name}: ${selector}`, compare, 120_000, intervalMs).catch(String)
    // Printed at once, so that the servers can still be examined
    if (outcome !== true) console.log(outcome)
    expect.soft(outcome).toBe(true)
  }
}

it.skipIf(BENCH !== '1')(
  'real exporters and rules (skipped unless BENCH=1: it takes minutes)',
  { timeout },
  async () => {
    const isAged = CUT_AFTER_MINUTES > 0
    const cutMs = Date.now() + CUT_AFTER_MINUTES * 60_000
    const startMs = cutMs - 3 * hourMs
    const jobs = await startJobs()
    const systems = await startSystems([
      '--web.enable-lifecycle',
      `--storage.tsdb.min-block-duration=${blockLengthMs(startMs)}ms`,
    ])
    if (isAged) await age(systems, await agingTargets(jobs), startMs)

    const rules = RULES === '0' ? [] : [join(root, 'charts/promhive/rules/*.yaml')]
    const global = { scrape_interval: `${intervalMs}ms` }
    const config = {
      global,
      scrape_configs: jobs,
      ...(rules.length > 0 && { global: { ...global, evaluation_interval: '30s' }, rule_files: rules }),
    }
    const servers = systems.flatMap((system) => system.servers)
    for (const { configFile } of servers) writeFileSync(configFile, JSON.stringify(config))
    for (const { status, body } of await Promise.all(servers.map(({ send }) => send('/-/reload', new Uint8Array()))))
      expect(status, String(body)).toBe(200)
    await sleep(warmUpMs)

    const fromMs = Date.now()
    if (isAged) expect(cutMs - fromMs, 'the aging took too long: raise CUT_AFTER_MINUTES').toBeGreaterThan(30_000)
    const series = await servers[0].value('sum(scrape_samples_post_metric_relabeling)')
    const peaks = [await report(`${series} series`, systems, isAged ? cutMs - fromMs : measuredMsMin)]
    if (isAged) peaks.push(await report('with the block cut', systems, measuredMsMin))
    for (let minute = 0; minute < MINUTES; minute += reportMinutes) {
      peaks.push(await report(`${minute} minutes later`, systems, Math.min(reportMinutes, MINUTES - minute) * 60_000))
      await expectSameSeries(systems, `ALERTS{${comparable}}`)
    }

    for (const system of systems.slice(peers.length)) {
      const memory = peaks.map((all) => all[systems.indexOf(system)])
      const earlyPeak = Math.max(...memory.slice(0, memory.length >> 1))
      if (MINUTES >= 60) expect.soft(memory.at(-1), `${system.name}: MiB`).toBeLessThan(1.2 * earlyPeak)
      expect
        .soft(await missedScrapes(system, fromMs), system.name)
        .toEqual({ targets: sum(jobs.map((job) => job.static_configs.length)), missed: 0 })
      expect
        .soft((await counterOf(system, 'prometheus_rule_evaluations_total')) > 0, system.name)
        .toBe(rules.length > 0)
      for (const name of ['prometheus_rule_group_iterations_missed_total', 'prometheus_rule_evaluation_failures_total'])
        expect.soft(await counterOf(system, name), `${system.name}: ${name}`).toBe(0)
      for (const { data } of system.servers)
        expect
          .soft(
            readdirSync(data).some((name) => /^[0-9A-Z]{26}$/.test(name)),
            `${system.name} has blocks`,
          )
          .toBe(isAged)
    }
    // Comes last, because it holds up this process, which also serves the targets
    await expectSameSeries(systems, `{__name__=~".+",${comparable}}`)
  },
)
