// A mounted ConfigMap: files are links into a folder whose name begins with two dots,
// and all of them lead elsewhere at once when it changes.
import { mkdirSync, renameSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { DashboardLibrary } from '../../../../src/web/dashboards/library.ts'
import { dashboardFiles } from '../../../../src/server/dashboard-files.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

const { path: root, remove } = temporaryDirectory()
afterAll(remove)

/**
 * As the kubelet does it. Times say nothing: files that come out of an image or a repository may all have the same one.
 */
function publish(version, files) {
  mkdirSync(join(root, version))
  for (const [name, title] of Object.entries(files)) {
    writeFileSync(join(root, version, name), JSON.stringify({ uid: name, title, panels: [] }))
    utimesSync(join(root, version, name), 1, 1)
  }
  symlinkSync(version, join(root, '..data_tmp'))
  renameSync(join(root, '..data_tmp'), join(root, '..data'))
}

it('follows the links when they change', async () => {
  publish('..1', { 'a.json': 'Before', 'b.json': 'Gone' })
  for (const name of ['a.json', 'b.json', 'c.json']) symlinkSync(`..data/${name}`, join(root, name))
  let now = 0
  const library = new DashboardLibrary(
    [dashboardFiles(root)],
    [],
    { list: async () => [] },
    { monotonicMs: () => now, sleep: async () => {} },
  )
  const titles = async () => {
    now += 10_000
    const { dashboards, problems } = await library.list(new Set(), async () => new Set())
    return [dashboards.map(({ title }) => title), problems]
  }
  expect(await titles()).toEqual([['Before', 'Gone'], []])
  expect((await library.open('a.json')).title).toBe('Before')
  publish('..2', { 'a.json': 'Behind', 'c.json': 'New' })
  rmSync(join(root, '..1'), { recursive: true })
  expect(await titles()).toEqual([['Behind', 'New'], []])
  expect((await library.open('a.json')).title).toBe('Behind')
})

it('reads files and keys of ConfigMaps whose extensions are in upper case', async () => {
  const { path, remove: removeOwn } = temporaryDirectory()
  onTestFinished(removeOwn)
  writeFileSync(join(path, 'Shop.JSON'), JSON.stringify({ title: 'Shop', panels: [] }))
  writeFileSync(
    join(path, 'maps.YAML'),
    'kind: ConfigMap\ndata:\n  Orders.Json: |\n    {"title": "Orders", "panels": []}\n',
  )
  const library = new DashboardLibrary(
    [dashboardFiles(path)],
    [],
    { list: async () => [] },
    { monotonicMs: () => 0, sleep: async () => {} },
  )
  const { dashboards, problems } = await library.list(new Set(), async () => new Set())
  expect([dashboards.map(({ uid }) => uid).sort(), problems]).toEqual([['Shop', 'maps/Orders'], []])
})
