import { readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { dashboardOf } from '../../../../src/web/dashboards/dashboard.ts'
import { documentsOf } from '../../../../src/web/dashboards/documents.ts'
import { GrafanaApi } from '../../../../src/web/dashboards/grafana/api.ts'
import { ImportedFiles } from '../../../../src/web/dashboards/grafana/imported-files.ts'
import { nodeDisk } from '../../../../src/core/ports/node/disk.ts'
import { grafanaResponse, grafanaToken } from '../../../support/dashboards/grafana-mock.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

const content = {
  dashboards: ['a', 'b', 'c'].map((uid) => ({ uid, title: uid, panels: [{ libraryPanel: { uid: `panel-${uid}` } }] })),
  library: { 'panel-a': { type: 'stat', targets: [{ expr: 'up' }] } },
}

async function read(statusOf = (_url) => 0, token = grafanaToken, served = content) {
  const request = async ({ url }) => {
    const [status, json] = grafanaResponse(served, url, `Bearer ${token}`)
    return { status: statusOf(url) || status, headers: {}, body: Buffer.from(JSON.stringify(json)) }
  }
  const api = new GrafanaApi('', { request }, async () => {})
  return { all: await Array.fromAsync(api.dashboards(() => {})), failed: api.problems.map(({ name }) => name) }
}

it('reads all pages, nested folders and library panels, although every second request is refused', async () => {
  let count = 0
  const { all } = await read(() => (count++ % 2 === 0 ? 429 : 0))
  expect(all.map(({ uid, json }) => `${json.folderTitle}/${uid}`)).toEqual([
    'Teams/Shop/a',
    'Teams/Shop/b',
    'Teams/Shop/c',
  ])
  expect(dashboardOf(all[0].json, {}).panels[0].queries[0].expr).toBe('up')
  expect(dashboardOf(all[1].json, {}).panels[0].missing).toMatch(/library/i)
})

it('reads a dashboard of schema v2, with its folder and its library panel', async () => {
  const newer = {
    uid: 'newer',
    elements: { one: { kind: 'LibraryPanel', spec: { libraryPanel: { uid: 'panel-a' } } } },
    layout: { kind: 'GridLayout', spec: { items: [{ kind: 'GridLayoutItem', spec: { element: { name: 'one' } } }] } },
  }
  const { all } = await read(undefined, grafanaToken, { ...content, dashboards: [newer] })

  const [{ dashboard }] = documentsOf(JSON.stringify(all[0].json), 'newer.json')
  expect(dashboard).toMatchObject({ uid: 'newer', folderTitle: 'Teams/Shop' })
  expect(dashboardOf(dashboard, {}).panels[0].queries[0].expr).toBe('up')
})

it('names the dashboards that it cannot read completely, and a wrong token', async () => {
  const result = await read((url) => (url.endsWith('/panel-a') ? 500 : url.endsWith('/uid/b') ? 403 : 0))
  expect(result).toMatchObject({ all: [{ uid: 'c' }], failed: ['a', 'b'] })
  await expect(read(undefined, 'wrong')).rejects.toThrow('GRAFANA_TOKEN')
})

it('replaces only its own unedited files', () => {
  const directory = temporaryDirectory()
  onTestFinished(() => directory.remove())
  const save = (version, uid = 'a') => new ImportedFiles(nodeDisk(), directory.path).save({ uid, json: { version } })
  expect([1, 1, 2].map((version) => save(version).result)).toEqual(['saved', 'unchanged', 'saved'])
  for (const uid of ['a', 'foreign']) {
    writeFileSync(`${directory.path}/${uid}.json`, 'edited')
    expect([save(3, uid).result, readFileSync(save(4, uid).path, 'utf8')]).toEqual(['kept', 'edited'])
  }
  expect(dirname(save(1, '../b').path)).toBe(directory.path)
})
