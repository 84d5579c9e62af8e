// What a server that is four days old is asked all day: a dashboard of one machine, and rules with long windows. It
// runs beside the programs in BENCH_PEERS, of which the first must be a Prometheus 3, whose answers it must equal.
// Result caches are on, as by default, but the first eight rounds open no dashboard twice. Needs
// prometheus-node-exporter. Only with BENCH=1.
//
//   SCALE         multiplies the 8 machines and 3 API servers, which have about 5,000 series (1)
//   MEMORY        a memory limit for all servers, such as 256MiB
//   QUERIES       a JSON file with a list of queries, or a Grafana dashboard. They may use $node, $job and
//                 $__rate_interval
//   OTHERS        other builds of Promhive, such as an earlier release: NAME=CHECKOUT/src/cli/promhive.js,
//                 comma-separated
//   DATA          a directory that keeps the data for later runs. Each run works on a copy
//   WORKLOADS     a pattern for the names of those that run, such as dashboard|burn
//   ROUNDS        how often each workload runs (8)
//   IDLE_SECONDS  until memory is measured again (180)
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { comparedServers, otherBuilds, startCompared } from '../support/bench/compared-servers.ts'
import {
  everydayJobs,
  isCounter,
  newestEndMs,
  writeBlocks,
  writeHead,
  writeToVictoria,
} from '../support/bench/everyday-data.ts'
import { scrapeNodeExporter } from '../support/bench/node-exporter.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { difference } from '../support/query-responses.ts'
import { root } from '../support/server.ts'
import { cpuStopwatch, mebibytesOf } from '../support/usage.ts'

const { BENCH, SCALE = 1, MEMORY, QUERIES, DATA, WORKLOADS = '', ROUNDS = 8, IDLE_SECONDS = 180 } = process.env
const [own, ...peers] = comparedServers
const programs = [...peers, ...[...otherBuilds, own].map((program) => ({ ...program, isPromhive: true }))]
/** The later figures are medians of the rounds after the warm-up. */
const rounds = Number(ROUNDS)
const warmUpRounds = Math.floor(ROUNDS * 0.4)

async function start(program, { from, memory }) {
  const flags = program.isVictoria
    ? ['-retentionPeriod=10y', ...(memory ? [`-memory.allowedBytes=${memory}`] : [])]
    : ['--storage.tsdb.retention.time=60d']
  const server = await startCompared(program, {}, { flags, from, env: memory ? { GOMEMLIMIT: memory } : {} })
  onTestFinished(() => server.stop())
  return { ...program, ...server }
}

/** Returns the program's data directory. All builds of Promhive share that of the first one. */
async function load(program, directory, description) {
  const data = join(directory, program.isPromhive ? 'promhive' : program.name)
  if (existsSync(data)) return data
  const jobs = everydayJobs(description)
  const draft = `${data}-draft`
  rmSync(draft, { recursive: true, force: true })
  if (!program.isVictoria) writeBlocks(draft, jobs, description.endMs, program.isPromhive)
  const server = await start(program, program.isVictoria ? {} : { from: draft })
  if (program.isVictoria) {
    const encoder = await start(program, {})
    await writeToVictoria(server, encoder, jobs)
    await encoder.stop()
  } else await writeHead(server, jobs)
  await server.stopAndSave(draft)
  renameSync(draft, data)
  return data
}

async function describeData(directory) {
  const file = join(directory, 'description.json')
  mkdirSync(directory, { recursive: true })
  if (!existsSync(file))
    writeFileSync(
      file,
      JSON.stringify({ scale: Number(SCALE), endMs: newestEndMs(), exporterText: (await scrapeNodeExporter())[0] }),
    )
  return JSON.parse(readFileSync(file, 'utf8'))
}

/** Without QUERIES, there is a panel for each metric of the machine. */
function panelsOf(exporterText) {
  if (QUERIES === undefined) {
    const selector = (name) => `${name}{instance="$node",job="$job"}`
    const names = new Set(exporterText.match(/^node_\w+/gm))
    return Array.from(names, (name) => (isCounter(name) ? `rate(${selector(name)}[$__rate_interval])` : selector(name)))
  }
  const found = []
  const content = JSON.parse(readFileSync(QUERIES, 'utf8'), (key, value) => {
    if (key === 'expr' && value) found.push(value)
    return value
  })
  return Array.isArray(content) ? content : found
}

/** Each gives the requests of a round: the dashboard of the next machine, or the next evaluation of rules. */
function workloadsOf({ exporterText, endMs }) {
  const end = endMs / 1_000
  const panels = panelsOf(exporterText)
  const pathOf = (route, parameters) => `/api/v1/${route}?${new URLSearchParams(parameters)}`
  const dashboard = (seconds, step) => ({
    connections: 6,
    pathsOf(round) {
      const variables = { $node: `m${round % 8}`, $job: 'node', $__rate_interval: `${Math.max(120, step + 30)}s` }
      const queries = panels.map((panel) => panel.replace(/\$\w+/g, (name) => variables[name] ?? name))
      return queries.map((query) => pathOf('query_range', { query, start: end - seconds, end, step }))
    },
  })
  const rules = (queries) => ({
    connections: 1,
    pathsOf: (round) => queries.map((query) => pathOf('query', { query, time: end - 300 + 30 * round })),
  })
  const overDays = (...functions) =>
    rules(functions.map((name) => `sum by (verb) (${name}(apiserver_request_total[3d]))`))
  const { groups } = parse(readFileSync(join(root, 'charts/promhive/rules/kubernetes.yaml'), 'utf8'))
  return {
    'dashboard, 1 h': dashboard(3_600, 30),
    'dashboard, 24 h': dashboard(86_400, 120),
    'dashboard, 3 d': dashboard(259_200, 300),
    'burn rates': rules(groups.find(({ name }) => name.includes('burnrate')).rules.map(({ expr }) => expr)),
    'max, count, changes over 3 d': overDays('max_over_time', 'count_over_time', 'changes'),
    'avg, sum over 3 d': overDays('avg_over_time', 'sum_over_time'),
  }
}

/** Requests gzip, as Grafana does, but decompresses only after the measurement. */
async function measure(server, paths, connections) {
  const responses = []
  const queue = paths.entries()
  const stopCpu = cpuStopwatch(server.pid)
  const startMs = performance.now()
  const connection = async () => {
    for (const [i, path] of queue) responses[i] = await server.send(path, undefined, { 'Accept-Encoding': 'gzip' })
  }
  await Promise.all(Array.from({ length: connections }, connection))
  const wallMs = performance.now() - startMs
  const cpuMs = stopCpu()
  const texts = responses.map(({ body, headers }) =>
    String(headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body),
  )
  expect(
    texts.filter((_, i) => responses[i].status !== 200),
    server.name,
  ).toEqual([])
  expect(texts.filter((text) => text.includes('"value')).length, server.name).toBeGreaterThan(paths.length / 2)
  return { cpuMs, wallMs, texts }
}

const laterMedian = (numbers) => numbers.slice(warmUpRounds).sort((a, b) => a - b)[(rounds - warmUpRounds) >> 1]

it.skipIf(BENCH !== '1' || peers.length === 0)(
  'dashboards and long windows (needs BENCH=1 and BENCH_PEERS)',
  { timeout: 3_600_000 },
  async () => {
    expect(isBuilt(root), 'npm run build comes first').toBe(true)
    const temporary = temporaryDirectory()
    onTestFinished(temporary.remove)
    const directory = join(DATA ?? temporary.path, `scale-${SCALE}`)
    const description = await describeData(directory)
    const sources = []
    const servers = []
    for (const program of programs) sources.push(await load(program, directory, description))
    for (const [i, program] of programs.entries())
      servers.push(await start(program, { from: sources[i], memory: MEMORY }))
    await sleep(10_000)

    const lines = [['what', ...servers.map(({ name }) => name)].join(' | ')]
    const report = (what, figureOf) => {
      const figures = servers.map(figureOf)
      const cells = figures.map(
        (figure, i) => figure.toFixed(0) + (i === 0 ? '' : ` (${(figure / figures[0]).toPrecision(2)})`),
      )
      lines.push([what, ...cells].join(' | '))
    }
    const reportMemory = (when) => {
      report(`anonymous memory ${when}, MiB`, ({ pid }) => mebibytesOf(pid, 'RssAnon'))
      report(`resident memory ${when}, MiB`, ({ pid }) => mebibytesOf(pid, 'VmRSS'))
    }
    reportMemory('at the start')
    for (const [name, { connections, pathsOf }] of Object.entries(workloadsOf(description))) {
      if (!new RegExp(WORKLOADS).test(name)) continue
      const cpu = servers.map(() => [])
      const wall = servers.map(() => [])
      for (let round = 0; round < rounds; round++) {
        const paths = pathsOf(round)
        let wanted
        for (const [i, server] of servers.entries()) {
          const { cpuMs, wallMs, texts } = await measure(server, paths, connections)
          cpu[i].push(cpuMs)
          wall[i].push(wallMs)
          wanted ??= texts
          for (const [k, text] of server.isPromhive ? texts.entries() : [])
            if (text !== wanted[k])
              expect(difference(JSON.parse(wanted[k]), JSON.parse(text)), `${server.name}: ${paths[k]}`).toBeNull()
        }
      }
      report(`${name}: first CPU, ms`, (_, i) => cpu[i][0])
      report(`${name}: CPU, ms`, (_, i) => laterMedian(cpu[i]))
      report(`${name}: wall, ms`, (_, i) => laterMedian(wall[i]))
    }
    reportMemory('afterwards')
    await sleep(IDLE_SECONDS * 1_000)
    reportMemory(`after ${IDLE_SECONDS} idle seconds`)
    console.log(lines.join('\n'))
  },
)
