// The server and `check dashboards` read a folder as people have it.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkDashboards } from '../../../../src/cli/tool/check/dashboards.ts'
import { DashboardLibrary } from '../../../../src/web/dashboards/library.ts'
import { dashboardFiles } from '../../../../src/server/dashboard-files.ts'

const dashboard = JSON.stringify({ title: 'Größe', panels: [] }, null, 2)
const utf16 = () => Buffer.from(`\uFEFF${dashboard}`, 'utf16le')
const read = { file: 'a.json', printed: 'SUCCESS: "Größe"', titles: ['Größe'] }
const skipped = { file: 'a.yml', printed: 'SKIPPED', titles: [] }

it.each([
  { name: 'UTF-16', content: utf16(), ...read },
  { name: 'big-endian UTF-16', content: utf16().swap16(), ...read },
  { name: 'providers', content: 'apiVersion: 1\r\nproviders:\r\n  - name: default\r\n', ...skipped },
  { name: 'providers of Grafana 4', content: "- name: default\n  type: 'file'\n", ...skipped },
  { name: 'data sources', content: 'apiVersion: 1\ndatasources: []\n', ...skipped },
  {
    name: 'other YAML',
    file: 'a.yml',
    content: 'groups: []',
    printed: 'FAILED',
    titles: [],
    problem: /there is none/,
    codes: [1, 1],
  },
  {
    name: 'Windows-1252',
    file: 'a.json',
    content: Buffer.from(dashboard, 'latin1'),
    printed: 'WARNING: line 2 has characters that are shown as \uFFFD: save the file as UTF-8',
    codes: [0, 3],
    titles: ['Gr\uFFFD\uFFFDe'],
    problem: /^line 2 .* save the file as UTF-8$/,
  },
])('a file with $name', async ({ file, content, printed, titles, problem, codes = [0, 0] }) => {
  const directory = mkdtempSync(join(tmpdir(), 'dashboards-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, file), content)

  const lines = []
  const print = (line) => lines.push(line)
  const check = (flags) => checkDashboards([directory], flags, { print, printError: print, readFile: readFileSync })
  expect([check({ lintFatal: false }), check({ lintFatal: true })]).toEqual(codes)
  expect(lines.join()).toContain(printed)

  const clock = { monotonicMs: () => 0, sleep: async () => {} }
  const library = new DashboardLibrary([dashboardFiles(directory)], [], { list: async () => [] }, clock)
  const { dashboards, problems } = await library.list(new Set(), async () => new Set())
  expect(dashboards.map(({ title }) => title)).toEqual(titles)
  expect(problems).toEqual(problem === undefined ? [] : [{ file, problem: expect.stringMatching(problem) }])
})
