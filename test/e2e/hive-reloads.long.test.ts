// Real nodes load a changed rule and a comment one after the other, also while some of them run the last release.
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { compareText } from '../../src/core/model/labels.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { program, ServerHome } from '../support/server.ts'

/** LAUNCHER=… tests another checkout. */
const own = process.env['LAUNCHER'] ?? program
const targets = 60
const groups = Array.from({ length: 9 }, (_, n) => `g${n}`)
const rulesOf = (version) => `groups:
${groups.map((name) => `- {name: ${name}, rules: [{record: version, labels: {g: ${name}}, expr: 'vector(${version})'}, {alert: ${name}, expr: 'vector(${version}) == 1'}]}`).join('\n')}`

/** Starts three nodes with version 1, in which the alert of each group fires. */
async function startHive(launchers) {
  const nats = await startNats()
  const exporter = await Exporter.text(() => 'load 1\n')
  const pages = []
  const page = async (request, response) => {
    for (const { labels, status } of JSON.parse(await buffer(request)).alerts)
      pages.push(`${labels.alertname} ${status}`)
    response.end()
  }
  const pager = await Exporter.start((request, response) => void page(request, response))
  const alertmanager = `127.0.0.1:${await freePort()}`
  const configOf = (more = '') => `global: {scrape_interval: 2s, evaluation_interval: 1s}
rule_files: [rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: ['${alertmanager}']}]}]}
scrape_configs:
- {job_name: hosts, static_configs: [${Array.from({ length: targets }, (_, n) => `{targets: ['${exporter.address}'], labels: {__param_n: '${n}', n: '${n}'}}`)}]}
${more}`
  const pagerHome = new ServerHome({
    config: '{}',
    files: {
      'alertmanager.yml': `route: {receiver: pager, group_by: [alertname], group_wait: 0s, group_interval: 1s}
receivers: [{name: pager, webhook_configs: [{url: 'http://${pager.address}/'}]}]`,
    },
  })
  const homes = [pagerHome]
  const servers = []
  onTestFinished(async () => {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')))
    await Promise.all([nats.close(), exporter.stop(), pager.stop()])
    for (const home of homes) home.remove()
  })
  servers.push(
    await pagerHome.start(
      `--alertmanager.config.file=${pagerHome.path}/alertmanager.yml`,
      `--alertmanager.web.listen-address=${alertmanager}`,
    ),
  )
  for (const [n, launcher] of launchers.entries()) {
    const flags = [
      `--cluster.nats=${nats.url}`,
      `--cluster.name=n${n}`,
      '--cluster.shards=2',
      '--storage.workers=1',
      '--web.enable-lifecycle',
      '--rules.alert.resend-delay=5s',
    ]
    homes.push(
      new ServerHome({
        config: configOf(),
        files: { 'rules.yml': rulesOf(1) },
        listen: `127.0.0.1:${await freePort()}`,
        flags,
        launcher,
      }),
    )
    servers.push(await homes.at(-1).start())
  }
  const nodes = servers.slice(1)
  const metricsOf = (pattern) =>
    Promise.all(
      nodes.map(async ({ url }) =>
        Array.from((await (await fetch(`${url}/metrics`)).text()).matchAll(pattern), ([, part]) => part),
      ),
    )
  /** How many targets of a job each node scrapes, and which groups it evaluates. */
  const shares = async (job = 'hosts') => ({
    targets: (
      await metricsOf(new RegExp(`^prometheus_target_scrape_pool_targets\\{scrape_job="${job}"\\} (\\d+)$`, 'gm'))
    ).map(Number),
    groups: await metricsOf(/^prometheus_rule_group_rules\{rule_group=".*;(\w+)"\}/gm),
  })
  const isShared = (found) =>
    found.targets.every((count) => Math.abs(count - targets / 3) <= 2) && found.groups.flat().length === groups.length
  await until('the work is shared', async () => isShared(await shares()) && pages.length >= groups.length, 120_000, 500)
  // The planner may move a group once more after ten seconds, and that handover must be over too
  await sleep(20_000)
  const reload = async (n, version) => {
    homes[n + 1].write('rules.yml', rulesOf(version))
    homes[n + 1].write(
      'prometheus.yml',
      configOf(`# a comment\n- {job_name: added, static_configs: [{targets: ['${exporter.address}']}]}`),
    )
    expect((await fetch(`${nodes[n].url}/-/reload`, { method: 'POST' })).status).toBe(200)
  }
  return { nodes, pages, shares, reload }
}

async function rollOut(launchers, order) {
  const { nodes, pages, shares, reload } = await startHive(launchers)
  const before = await shares()
  const startMs = Date.now()
  for (const n of order) {
    await reload(n, 2)
    await sleep(15_000)
    // The planner may move a slot, because there is one more target
    const after = await shares()
    for (const count of after.targets)
      expect(count, `targets: ${after.targets}`).toBeLessThanOrEqual(Math.max(...before.targets) + 2)
    expect(after.targets.reduce((sum, count) => sum + count)).toBe(targets)
    expect(after.groups.flat().sort(compareText)).toEqual(groups)
    expect((await shares('added')).targets.reduce((sum, count) => sum + count)).toBe(1)
  }
  const recorded = await nodes[0].samples(`version[${Date.now() - startMs + 5_000}ms]`)
  const changes = recorded.map(({ values }) =>
    values
      .map(([, value]) => value)
      .filter((value, i, all) => value !== all[i - 1])
      .join(),
  )
  for (const one of changes) expect(one).toBe('1,2')
  const gaps = recorded.flatMap(({ metric, values }) =>
    values.flatMap(([timeMs], i) =>
      i > 0 && timeMs - values[i - 1][0] > 1_000 ? [`${metric.g} before ${timeMs - startMs}`] : [],
    ),
  )
  expect(gaps).toEqual([])
  return pages
}

const firedAndResolved = groups.flatMap((name) => [`${name} firing`, `${name} resolved`])

it.skipIf(natsMissing)('a reload moves no work, and pages nobody twice', { timeout: 240_000 }, async () => {
  expect((await rollOut([own, own, own], [2, 0, 1])).sort(compareText)).toEqual(firedAndResolved)
})

it.skipIf(natsMissing).for([
  ['first', [2, 1, 0]],
  ['last', [0, 1, 2]],
])(
  'the same holds with a node of the last release, if the newer ones reload %s',
  { timeout: 240_000 },
  async ([, order], { skip }) => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const released = launcherOf(releases.at(-1), path)
    skip(released === '', 'this checkout does not have the release')
    expect((await rollOut([released, own, own], order)).sort(compareText)).toEqual(firedAndResolved)
  },
)
