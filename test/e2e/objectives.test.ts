// Objectives for requests that tenants save on a real server, and with LONG=1 in a hive.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, shapes, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const tenants = ['shop', 'bank']
const access = {
  scope_label: 'tenant_id',
  tokens: tenants.map(tokenLine),
  grants: tenants.map((name) => ({ tokens: [name], may: ['read', 'write', 'configure'], scope: [name] })),
}
const checkout = { name: 'checkout', objective: 99.9, failed: 'requests_total{code="500"}', total: 'requests_total' }
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 90_000, interval: 500 })

describe.each(shapes)('%s', { timeout: 180_000 }, (_, count) => {
  let guarded
  /** Changes go to the first node, and reads to the last. */
  const send = async (token, method, path, body) => {
    const url = guarded.nodes.at(method === 'GET' ? -1 : 0).server + path
    const response = await fetch(url, { method, body, headers: bearer(token) })
    return { status: response.status, text: await response.text() }
  }
  const data = async (token, path) => JSON.parse((await send(token, 'GET', path)).text).data
  const listed = async (token, parameters = '') =>
    (await data(token, `/api/promhive/objectives?${parameters}`)).objectives
  const save = (token, name, objective) =>
    send(token, 'POST', '/config/v1/rules/objectives', JSON.stringify({ name, objectives: [objective] }))

  const minuteMs = 60_000
  const startMs = Math.floor(Date.now() / minuteMs - 40) * minuteMs
  /** One sample a minute, from `startMs` until now. `valueAt` may leave some out. */
  async function write(tenant, labels, valueAt) {
    const samples = Array.from({ length: 41 }, (_, i) => [valueAt(i), startMs + i * minuteMs])
    const sorted = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))
    const body = compressed(encodeV1([{ labels: sorted, samples: samples.filter(([value]) => value !== undefined) }]))
    expect((await send(tenant, 'POST', '/api/v1/write', body)).status).toBe(204)
  }

  beforeAll(async () => {
    const flags = ['--web.enable-config-api']
    guarded = await startGuarded({ access, nodes: count, config: 'global: {evaluation_interval: 1s}', flags })
  }, 240_000)
  afterAll(() => guarded?.stop())

  it('weighs failures by traffic, and keeps the history of an objective whose team has changed', async () => {
    // Ten minutes with 100 requests a second and no failure, then ten with 300 and 0.1 failures
    for (const [team, from, total, failed] of [
      ['old', 1, 100, 0],
      ['new', 11, 300, 0.1],
    ]) {
      const values = { ratio: 0.999, total_rate: total, failed_rate: failed }
      for (const [name, value] of Object.entries(values)) {
        // The first team's last sample is found for five minutes
        const last = team === 'old' ? 6 : 20
        const labels = { __name__: `promhive_objective_${name}`, objective: 'search', team }
        await write('bank', labels, (minute) => (minute >= from && minute <= last ? value : undefined))
      }
    }
    const period = `since=${startMs / 1000}&until=${startMs / 1000 + 20 * 60}`
    // 1 of 4,000 has failed. At this traffic, that is less than 0.1 % of the budget of 30 days
    expect(await listed('bank', period)).toMatchObject([
      {
        name: 'search',
        team: 'new',
        percent: 99.9,
        successPercent: 99.975,
        remainingBudget: 0.999,
        isMet: true,
        isRemoved: true,
      },
    ])
    expect(await listed('bank', `${period}&team=old`)).toEqual([])
    expect(await listed('shop', period)).toEqual([])
  })

  it('gives each tenant the alerts and figures of its own requests', async () => {
    await write('shop', { __name__: 'requests_total', code: '200' }, (minute) => 950 * minute)
    await write('shop', { __name__: 'requests_total', code: '500' }, (minute) => 50 * minute)
    // It has no series of failures
    await write('bank', { __name__: 'requests_total', code: '200' }, (minute) => 1000 * minute)
    for (const tenant of tenants) expect((await save(tenant, 'checkout', checkout)).status).toBe(202)

    const alertsOf = async (tenant) =>
      (await data(tenant, '/api/v1/alerts')).alerts.map(({ labels, state }) => `${labels.alertname} ${state}`)
    await eventually(() => alertsOf('shop')).toContain('ErrorBudgetBurnsFast firing')
    expect(await alertsOf('bank')).toEqual([])

    const source = {
      definition: { percent: 99.9, failed: checkout.failed },
      saved: { tenant: 'shop' },
      sharesGroup: false,
    }
    await eventually(() => listed('shop')).toMatchObject([
      {
        name: 'checkout',
        successPercent: 95,
        remainingBudget: expect.closeTo(0.995, 2),
        isMet: false,
        isRemoved: false,
        source,
      },
    ])
    await eventually(() => listed('bank')).toMatchObject([
      { successPercent: 100, remainingBudget: 1 },
      { name: 'search' },
    ])

    expect(await save('shop', 'other', checkout)).toMatchObject({
      status: 400,
      text: expect.stringContaining('is already in'),
    })
    expect((await send('shop', 'DELETE', '/config/v1/rules/objectives/checkout')).status).toBe(202)
    await eventually(() => listed('shop')).toMatchObject([{ successPercent: 95, isRemoved: true, source: null }])
  })
})
