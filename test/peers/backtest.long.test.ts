// Rules run live on real servers, with a real Alertmanager and a webhook. Then they are backtested over the same
// samples, and the result must equal the stored ALERTS and the notifications that arrived.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { decodeSeries } from '../../src/analysis/backtest/source.ts'
import { alertSamples, storedAlertSamples } from '../support/alertmanager/backtest.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { node, program, Server, ServerHome } from '../support/server.ts'

/**
 * When the series are 1, in seconds. Changes lie between the flushes of the groups, so that a delay of a second changes
 * nothing.
 */
const script = {
  'load{host="a"}': [[0, 44], [48, 64]], // the gap is shorter than keep_firing_for
  'load{host="b"}': [[8, 12], [20, 40]], // only pending at first
  'load{host="c"}': [[28, 104]],
  'maintenance{host="c"}': [[24, 60]],
} // prettier-ignore
const durationMs = 125_000

const rules = {
  'draft.yml': '{groups: [{name: draft, rules: [{alert: Load, expr: load > 0, for: 6s, keep_firing_for: 6s}]}]}',
  'other.yml': '{groups: [{name: other, rules: [{alert: Maintenance, expr: maintenance > 0}]}]}',
}
const routesTo = (address) => `
route:
  { receiver: team, group_by: [alertname], group_wait: 3s, group_interval: 12s, repeat_interval: 18s,
    routes: [{ matchers: [alertname=Maintenance], receiver: nobody }] }
inhibit_rules: [{ source_matchers: [alertname=Maintenance], target_matchers: [alertname=Load], equal: [host] }]
receivers:
  - { name: team, webhook_configs: [{ url: 'http://${address}/secret-path' }] }
  - { name: nobody, slack_configs: [{ api_url: 'http://${address}/other', channel: x }] }`

function startProgram(command, flags) {
  const child = new Process(command, flags)
  onTestFinished(() => child.stop('SIGKILL'))
  return child
}
const ready = (url) =>
  until(
    `${url} is ready`,
    () =>
      fetch(`${url}/-/ready`).then(
        ({ ok }) => ok,
        () => false,
      ),
    60_000,
  )

/** @param prometheus the command of a real Prometheus; '' for Promhive. */
async function prove({ prometheus, isEmbedded }) {
  let beganMs = Infinity
  const exporter = await Exporter.start((_, response) => {
    const seconds = (Date.now() - beganMs) / 1000
    const lines = Object.entries(script).map(
      ([name, on]) => `${name} ${Number(on.some(([from, to]) => seconds >= from && seconds < to))}\n`,
    )
    response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(lines.join(''))
  })
  const received = []
  const receive = async (request, response) => {
    const { alerts } = await json(request)
    const count = (wanted) => alerts?.filter(({ status }) => status === wanted).length
    if (request.url === '/secret-path')
      received.push({ atMs: Date.now(), firing: count('firing'), resolved: count('resolved') })
    response.end('ok')
  }
  const webhook = await Exporter.start((request, response) => void receive(request, response))
  const address = `127.0.0.1:${await freePort()}`
  const alertmanager = `127.0.0.1:${await freePort()}`
  const config = {
    // With the offset, a rule never runs before the samples of its time have been stored
    global: {
      scrape_interval: '500ms',
      evaluation_interval: '1s',
      rule_query_offset: '1s',
      external_labels: { region: 'north' },
    },
    rule_files: Object.keys(rules),
    scrape_configs: [{ job_name: 'app', static_configs: [{ targets: [exporter.address] }] }],
    ...(!isEmbedded && { alerting: { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] } }),
  }
  const home = new ServerHome({
    config: JSON.stringify(config),
    listen: address,
    files: { ...rules, 'am.yml': routesTo(webhook.address) },
  })
  onTestFinished(async () => (await Promise.all([exporter.stop(), webhook.stop()]), home.remove()))
  const at = (name) => join(home.path, name)
  const own = isEmbedded
    ? [`--alertmanager.config.file=${at('am.yml')}`, `--alertmanager.web.listen-address=${alertmanager}`]
    : []
  if (!isEmbedded) {
    const flags = [
      `--config.file=${at('am.yml')}`,
      `--storage.path=${at('am')}`,
      `--web.listen-address=${alertmanager}`,
    ]
    startProgram('prometheus-alertmanager', [...flags, '--cluster.listen-address='])
  }
  const flags = [
    `--config.file=${at('prometheus.yml')}`,
    `--storage.tsdb.path=${at('data')}`,
    `--web.listen-address=${address}`,
  ]
  const child =
    prometheus === ''
      ? startProgram(node, [program, ...flags, '--storage.workers=1', ...own])
      : startProgram(prometheus, flags)
  const server = new Server(child, `http://${address}`)
  await Promise.all([ready(server.url), ready(`http://${alertmanager}`)])
  await until(
    'the target is scraped',
    async () => (await server.query('count_over_time(up[1m]) > 8')).length > 0,
    60_000,
    500,
  )
  beganMs = Date.now()
  await sleep(durationMs)

  const endMs = Date.now()
  const range = [`--url=${server.url}`, `--last=${durationMs + 2000}ms`, `--end=${endMs / 1000}`]
  const routes = isEmbedded ? [] : [`--alertmanager.url=http://${alertmanager}`]
  const { stdout } = await promisify(execFile)(node, [
    program,
    'tool',
    'backtest',
    at('draft.yml'),
    ...range,
    ...routes,
    '-o',
    'json',
  ])
  const results = [JSON.parse(stdout)]
  if (prometheus === '') {
    const form = new URLSearchParams({ rules: rules['draft.yml'], start: results[0].startMs / 1000, end: endMs / 1000 })
    results.push((await (await fetch(`${server.url}/api/promhive/backtest?${form}`)).json()).data)
  }
  const stored = storedAlertSamples(
    decodeSeries(await server.api('query', { query: 'ALERTS{alertname="Load"}[10m]' })),
    1_000,
  )
  expect(stored.length).toBeGreaterThan(130)
  const counts = (all) => all.map(({ firing, resolved }) => `${firing} firing, ${resolved} resolved`)
  console.log(`${stored.length} samples of ALERTS; notifications: ${counts(received).join('; ')}`)
  expect(received.length).toBeGreaterThan(4)
  for (const result of results) {
    expect(JSON.stringify(result)).not.toContain('secret-path')
    expect(result.warnings).toEqual([])
    expect(alertSamples(result, 'Load')).toEqual(stored)
    expect(counts(result.notifications.first)).toEqual(counts(received))
    expect(result.notifications.first.map(({ reason }) => reason)).toContain('repeat interval elapsed')
    for (const [i, { atMs }] of result.notifications.first.entries())
      expect(Math.abs(atMs - received[i].atMs)).toBeLessThan(2_000)
  }
}

const options = { timeout: 300_000 }
const long = process.env.LONG ? '' : 'skipped: needs LONG=1'
const noAlertmanager = long || missingPrograms('prometheus-alertmanager')
/** Prometheus 2 has no rule_query_offset, and schedules groups by another hash. */
const prometheus = process.env.PROMETHEUS_3 ?? ''
const noPrometheus =
  noAlertmanager || (existsSync(prometheus) ? '' : 'skipped: needs PROMETHEUS_3=‹path of the program›')

it.skipIf(long)(`on Promhive with its own Alertmanager ${long}`, options, () =>
  prove({ prometheus: '', isEmbedded: true }),
)
it.skipIf(noAlertmanager)(`on Promhive with a real Alertmanager ${noAlertmanager}`, options, () =>
  prove({ prometheus: '' }),
)
it.skipIf(noPrometheus)(`on a real Prometheus with a real Alertmanager ${noPrometheus}`, options, () =>
  prove({ prometheus }),
)
