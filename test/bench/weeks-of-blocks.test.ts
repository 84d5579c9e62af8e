// CPU time and memory of a dashboard's queries over blocks, beside Prometheus 3 (PROMETHEUS=… names the program).
// Answers must be equal. With BENCH=1 three weeks of 4,000 series, and all queries three times; otherwise five days of
// 500 series, and all queries once. OTHERS adds further builds of Promhive: NAME=LAUNCHER, comma-separated.
import { execFileSync } from 'node:child_process'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { otherBuilds } from '../support/bench/compared-servers.ts'
import { freePort, installed, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'
import { blockMs, writeWeeks } from '../support/tsdb/weeks.ts'
import { cpuStopwatch, mebibytesOf } from '../support/usage.ts'

const isLarge = process.env['BENCH'] === '1'
const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
// Version 2 extrapolates the rates of new series differently
const hasPeer =
  installed(prometheus) && !execFileSync(prometheus, ['--version'], { encoding: 'utf8' }).includes('version 2.')
const { path, remove } = temporaryDirectory()
afterAll(remove)

const endMs = Math.floor(Date.now() / blockMs) * blockMs
const end = endMs / 1000
const pathOf = (route, parameters) => `/api/v1/${route}?${new URLSearchParams(parameters).toString()}`
const graphs = [
  { span: '1h', seconds: 3_600, step: 15, window: '5m' },
  { span: '1d', seconds: 86_400, step: 300, window: '5m' },
  { span: '7d', seconds: 604_800, step: 1_800, window: '30m' },
  { span: '21d', seconds: 1_814_400, step: 5_400, window: '90m' },
]
const ranges = (name, text) =>
  graphs.map(({ span, seconds, step, window }) => [
    `${name}, ${span}`,
    pathOf('query_range', { query: text.replace('WINDOW', window), start: end - seconds, end, step, nocache: 1 }),
  ])
const instant = (name, query) => [name, pathOf('query', { query, time: end })]
const list = (name, route, parameters = {}) => [name, pathOf(route, { ...parameters, start: end - 1_814_400, end })]
const requests = [
  ...ranges('sum of rates', 'sum by (instance, mode) (rate(node_cpu_seconds_total[WINDOW]))'),
  ...ranges(
    'histogram_quantile',
    'histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket[WINDOW])))',
  ),
  ...ranges('topk', 'topk(5, sum by (pod) (rate(container_cpu_usage_seconds_total[WINDOW])))'),
  ...ranges(
    'join',
    'sum by (node) (container_memory_working_set_bytes * on (namespace, pod) group_left (node) kube_pod_info)',
  ),
  ...ranges('count_values', 'count_values("v", round(node_load1))'),
  ...ranges('quantile_over_time', 'quantile_over_time(0.95, node_load1[1d])'),
  ...ranges('count of all series', 'count({job="bench"})'),
  instant('max over 21d', 'max_over_time(http_request_duration_seconds_bucket[21d])'),
  instant('rate over 21d', 'sum(rate(http_request_duration_seconds_bucket[21d]))'),
  instant('quantile over 21d', 'quantile_over_time(0.9, container_memory_working_set_bytes[21d])'),
  instant('instant query over all series', 'sum by (instance) ({job="bench"})'),
  list('label names', 'labels'),
  list('label values', 'label/pod/values'),
  list('label values with a matcher', 'label/__name__/values', { 'match[]': '{instance="node-0:9100"}' }),
  list('series of a metric', 'series', { 'match[]': 'http_request_duration_seconds_bucket' }),
  list('all series', 'series', { 'match[]': '{job="bench"}' }),
]

/**
 * Returns the answers by the names of the requests, and figures: the CPU time of each request is the mean of its two
 * repetitions.
 */
async function measure(command, ...before) {
  const data = join(path, 'data')
  cpSync(join(path, 'blocks'), data, { recursive: true })
  const address = `127.0.0.1:${await freePort()}`
  const flags = [
    `--config.file=${path}/prometheus.yml`,
    `--storage.tsdb.path=${data}`,
    `--web.listen-address=${address}`,
  ]
  const server = new Process(command, [...before, ...flags, '--storage.tsdb.retention.time=60d', '--query.timeout=10m'])
  const answers = new Map()
  const figures = new Map()
  const add = (name, value) => figures.set(name, (figures.get(name) ?? 0) + value)
  let peakMib = 0
  const watch = setInterval(() => (peakMib = Math.max(peakMib, mebibytesOf(server.pid, 'RssAnon'))), 20)
  try {
    await until('the server is ready', async () => (await fetch(`http://${address}/-/ready`)).ok, 60_000)
    if (isLarge) await new Promise((resolve) => setTimeout(resolve, 3_000))
    for (let round = 0; round < (isLarge ? 3 : 1); round++) {
      for (const [name, request] of requests) {
        const stopCpu = cpuStopwatch(server.pid)
        const text = await (
          await fetch(`http://${address}${request}`, { headers: { 'accept-encoding': 'identity' } })
        ).text()
        const cpuMs = stopCpu()
        if (answers.size === 0) add('the first query after the start, ms', cpuMs)
        if (round === 0) answers.set(name, text)
        else for (const figure of [name, 'all queries together']) add(`${figure}, ms`, cpuMs / 2)
      }
    }
    add('peak anonymous memory, MiB', peakMib)
    return { answers, figures }
  } finally {
    clearInterval(watch)
    await server.stop('SIGKILL')
    rmSync(data, { recursive: true })
  }
}

/** The items of an answer, sorted, each with its times and values as one list. */
function itemsOf(text) {
  const { data } = JSON.parse(text)
  const items = Array.isArray(data) ? data.map((item) => ({ metric: item, values: [] })) : data.result
  return items
    .map(({ metric, value, values = [value] }) => ({ key: JSON.stringify(metric), numbers: values.flat().map(Number) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
}

/** The values of each step, whichever series have them: of series with equal values, `topk` may choose any. */
function valuesByStep(text) {
  const points = JSON.parse(text).data.result.flatMap(({ values }) => values)
  return Array.from(
    Map.groupBy(points, ([time]) => time),
    ([time, own]) => ({ key: String(time), numbers: own.map(([, value]) => Number(value)).sort((a, b) => a - b) }),
  ).sort((a, b) => (a.key < b.key ? -1 : 1))
}

it.skipIf(!hasPeer)('queries over weeks of blocks (needs Prometheus 3)', { timeout: 3_600_000 }, async () => {
  writeWeeks(join(path, 'blocks'), { nodes: isLarge ? 8 : 1, blocks: isLarge ? 9 : 2, endMs })
  writeFileSync(join(path, 'prometheus.yml'), 'global: {}\n')
  const theirs = await measure(prometheus)
  const own = await measure(node, program, 'serve')
  if (isLarge) {
    const builds = [{ name: 'Promhive', ...own }]
    for (const { name, command } of otherBuilds) builds.push({ name, ...(await measure(...command)) })
    const row = ([what, wanted]) => [
      what,
      wanted.toFixed(1),
      ...builds.map(({ figures }) => `${figures.get(what).toFixed(1)} (${(figures.get(what) / wanted).toFixed(2)})`),
    ]
    const rows = [['what', 'Prometheus', ...builds.map(({ name }) => name)], ...Array.from(theirs.figures, row)]
    console.log(rows.map((cells) => cells.join(' | ')).join('\n'))
  }
  for (const [name] of requests) {
    const [found, wanted] = [own, theirs].map(({ answers }) =>
      (name.startsWith('topk') ? valuesByStep : itemsOf)(answers.get(name)),
    )
    expect(wanted.length, name).toBeGreaterThan(0)
    const shapeOf = (items) => items.map(({ key, numbers }) => `${key} ${numbers.length}`)
    expect(shapeOf(found), name).toEqual(shapeOf(wanted))
    // The last bits of a sum depend on the order of its series
    const isClose = (a, b) => Object.is(a, b) || Math.abs(a - b) <= 1e-12 * Math.abs(b)
    const different = found.filter(({ numbers }, i) =>
      numbers.some((number, k) => !isClose(number, wanted[i].numbers[k])),
    )
    expect(shapeOf(different), name).toEqual([])
  }
})
