// Grafana's API for annotations, on the real store. Tokens and hives are in test/e2e/user.test.ts and
// test/e2e/hive-user-commands.test.ts.
import { Readable } from 'node:stream'
import { fastify } from 'fastify'
import { expect, it } from 'vitest'
import { mergeState } from '../../../../src/cli/tool/backup-state.ts'
import { restoreBackup } from '../../../../src/cli/tool/restore-backup.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { dayMs } from '../../../../src/core/base/time/units.ts'
import { matcherOfValues, Scope } from '../../../../src/core/model/scope.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../../src/core/ports/simulated/random.ts'
import { annotationsPerDayMax, AnnotationStore } from '../../../../src/server/annotations.ts'
import { copyState } from '../../../../src/server/storage/backup-state.ts'
import { Form } from '../../../../src/web/api/edge/form.ts'
import { canonicalUrl } from '../../../../src/web/api/edge/path-spellings.ts'
import { annotationRoutes } from '../../../../src/web/api/prometheus/annotations/routes.ts'

const startMs = 1.8e12

function server({ disk = simulatedDisk(seededRng(1)), dataDirectory = '/data', enableSilences = true } = {}) {
  const clock = { now: startMs, nowMs: () => clock.now }
  const registry = { isMember: true }
  const random = simulatedRandom(dataDirectory.length)
  const store = new AnnotationStore({ clock, disk, logger: silentLogger, dataDirectory, random, registry })
  const backend = { annotations: () => store, dashboards: { editing: null } }
  const routes = annotationRoutes({ backend, options: { enableSilences }, clock })

  async function ask(operation: string, body?: unknown, tenants?: string[]) {
    const [method, url] = operation.split(' ')
    const [path, query = ''] = `/api/annotations${url ?? ''}`.split('?')
    const [, id] = /\/(\d+)$/.exec(path) ?? []
    const route = routes.find((one) => one.methods[0] === method && one.path === path.replace(/\d+$/, ':id'))
    const form = new Form()
    form.add(query)
    const text = typeof body === 'string' ? body : JSON.stringify(body ?? '')
    const response = await route.handler({
      raw: Object.assign(Readable.from([Buffer.from(text)]), { headers: {} }),
      memory: { reserveBody() {}, acquireParsed() {} },
      form,
      parameters: { id },
      audited: {},
      webUser: () => '',
      caller: tenants ? { name: 'ci', scopeLabel: 'tenant', tenants: () => [] } : null,
      scope: tenants ? new Scope([matcherOfValues('tenant', tenants)]) : null,
    })
    return JSON.parse(response.body)
  }
  const texts = async (query = '', tenants?: string[]) =>
    (await ask(`GET ?${query}`, undefined, tenants)).map(({ text }) => text)
  return { ask, texts, clock, registry, store }
}

it.each([
  ['', { text: 'a' }, { time: startMs, timeEnd: startMs, tags: [] }],
  ['', { text: 'a', time: 1.7e12, timeEnd: 0, tags: null, isRegion: false }, { time: 1.7e12, timeEnd: 1.7e12 }],
  ['', { text: 'a', time: 1.7e9, timeEnd: 1.7e9 + 60 }, { time: 1.7e12, timeEnd: 1.7e12 + 60_000 }],
  ['', { text: 'a', time: 1.75e12, timeEnd: 1.7e12 }, { time: 1.7e12, timeEnd: 1.75e12 }],
  ['', { text: 'a', timeEnd: startMs + 60_000 }, { time: startMs, timeEnd: startMs + 60_000 }],
  ['', '\uFEFF{"text":"a","tags":[" b","b",""]}\r\n', { text: 'a', tags: ['b'] }],
  ['/graphite', { what: 'a', data: 'b', when: 1.7e9, tags: 'c d' }, { text: 'a\nb', time: 1.7e12, tags: ['c', 'd'] }],
])('reads POST %s %j', async (path, body, expected) => {
  const { ask } = server()
  const { id } = await ask(`POST ${path}`, body)
  expect(await ask(`GET /${id}`)).toMatchObject(expected)
})

it.each([
  [{ text: ' ' }, '"text" is empty'],
  [{ text: 'a', time: '1700000000000' }, 'time: not an integer'],
  [{ text: 'a', time: 1.7e15 }, 'no time in milliseconds'],
  [{ text: 'a', tags: 'b' }, 'tags: not a list'],
  [{ text: 'a'.repeat(2_001) }, 'the limit is 2000'],
  [{ text: 'a', tags: ['b'.repeat(501)] }, 'the limit is 500'],
  ['text=a', 'as JSON'],
])('refuses a wrong body, and stores nothing: %#', async (body, message) => {
  const { ask, texts } = server()
  await expect(ask('POST', body)).rejects.toThrow(message)
  expect(await texts()).toEqual([])
})

it('filters like Grafana, and lists the newest first', async () => {
  const { ask, texts } = server()
  await ask('POST', { text: 'old', time: startMs - 100, tags: ['a'] })
  await ask('POST', { text: 'period', time: startMs - 90, timeEnd: startMs - 10, tags: ['a', 'b'] })
  await ask('POST', { Text: 'panel', dashboardUid: 'shop', panelID: 2, tags: ['c'] }) // Go ignores the case of names
  expect(await texts(`from=${startMs - 50}&to=${startMs - 40}`)).toEqual(['period'])
  expect(await texts('tags=a&tags=b')).toEqual(['period'])
  expect(await texts('tags=b&tags=c&matchAny=true')).toEqual(['panel', 'period'])
  expect(await texts('dashboardUID=shop&panelId=2')).toEqual(['panel'])
  expect(await texts('limit=2')).toEqual(['panel', 'period'])
})

it("reads Grafana's tags as keys with values, and its booleans", async () => {
  const { ask, texts } = server()
  await ask('POST', { text: 'prod', time: startMs + 2, tags: ['env: prod'] })
  await ask('POST', { text: 'test', time: startMs + 1, tags: ['env:test'] })
  await ask('POST', { text: 'other', tags: ['environment'] })
  expect(await texts('tags=env')).toEqual(['prod', 'test'])
  expect(await texts('tags=env:prod')).toEqual(['prod'])
  expect(await texts('tags=')).toEqual(['prod', 'test', 'other'])
  expect(await texts('tags=env:test&tags=environment&matchAny=True')).toEqual(['test', 'other'])
})

it.each([
  ['/monitor/api/annotations/', '/monitor/api/annotations'],
  ['/monitor/api/annotations/7/?a=b', '/monitor/api/annotations/7?a=b'],
  ['/monitor/api/v1/query/', '/monitor/api/v1/query/'],
])('routes %s as %s', (url, expected) => {
  expect(canonicalUrl(fastify(), 'POST', url, { routePrefix: '/monitor' })).toBe(expected)
})

it('ends a deployment by PATCH, and replaces its tags by PUT', async () => {
  const { ask } = server()
  const { id } = await ask('POST', { text: 'a', tags: ['b'] })
  await ask(`PATCH /${id}`, { timeEnd: startMs + 5 })
  expect(await ask(`GET /${id}`)).toMatchObject({ text: 'a', tags: ['b'], time: startMs, timeEnd: startMs + 5 })
  await ask(`PUT /${id}`, { text: 'c' })
  expect(await ask(`GET /${id}`)).toMatchObject({ text: 'c', tags: [], timeEnd: startMs + 5 })
})

it('keeps tenants apart, also at the daily limit', async () => {
  const { ask, texts, clock } = server()
  const { id } = await ask('POST', { text: 'bank' }, ['bank'])
  await ask('POST', { text: 'server' })
  expect(await texts('', ['shop'])).toEqual([])
  await expect(ask(`DELETE /${id}`, undefined, ['shop'])).rejects.toThrow('no annotation')
  expect(await texts('', ['bank', 'shop'])).toEqual(['bank'])

  for (let i = 0; i < annotationsPerDayMax; i++) await ask('POST', { text: 'loop' }, ['shop'])
  await expect(ask('POST', { text: 'loop' }, ['shop'])).rejects.toThrow('within 24 hours')
  await ask('POST', { text: 'bank again' }, ['bank'])
  clock.now += dayMs
  await ask('POST', { text: 'next day' }, ['shop'])
  expect(await texts('limit=1')).toEqual(['next day'])
})

it('takes no annotation on a server that allows no changes, or on a drained node', async () => {
  await expect(server({ enableSilences: false }).ask('POST', { text: 'a' })).rejects.toThrow('--web.enable')
  const { ask, registry } = server()
  registry.isMember = false
  await expect(ask('POST', { text: 'a' })).rejects.toThrow('no member')
})

it('restores the annotations of all nodes, with the deletions that one of them has missed', async () => {
  const disk = simulatedDisk(seededRng(1))
  const directories = ['/a', '/bb']
  const [a, b] = directories.map((dataDirectory) => server({ disk, dataDirectory }))
  const { id } = await a.ask('POST', { text: 'deleted' })
  b.store.records.merge(a.store.records.encode())
  await a.ask(`DELETE /${id}`)
  await a.ask('POST', { text: 'of a', time: startMs + 1 })
  await b.ask('POST', { text: 'of b' })

  for (const dataDirectory of directories)
    copyState({ disk, dataDirectory, alertmanagerDirectory: '' }, `/parts${dataDirectory}`)
  mergeState(disk, ['/parts/a', '/parts/bb'], '/backup')
  await restoreBackup('/backup', '/restored', { disk, progress() {}, nowMs: startMs })
  expect(await server({ disk, dataDirectory: '/restored' }).texts()).toEqual(['of a', 'of b'])
})
