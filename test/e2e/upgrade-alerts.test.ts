// Incidents, acknowledgements, records of rules and the claim in a bucket, which exist since 0.5.0, continue after an
// upgrade. Without LONG=1, only a single server of the last release is upgraded, after a clean shutdown. ROWS
// selects shapes by a regular expression.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { startWebhooks } from '../support/access/webhooks.ts'
import { bucketOf, nodeOf, waitMs } from '../support/buckets/processes.ts'
import { Exporter } from '../support/exporter.ts'
import { variants } from '../support/long-tests.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { releases, requiredLauncherOf } from '../support/releases.ts'
import { program } from '../support/server.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)

const names = ['Acknowledged', 'Firing', 'Past', 'Pending']
// A failed scrape on a busy machine must not end an alert
const rules = names.map((alert) => ({
  alert,
  expr: `last_over_time(broken{part="${alert}"}[1h]) == 1`,
  for: alert === 'Pending' ? '1h' : '1s',
}))
const get = async (url) => (await fetch(url)).json()
const eventually = (read) => expect.poll(read, { timeout: waitMs, interval: 250 })

async function alertingNode(launcher, flags, exporter, pager) {
  const node = await nodeOf(launcher, flags)
  const address = `127.0.0.1:${await freePort()}`
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s', external_labels: { cluster: 'eu' } },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'parts', static_configs: [{ targets: [exporter.address] }] }],
  }
  node.home.write('prometheus.yml', JSON.stringify(config))
  node.home.write('rules.yml', JSON.stringify({ groups: [{ name: 'parts', rules }] }))
  node.home.write('alertmanager.yml', pager.config('/', { group_interval: '1s' }))
  return Object.assign(node, {
    alertmanager: `http://${address}`,
    flags: [
      `--alertmanager.config.file=${node.home.path}/alertmanager.yml`,
      `--alertmanager.web.listen-address=${address}`,
    ],
  })
}

/** With their timelines, ordered by name. */
async function incidentsOf({ server }) {
  const url = `${server.url}/api/promhive/incidents`
  const { data } = await get(`${url}?state=pending&state=firing&state=resolved&state=cleared`)
  const incidents = await Promise.all(data.incidents.map(async ({ id }) => (await get(`${url}/${id}`)).data))
  return incidents.sort((a, b) => a.labels.alertname.localeCompare(b.labels.alertname))
}

const timelinesOf = async (node) =>
  (await incidentsOf(node)).map(({ timeline }) => timeline.map(({ kind }) => kind).join(' '))
const acknowledgedAlert = async (node) =>
  (await get(`${node.alertmanager}/api/v2/alerts?filter=alertname="Acknowledged"`))[0]

async function firingSince({ server }) {
  const firing = (await server.api('alerts')).alerts.filter(({ state }) => state === 'firing')
  return Object.fromEntries(firing.map(({ labels, activeAt }) => [labels.alertname, activeAt]))
}

const shapes = [
  { name: 'a server', size: 1, signal: 'SIGTERM' },
  { name: 'a killed server', size: 1, signal: 'SIGKILL' },
  { name: 'a hive', size: 2, signal: 'SIGTERM' },
].filter(({ name }) => new RegExp(process.env['ROWS'] ?? '').test(name))

describe.each(variants(releases.slice(releases.indexOf('08f755e0')).reverse()))(
  'from %s',
  { timeout: 600_000 },
  (commit) => {
    it.for(variants(shapes))('$name', async ({ size, signal }, { skip }) => {
      const launcher = requiredLauncherOf(commit, path)
      skip(size > 1 && natsMissing !== '', natsMissing)
      const broken = new Set()
      const exporter = await Exporter.text(() =>
        names.map((name) => `broken{part="${name}"} ${Number(broken.has(name))}\n`).join(''),
      )
      const pager = await startWebhooks()
      const nats = size > 1 ? await startNats() : null
      const store = temporaryDirectory()
      onTestFinished(() => Promise.all([exporter.stop(), pager.stop(), nats?.close()]).then(store.remove))
      const pages = () =>
        names.map((name) =>
          pager
            .at('/')
            .flatMap((one) => (one.groupLabels.alertname === name ? [one.status] : []))
            .join(' '),
        )
      const bucket = bucketOf(store.path, 'history')
      const claims = () =>
        globSync(join(store.path, '*/promhive/claims/*/*.json'))
          .sort()
          .map((file) => JSON.parse(readFileSync(file, 'utf8')))
      const flags = [bucket.flag, ...(nats === null ? [] : [`--cluster.nats=${nats.url}`, '--cluster.shards=2'])]
      const nodes = []
      for (let i = 0; i < size; i++) nodes.push(await alertingNode(launcher, flags, exporter, pager))
      const [first] = nodes
      const settled = () =>
        until(
          'the hive has settled',
          async () => nats === null || (await first.server.api('cluster')).settled,
          waitMs,
          250,
        )

      for (const node of nodes) await node.start(...node.flags)
      await settled()
      for (const name of names) broken.add(name)
      await eventually(pages).toEqual(['firing', 'firing', 'firing', ''])
      broken.delete('Past')
      const { fingerprint } = await acknowledgedAlert(first)
      const request = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '{"name": "ann", "note": "on it"}',
      }
      const { silenceID } = await (
        await fetch(`${first.alertmanager}/api/promhive/alerts/${fingerprint}/acknowledgement`, request)
      ).json()
      const paged = 'pending fired notified'
      await eventually(() => timelinesOf(first)).toEqual([
        `${paged} acknowledged`,
        paged,
        `${paged} ended notified`,
        'pending',
      ])
      await eventually(claims).toHaveLength(size)
      const before = { incidents: await incidentsOf(first), firing: await firingSince(first), claims: claims() }
      // A crash may lose the last half second
      const { scrapes } = exporter
      await until('more scrapes', () => exporter.scrapes > scrapes + 2)

      // Only a hive of the last release is upgraded node by node
      const turns = commit === releases.at(-1) ? nodes.map((node) => [node]) : [nodes]
      for (const turn of turns) {
        await Promise.all(turn.map(({ server }) => server.stop(signal, waitMs)))
        for (const node of turn) {
          node.home.launcher = program
          await node.start(...node.flags)
        }
        await settled()
      }
      for (const node of nodes) {
        await eventually(() => firingSince(node)).toEqual(before.firing)
        await eventually(() => incidentsOf(node)).toMatchObject(before.incidents)
        await eventually(() => acknowledgedAlert(node)).toMatchObject({ status: { silencedBy: [silenceID] } })
      }

      // The same incidents end, without another page before. The acknowledgement does not mute the next outage
      broken.clear()
      await eventually(pages).toEqual(['firing resolved', 'firing resolved', 'firing resolved', ''])
      await eventually(() => incidentsOf(first)).toMatchObject(
        before.incidents.map(({ id }) => ({ id, endReason: 'resolved' })),
      )
      broken.add('Acknowledged')
      await eventually(() => pages()[0]).toBe('firing resolved firing')

      // After a crash, the server could be a copy of a running one, so it first lets the claim expire, which takes up
      // to four minutes
      const renewed = before.claims.map(({ id, term, token }) => ({
        id,
        term,
        token: expect.not.stringContaining(token),
        isStopped: false,
      }))
      await expect.poll(claims, { timeout: 300_000, interval: 250 }).toMatchObject(renewed)
    })
  },
)
