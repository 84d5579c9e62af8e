// Which dashboards there are while files come, change and go.
import { expect, it } from 'vitest'
import { DashboardLibrary } from '../../../../src/web/dashboards/library.ts'

const file = (title, more = {}) =>
  JSON.stringify({ uid: title, title, panels: [{ type: 'stat', targets: [{ expr: 'up' }] }], ...more })
const own = { dashboard: { uid: 'own', title: 'Own', panels: [] }, needs: ['there'] }
const jobs = {
  list: () => Promise.resolve(['app']),
  metrics: (job) =>
    Promise.resolve({ names: job === 'app' ? ['up'] : [], types: new Map(), labelsOf: async () => new Map() }),
}

function start(files) {
  let now = 0
  const reads = []
  const source = {
    name: '--web.dashboards',
    list: () => Object.entries(files).map(([path, text]) => ({ path, sizeBytes: text.length, version: '' })),
    read: (path) => (reads.push(path), files[path] ?? null),
  }
  const library = new DashboardLibrary([source], [own], jobs, {
    monotonicMs: () => now,
    sleep: () => Promise.resolve(),
  })
  const exists = (names) => Promise.resolve(new Set(names))
  const list = async (...metrics) => ((now += 10_000), library.list(new Set(metrics), exists))
  const titles = async (...metrics) => (await list(...metrics)).dashboards.map(({ title }) => title)
  return { library, list, titles, reads }
}

it('reads a file again only when it has changed', async () => {
  const files = { 'a.json': file('A'), 'team/b.json': file('B') }
  const { list, titles, reads } = start(files)
  expect((await list()).dashboards.map(({ title, folder }) => [title, folder])).toEqual([
    ['A', ''],
    ['B', 'team'],
    ['Own', 'Promhive'],
    ['Job app', 'Jobs'],
  ])
  files['a.json'] = file('Another')
  delete files['team/b.json']
  expect(await titles()).toEqual(['Another', 'Own', 'Job app'])
  expect(reads).toEqual(['a.json', 'team/b.json', 'a.json'])
})

it('names what is wrong with a file, and shows the others', async () => {
  const { list } = start({
    'a.json': file('A'),
    'b.json': '{',
    'c.json': file('A'),
    'd.json': 'x'.repeat(5 << 20),
    'e.yaml': 'a: 1',
  })
  const { dashboards, problems } = await list()
  expect(dashboards.map(({ title }) => title)).toEqual(['A', 'Own', 'Job app'])
  expect(problems.map((one) => one.file).sort()).toEqual(['b.json', 'c.json', 'd.json', 'e.yaml'])
  expect(problems.find((one) => one.file === 'c.json').problem).toContain('a.json')
})

it('finds dashboards by metric, and opens them by uid alone', async () => {
  const files = {
    'a.json': file('A'),
    'b.json': file('B', { panels: [{ type: 'stat', targets: [{ expr: 'rate(x[5m]) / up' }] }] }),
    'own.json': file('own'),
  }
  const { library, titles } = start(files)
  expect(await titles('up', 'x')).toEqual(['B', 'A', 'own'])
  expect((await library.open('B')).panels[0].queries[0].expr).toBe('rate(x[5m]) / up')
  // a file takes the place of an own dashboard
  expect((await library.open('own')).isOwn).toBe(false)
  expect(JSON.parse(await library.file('job:app')).title).toBe('Job app')
  for (const uid of ['../a.json', 'a.json', 'job:none', ''])
    await expect(library.open(uid)).rejects.toMatchObject({ code: 'NOT_FOUND' })
})

it('takes no place for a name where a file has no uid', async () => {
  const { titles, library } = start({ 'team/cpu.json': file('C', { uid: undefined }) })
  expect(await titles()).toContain('C')
  expect((await library.open('team/cpu')).title).toBe('C')
})

it('says that the directory cannot be read', async () => {
  const source = {
    name: '--web.dashboards',
    list: () => {
      throw new Error('no such directory')
    },
    read: () => null,
  }
  const library = new DashboardLibrary([source], [], jobs, { monotonicMs: () => 0, sleep: () => Promise.resolve() })
  expect((await library.list(new Set(), () => Promise.resolve(new Set()))).problems).toEqual([
    { file: '--web.dashboards', problem: 'no such directory' },
  ])
})

it("lists a uid once for each namespace, and lets it name a tenant's own dashboard", async () => {
  const source = {
    name: 'maps',
    list: () => ['bank', 'shop'].map((namespace) => ({ path: namespace, namespace, sizeBytes: 1, version: '' })),
    read: (path) => file(path, { uid: 'same' }),
  }
  const library = new DashboardLibrary([source], [], jobs, { monotonicMs: () => 0, sleep: () => Promise.resolve() })
  const seen = async (viewer) => {
    const { dashboards } = await library.list(new Set(['up']), async () => new Set(), viewer)
    return Promise.all(dashboards.map(async ({ uid }) => `${uid} ${(await library.open(uid, viewer)).title}`))
  }
  expect(await seen(jobs)).toEqual(['same bank', 'same~shop shop'])
  expect(await seen({ ...jobs, hasTenant: (name) => name === 'shop' })).toEqual(['same shop', 'same~bank bank'])
})
