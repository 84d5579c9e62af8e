// Dashboards in ConfigMaps with the label that the sidecar of Grafana's chart looks for.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { DashboardLibrary } from '../../../../src/web/dashboards/library.ts'
import { DashboardMaps } from '../../../../src/config/operator/dashboard-maps.ts'
import { discoveryBench } from '../../../support/discovery/discovery.ts'
import { KubernetesApi, status } from '../../../support/kubernetes/api.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-maps-'))
const kubeconfigFile = join(directory, 'config')
writeFileSync(
  kubeconfigFile,
  '{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: "http://api:8001"}}]}',
)
process.on('exit', () => rmSync(directory, { recursive: true }))

const configMap = (name, title, more = {}) => ({
  metadata: {
    name,
    namespace: 'shop',
    labels: { grafana_dashboard: '1' },
    annotations: { grafana_folder: 'Shop' },
    ...more,
  },
  data: { 'one.json': JSON.stringify({ uid: name, title, panels: [] }), 'notes.txt': 'none of it' },
})

function start(api, bytesMax = 1 << 20) {
  const bench = discoveryBench()
  bench.network.serve('api:8001', api.handler)
  const maps = new DashboardMaps(
    { selector: 'grafana_dashboard', namespaces: [], kubeconfigFile },
    bench.ports,
    bytesMax,
  )
  maps.start()
  let now = 0
  const library = new DashboardLibrary(
    [maps],
    [],
    { list: () => Promise.resolve([]) },
    { monotonicMs: () => (now += 10_000), sleep: () => Promise.resolve() },
  )
  const list = async () => {
    await bench.clock.advance(1_000)
    return library.list(new Set(), () => Promise.resolve(new Set()))
  }
  return { maps, library, list }
}

it('shows them as they come, change and go', async () => {
  const api = new KubernetesApi()
  api.put('configmaps', configMap('orders', 'Orders'))
  api.put('configmaps', configMap('other', 'Other', { labels: {} }))
  const { maps, library, list } = start(api)
  expect((await list()).dashboards).toMatchObject([{ uid: 'orders', title: 'Orders', folder: 'Shop', isOwn: false }])
  api.put('configmaps', configMap('orders', 'Orders of today', { annotations: {} }))
  expect((await list()).dashboards).toMatchObject([{ title: 'Orders of today', folder: '' }])
  expect(JSON.parse(await library.file('orders')).title).toBe('Orders of today')
  api.remove('configmaps', 'shop/orders')
  expect(await list()).toEqual({ dashboards: [], problems: [] })
  maps.stop()
})

it('keeps no more than fits', async () => {
  const api = new KubernetesApi()
  for (const name of ['a', 'b', 'c']) api.put('configmaps', configMap(name, 'x'.repeat(100)))
  const { maps, list } = start(api, 300)
  const { dashboards, problems } = await list()
  expect(dashboards.map(({ uid }) => uid)).toEqual(['a', 'b'])
  expect(problems).toEqual([
    { file: 'ConfigMap shop/c/one.json', problem: 'ConfigMaps with dashboards have more than 300 bytes together' },
  ])
  maps.stop()
})

it('does not blame the limit for an empty file', async () => {
  const api = new KubernetesApi()
  api.put('configmaps', { ...configMap('a', 'A'), data: { 'one.json': '' } })
  const { maps, list } = start(api)
  const { problems } = await list()
  expect(problems).toEqual([{ file: 'ConfigMap shop/a/one.json', problem: expect.stringContaining('JSON') }])
  maps.stop()
})

it('says why there are none', async () => {
  const api = new KubernetesApi()
  api.refusals.set('configmaps', status(403, 'Forbidden'))
  const { maps, list } = start(api)
  const { problems } = await list()
  expect(problems).toMatchObject([{ file: '--kubernetes.dashboards' }])
  expect(problems[0].problem).toContain('403')
  maps.stop()
})

it('does not count replaced and deleted versions towards the limit', async () => {
  const api = new KubernetesApi()
  const { maps, list } = start(api, 300)
  for (const letter of 'xyz') {
    api.put('configmaps', configMap('a', letter.repeat(200)))
    expect((await list()).dashboards).toMatchObject([{ title: letter.repeat(200) }])
  }
  api.remove('configmaps', 'shop/a')
  api.put('configmaps', configMap('b', 'x'.repeat(200)))
  expect((await list()).dashboards).toMatchObject([{ uid: 'b' }])
  maps.stop()
})
