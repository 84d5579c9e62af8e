// The subjects of docs/reference/nats-subjects.md, with a plain NATS client and a hive of two nodes.
import { connect } from '@nats-io/transport-node'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, startGuarded } from '../support/access/guarded.ts'
import { startWebhooks } from '../support/access/webhooks.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

describe.skipIf(natsMissing !== '')('the actors of a hive on NATS', { timeout: 120_000 }, () => {
  let guarded, hooks, exporter, client
  let load = 0
  const ask = async (name, body) =>
    (
      await client.request(`promhive.promhive.api.${name}`, typeof body === 'object' ? JSON.stringify(body) : body, {
        timeout: 30_000,
      })
    ).json()
  const post = (node, path, body) =>
    fetch(node.server + path, {
      method: 'POST',
      body,
      headers: { ...bearer('admin'), 'Content-Type': 'application/json' },
    })
  const notified = (name) => hooks.at('/').filter(({ groupLabels }) => groupLabels.alertname === name)

  beforeAll(async () => {
    hooks = await startWebhooks()
    exporter = await Exporter.start((_, response) =>
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(`load ${load}\n`),
    )
    const config = JSON.stringify({
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'app', static_configs: [{ targets: [exporter.address] }] }],
    })
    const files = { 'rules.yml': 'groups: [{name: g, rules: [{alert: High, expr: load > 0}]}]' }
    const flags = [
      '--web.enable-admin-api',
      '--web.enable-config-api',
      `--alertmanager.allowed-destination=${hooks.url}`,
    ]
    guarded = await startGuarded({ access: { grants: [] }, nodes: 2, config, files, flags })
    await post(
      guarded.nodes[0],
      '/mimir/api/v1/alerts',
      hooks.document('/', { routes: [{ matchers: ['alertname=Late'], group_wait: '1h' }] }),
    )
    client = await connect({ servers: guarded.nats.url, reconnect: false })
    await until(
      'both nodes have the routes',
      async () => (await ask('routes.status', { receiver: 'team' })).data.routes.length === 4 || null,
    )
  }, 240_000)
  afterAll(() => Promise.all([client?.close(), guarded?.stop(), hooks?.stop(), exporter?.stop()]))

  it.each([
    ['targets', 'scrape', { scrapePool: 'app' }, 'activeTargets', { health: 'up' }],
    ['rules', 'evaluate', { group: 'g' }, 'groups', { rules: [{ health: 'ok' }] }],
  ])('shows, runs and pauses %s', async (kind, verb, address, key, healthy) => {
    const one = async (name, more) => (await ask(`${kind}.${name}`, { ...address, ...more })).data?.[key][0] ?? null
    expect(await until('a node has it', () => one(verb), 60_000)).toMatchObject(healthy)
    await one('pause', { duration: '1h' })
    expect(await one('status')).toHaveProperty('pausedUntil')
    expect(await one('pause', { duration: '0' })).not.toHaveProperty('pausedUntil')
  })

  it('shows and flushes the alert groups of all nodes', async () => {
    for (const node of guarded.nodes)
      await post(node, '/alertmanager/api/v2/alerts', '[{"labels": {"alertname": "Late"}}]')
    const routes = (await ask('routes.status', { receiver: 'team' })).data.routes.filter(
      ({ groups }) => groups.length > 0,
    )
    expect([routes.map(({ node }) => node).sort(), notified('Late')]).toEqual([['n0', 'n1'], []])
    expect((await ask('routes.flush', { group: routes[0].groups[0].group })).data.routes).toHaveLength(2)
    expect(notified('Late')).toHaveLength(1)
  })

  it.each([
    ['routes.flush', { group: 'x' }, 'there is no group'],
    ['targets.pause', { scrapePool: 'app', scrapeURL: 'x', duration: '1h' }, 'unknown parameter "scrapeURL"'],
    ['rules.status', '{', 'not JSON'],
    ['rules', '', 'unknown subject'],
  ])('refuses %s with %j', async (name, body, message) => {
    expect(await ask(name, body)).toMatchObject({ status: 'error', error: expect.stringContaining(message) })
  })

  it('replies only to inboxes', async () => {
    client.publish('promhive.promhive.api.rules.status', '', { reply: 'promhive.promhive.elsewhere' })
    await until(
      'the refusal is logged',
      () => guarded.nodes.find(({ process }) => process.log.includes('its reply subject')) ?? null,
    )
  })

  it('names a node whose part is missing', async () => {
    await guarded.nodes[1].process.stop()
    expect((await ask('routes.status')).warnings).toEqual(['node n1 has not responded'])
    await guarded.restart(1)
  })

  it('notifies while NATS is down', async () => {
    await guarded.nats.kill(0)
    expect(notified('High')).toEqual([])
    load = 1
    await until('the new alert is notified', () => notified('High')[0] ?? null, 100_000)
  })
})
