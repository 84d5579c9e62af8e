// Large queries over a Kubernetes cluster with churn, beside the programs in BENCH_PEERS. The first must be a
// Prometheus 3, whose results Promhive's must equal bit for bit. All servers have their default flags. Only with
// BENCH=1.
//
//   DATA     a directory that keeps the data for the runs of the next hours. Each run works on a copy
//   OTHERS   other builds of Promhive, such as an earlier release: NAME=CHECKOUT/src/cli/promhive.js, comma-separated
//   ONLY     a pattern for the names of the queries and other rows
//   PODS     2,000 pods have 145,000 active series
//   ROUNDS   how often each query runs after its first time (3)
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { clusterQueries, pathOf } from '../support/bench/cluster-queries.ts'
import { clusterSeries, minuteMs, storedMinutes, writeRequests } from '../support/bench/cluster-series.ts'
import { comparedServers, otherBuilds, startCompared } from '../support/bench/compared-servers.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { numbersOf, seriesKey } from '../support/query-responses.ts'
import { root } from '../support/server.ts'
import { cpuStopwatch, mebibytesOf } from '../support/usage.ts'

const { BENCH, DATA, ONLY = '', PODS = 2_000, ROUNDS = 3 } = process.env
const [own, ...peers] = comparedServers
const programs = [...peers, ...[...otherBuilds, own].map((program) => ({ ...program, isPromhive: true }))]
const hourMs = 3_600_000
const isWanted = (name) => new RegExp(ONLY).test(name)

async function start(program, from = '') {
  const server = await startCompared(program, {}, { from })
  onTestFinished(() => server.stop())
  return { ...program, ...server }
}

/** Waits until block cuts, merges and other work in the background have ended. */
async function settle({ name, pid }) {
  const isIdle = async () => {
    const stopCpu = cpuStopwatch(pid)
    await sleep(2_000)
    return stopCpu() < 40
  }
  await until(`${name} is idle`, isIdle, 600_000)
}

/** The cluster, from a time at which the stored minutes end in the past and fill two blocks. */
function describeCluster(directory) {
  const file = join(directory, 'data.json')
  const newestBeginMs = Math.floor((Date.now() - (storedMinutes + 15) * minuteMs) / (2 * hourMs)) * 2 * hourMs
  mkdirSync(directory, { recursive: true })
  if (!existsSync(file)) writeFileSync(file, JSON.stringify({ pods: Number(PODS), begin: newestBeginMs / 1_000 }))

  const { pods, begin } = JSON.parse(readFileSync(file, 'utf8'))
  const beginMs = begin * 1_000
  expect(newestBeginMs - beginMs, `the data in ${directory} is too old: remove it`).toBeLessThanOrEqual(2 * hourMs)
  const series = clusterSeries(pods)
  return {
    beginMs,
    timeOf: (minute) => beginMs + minute * minuteMs,
    /** The requests with which senders deliver one minute after the other. */
    scrapes: (minutes) => minutes.flatMap((first) => [...writeRequests(series, { beginMs, first, end: first + 1 })]),
    currentMinute: () => Math.floor((Date.now() - beginMs) / minuteMs),
    /** Writes in steps of less than an hour, because Prometheus refuses older samples. */
    async write(servers, first, end) {
      for (let from = first; from < end; from += 55)
        for (const body of writeRequests(series, { beginMs, first: from, end: Math.min(end, from + 55) }))
          await Promise.all(servers.map((server) => server.write(body)))
      for (const server of servers) await server.flush()
    },
  }
}

/** Returns the program's data directory. All builds of Promhive share that of the first one. */
async function load(program, directory, cluster) {
  const data = join(directory, program.isPromhive ? 'promhive' : program.name)
  if (existsSync(data)) return data

  const server = await start(program)
  await cluster.write([server], 0, storedMinutes)
  const hasTwoBlocks = async () => {
    const [, seconds] = /^prometheus_tsdb_head_min_time_seconds (.*)/m.exec((await server.send('/metrics')).body)
    return seconds * 1_000 >= cluster.beginMs + 4 * hourMs
  }
  if (!program.isVictoria) await until('two blocks are cut', hasTwoBlocks, 600_000, 1_000)
  await settle(server)
  await server.stopAndSave(`${data}-draft`)
  renameSync(`${data}-draft`, data)
  return data
}

/**
 * Each client sends the next request when it has a response. One more client sends `writes`. Requests gzip, as Grafana
 * does, but decompresses only afterwards.
 */
async function measure(server, paths, { clients = 1, writes = [] } = {}) {
  let peakMiB = mebibytesOf(server.pid, 'RssAnon')
  const watch = setInterval(() => (peakMiB = Math.max(peakMiB, mebibytesOf(server.pid, 'RssAnon'))), 10)
  const stopCpu = cpuStopwatch(server.pid)
  const startMs = performance.now()
  const responses = []
  const waiting = paths.entries()
  const query = async () => {
    for (const [k, path] of waiting) responses[k] = await server.send(path, undefined, { 'Accept-Encoding': 'gzip' })
  }
  const write = async () => {
    for (const body of writes) await server.write(body)
  }
  await Promise.all([write(), ...Array.from({ length: clients }, query)])
  const wallMs = performance.now() - startMs
  // Counts the garbage collections and compilations that the requests have started
  await sleep(30)
  const cpuMs = stopCpu()
  clearInterval(watch)

  const texts = responses.map(({ status, headers, body }) => {
    const text = String(headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body)
    expect(status, `${server.name}: ${text.slice(0, 200)}`).toBe(200)
    return text
  })
  return { cpuMs, wallMs, peakMiB, texts }
}

/** The entries of a response as sorted lines, because series may come in any order. */
function linesOf(text) {
  if (!text.startsWith('{')) return text.match(/^\w.*/gm).sort()
  const response = JSON.parse(text)
  if (!Array.isArray(response.data)) return Array.from(numbersOf(response), String).sort()
  return response.data.map((item) => (typeof item === 'string' ? item : seriesKey(item))).sort()
}

/** Measures each server in turn, and checks Promhive's responses against those of the first. */
async function measureAll(servers, paths, load = {}) {
  const results = []
  for (const server of servers) results.push(await measure(server, paths, load))

  for (const [k, text] of results[0].texts.entries()) {
    const wanted = linesOf(text)
    expect(wanted.length, paths[k]).toBeGreaterThan(0)
    for (const [i, { name, isPromhive }] of servers.entries()) {
      if (!isPromhive || results[i].texts[k] === text) continue
      const lines = linesOf(results[i].texts[k])
      const at = wanted.findIndex((line, j) => line !== lines[j])
      expect([lines.length, lines[at]], `${name}: ${paths[k]}`).toEqual([wanted.length, wanted[at]])
    }
  }
  return results.map(({ cpuMs, wallMs, peakMiB }) => ({ cpuMs, wallMs, peakMiB }))
}

/** For each server, the median times and the highest memory of several rounds. */
function overRounds(rounds) {
  const median = (numbers) => numbers.sort((a, b) => a - b)[(numbers.length - 1) >> 1]
  return rounds[0].map((_, i) => ({
    cpuMs: median(rounds.map((round) => round[i].cpuMs)),
    wallMs: median(rounds.map((round) => round[i].wallMs)),
    peakMiB: Math.max(...rounds.map((round) => round[i].peakMiB)),
  }))
}

/** Prints each server's figure, and its ratio to that of the first. */
function report(what, figures) {
  const cells = figures.map(
    (figure, i) => figure.toFixed(1) + (i === 0 ? '' : ` (${(figure / figures[0]).toPrecision(2)})`),
  )
  console.log([what, ...cells].join(' | '))
}
const cpuOf = (results) => results.map(({ cpuMs }) => cpuMs)

async function measureQueries(servers, endMs) {
  const rows = []
  for (const query of clusterQueries.filter(({ name }) => isWanted(name))) {
    const path = pathOf(query, { endMs })
    const first = await measureAll(servers, [path])
    // A short query is repeated, so that the work in the background does not dominate it
    const repeats = Math.min(8, Math.ceil(60 / first[0].cpuMs))
    const rounds = []
    for (let round = 0; round < (first[0].cpuMs > 1_200 ? 1 : Number(ROUNDS)); round++)
      rounds.push(await measureAll(servers, Array(repeats).fill(path)))

    const later = overRounds(rounds).map((one) => ({
      ...one,
      cpuMs: one.cpuMs / repeats,
      wallMs: one.wallMs / repeats,
    }))
    report(query.name, cpuOf(later))
    rows.push({ query, first, later })
  }
  if (rows.length > 0) reportTotals(servers, rows)
}

function reportTotals(servers, rows) {
  const total = (figureOf) => servers.map((_, i) => rows.reduce((sum, row) => sum + figureOf(row, i), 0))
  report(
    `all ${rows.length}, without reuse`,
    total(({ later }, i) => later[i].cpuMs),
  )
  report(
    'the same, wall time',
    total(({ later }, i) => later[i].wallMs),
  )
  report(
    'the same, each for the first time',
    total(({ first }, i) => first[i].cpuMs),
  )
  report(
    'peak anonymous memory, MiB',
    servers.map((_, i) => Math.max(...rows.flatMap(({ first, later }) => [first[i].peakMiB, later[i].peakMiB]))),
  )

  const slow = rows.filter(({ later }) => later.at(-1).cpuMs > 2 * later[0].cpuMs + 5)
  console.log(`over twice Prometheus' CPU plus 5 ms: ${slow.map(({ query }) => query.name).join('; ') || 'none'}`)
}

/**
 * Eight clients share the queries, while two minutes of samples arrive. The first round has the first write after the
 * start, which costs more than later ones. Returns the next minute.
 */
async function measureUnderLoad(servers, cluster, endMs) {
  // The writes add pods, which Prometheus lists whatever the range of the request
  const paths = clusterQueries.filter(({ list }) => list !== 'label/pod/values').map((one) => pathOf(one, { endMs }))
  let minute = storedMinutes
  for (let round = 1; round <= Number(ROUNDS); round++, minute += 2) {
    const results = await measureAll(servers, paths, { clients: 8, writes: cluster.scrapes([minute, minute + 1]) })
    report(`eight at once beside writes, round ${round}`, cpuOf(results))
    report(
      'the same, wall time',
      results.map(({ wallMs }) => wallMs),
    )
    report(
      'the same, peak anonymous memory, MiB',
      results.map(({ peakMiB }) => peakMiB),
    )
  }
  return minute
}

/**
 * Writes the samples up to some minutes ago, and returns the next minute. Refreshes and federation need current
 * samples: VictoriaMetrics empties its cache for any that is older than five minutes.
 */
async function catchUp(servers, cluster, firstMinute) {
  let next = firstMinute
  for (const minutesLeft of [10, Number(ROUNDS)]) {
    const end = cluster.currentMinute() - minutesLeft
    await cluster.write(servers, next, end)
    next = Math.max(next, end)
    // Prometheus checks once a minute whether it can cut a block
    if (minutesLeft === 10) await sleep(minuteMs)
    await Promise.all(servers.map(settle))
  }
  return next
}

/** Before each refresh, every target is scraped once, and the range moves by that minute. */
async function measureRefreshes(servers, cluster, firstMinute) {
  const panels = clusterQueries.filter(({ isPanel }) => isPanel)
  const refresh = (minute) =>
    measureAll(
      servers,
      panels.map((panel) => pathOf(panel, { endMs: cluster.timeOf(minute), mayReuse: true })),
    )
  report('a dashboard, opened', cpuOf(await refresh(firstMinute)))

  const rounds = []
  for (let minute = firstMinute; minute < firstMinute + Number(ROUNDS); minute++) {
    await cluster.write(servers, minute, minute + 1)
    await Promise.all(servers.map(settle))
    rounds.push(await refresh(minute + 1))
    report(`its refresh ${rounds.length}`, cpuOf(rounds.at(-1)))
  }
  report('a refreshed dashboard', cpuOf(overRounds(rounds)))
}

async function measureFederation(servers, cluster, firstMinute) {
  await cluster.write(servers, firstMinute, cluster.currentMinute())
  await Promise.all(servers.map(settle))
  const path = `/federate?${new URLSearchParams({ 'match[]': '{job="kubelet"}' })}`
  const rounds = []
  for (let round = 0; round < Number(ROUNDS); round++) rounds.push(await measureAll(servers, [path]))
  report('federation', cpuOf(overRounds(rounds)))
}

it.skipIf(BENCH !== '1' || peers.length === 0)(
  'large queries (needs BENCH=1 and BENCH_PEERS)',
  { timeout: 3_600_000 },
  async () => {
    expect(isBuilt(root), 'npm run build comes first').toBe(true)
    const temporary = temporaryDirectory()
    onTestFinished(temporary.remove)
    const directory = DATA ?? temporary.path
    const cluster = describeCluster(directory)
    const sources = []
    const servers = []
    for (const program of programs) sources.push(await load(program, directory, cluster))
    for (const [i, program] of programs.entries()) servers.push(await start(program, sources[i]))
    // Nobody opens a dashboard in the second in which the server starts
    await sleep(20_000)
    await Promise.all(servers.map(settle))

    console.log(['CPU time, ms', ...servers.map(({ name }) => name)].join(' | '))
    const endMs = cluster.timeOf(storedMinutes)
    if (isWanted('the first query')) {
      const query = clusterQueries.find(({ name }) => name === 'join, one workload')
      report('the first query after a start', cpuOf(await measureAll(servers, [pathOf(query, { endMs })])))
    }
    await measureQueries(servers, endMs)
    const unwrittenMinute = isWanted('eight at once') ? await measureUnderLoad(servers, cluster, endMs) : storedMinutes

    if (!isWanted('dashboard and federation')) return
    const nextMinute = await catchUp(servers, cluster, unwrittenMinute)
    await measureRefreshes(servers, cluster, nextMinute)
    await measureFederation(servers, cluster, nextMinute + Number(ROUNDS))
  },
)
