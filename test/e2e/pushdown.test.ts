// A hive evaluates label functions and joins on its shards, within a tenant's scope, and explains this.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { natsMissing } from '../support/nats/server.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const access = {
  scope_label: 'tenant_id',
  tokens: [tokenLine('shop'), tokenLine('all')],
  grants: [
    { tokens: ['shop'], may: ['read'], scope: ['shop'] },
    { tokens: ['all'], may: ['read', 'write'] },
  ],
}
const join = 'sum by (node) (label_replace(cpu, "pod", "$1", "container", "(.*)/.*") * on (pod) group_left (node) info)'
const placesOf = ({ operation, runsOn, inputs }) => [`${runsOn}: ${operation}`, ...inputs.flatMap(placesOf)]

describe.skipIf(natsMissing)(`a hive of two nodes ${natsMissing}`, () => {
  let hive
  const get = async (token: string, path: string, form: Record<string, string>) =>
    (await fetch(`${hive.nodes[1].server}/api/${path}?${new URLSearchParams(form)}`, { headers: bearer(token) })).json()

  beforeAll(async () => {
    hive = await startGuarded({ access, nodes: 2, config: 'global: {}' })
    const one = (labels) => ({ labels: Object.entries(labels), samples: [[1, Date.now() - 1_000]] })
    const series = ['shop', 'bank'].flatMap((tenant_id) => [
      ...Array.from({ length: 600 }, (_, i) => one({ __name__: 'cpu', container: `p${i % 6}/${i}`, tenant_id })),
      ...Array.from({ length: 6 }, (_, i) =>
        one({ __name__: 'info', node: `${tenant_id}-${i % 2}`, pod: `p${i}`, tenant_id }),
      ),
    ])
    const headers = { ...bearer('all'), 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    const body = new Uint8Array(compressed(encodeV1(series)))
    expect((await fetch(`${hive.nodes[0].server}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
  }, 120_000)
  afterAll(() => hive?.stop())

  it("joins a tenant's series on the shards", async () => {
    const { result } = (await get('shop', 'v1/query', { query: join })).data
    expect(Object.fromEntries(result.map(({ metric, value }) => [metric.node, value[1]]))).toEqual({
      'shop-0': '300',
      'shop-1': '300',
    })
    const nowSeconds = Math.ceil(Date.now() / 1000)
    for (const times of [{}, { start: String(nowSeconds), end: String(nowSeconds + 60), step: '15' }]) {
      const { root, workers, stages } = (await get('shop', 'promhive/query_plan', { query: join, ...times })).data
      expect(placesOf(root).join(', ')).toBe(
        'shards: sum by (node), shards: * on (pod) group_left (node), shards: label_replace, shards: cpu, shards: info',
      )
      expect([stages, root.toCoordinator.series, root.inputs[0].toShards.series]).toEqual([2, 2 * workers, 6 * workers])
    }
  })

  it('narrows a selector by the other side of its join, unless statistics are requested', async () => {
    const query = 'count(cpu * on (container) group_left cpu{container=~"p1/(1|7)"})'
    const { root } = (await get('shop', 'promhive/query_plan', { query })).data
    expect(root.inputs[0].inputs[0]).toMatchObject({ operation: 'cpu', narrowedBy: 'container=~"p1/1|p1/7"' })
    expect((await get('shop', 'v1/query', { query })).data.result[0].value[1]).toBe('2')
    const { stats } = (await get('shop', 'v1/query', { query, stats: 'all' })).data
    expect(stats.samples.totalQueryableSamples).toBe(600 + 2)
  })

  it("reports Prometheus' error where the small side has duplicates", async () => {
    for (const path of ['v1/query', 'promhive/query_plan'])
      expect((await get('all', path, { query: join })).error).toMatch(
        /^found duplicate series for the match group \{pod="p\d"\} on the right/,
      )
  })
})
