// `promhive export` and the dashboards in `promhive check`, on real files.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { asRuleFile, exportSaved } from '../../../src/cli/export/export.ts'
import { checkService } from '../../../src/cli/tool/check/service.ts'
import { toolIo, toolPorts } from '../../../src/cli/tool/tool-io.ts'
import { joinName, openFolder } from '../../../src/config/saved/kinds.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const group = 'name: shop\n# Why\nrules:\n  - alert: Long\n    expr: |\n      queue\n\n      > 5\n'
const dashboard = (expr = 'up') =>
  JSON.stringify({ uid: 'shop', title: 'Shop', panels: [{ type: 'stat', targets: [{ expr }] }] })

function installation(config = '') {
  const { path: directory, remove } = temporaryDirectory()
  onTestFinished(remove)
  const pathOf = (name: string): string => join(directory, name)
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(pathOf(name)), { recursive: true })
    writeFileSync(pathOf(name), text)
  }
  write('promhive.flags', '--config.file=prometheus.yml\n')
  write('prometheus.yml', config)

  function save(kind, uid: string, text: string | null): void {
    const folder = openFolder(kind, pathOf('data'), { ...toolPorts, logger: silentLogger })
    folder.save(uid, folder.kind.pathOf(uid), text === null ? null : Buffer.from(text), 'ann')
  }
  async function run(command): Promise<string> {
    const lines: string[] = []
    const print = (line: string) => void lines.push(line.replaceAll(directory, '.'))
    return `${await command({ ...toolIo(), print, printError: print })}: ${lines.join('\n')}`
  }
  const flags = [`--config.file=${pathOf('prometheus.yml')}`, `--storage.tsdb.path=${pathOf('data')}`]
  return {
    pathOf,
    write,
    save,
    read: (name: string) => readFileSync(pathOf(name), 'utf8'),
    exportAll: () => run((io) => exportSaved(undefined, { directory }, io)),
    check: (...more: string[]) => run((io) => checkService([...flags, ...more], io, { isStrict: true })),
  }
}

it('writes files that a server loads, and keeps those of tenants apart', async () => {
  const { save, exportAll, read, write, check } = installation()
  save('sharedDashboards', 'shop', dashboard())
  save('rules', joinName('', 'web', 'shop'), group)
  save('rules', joinName('bank', 'web', 'shop'), group)
  save('alertmanager', joinName('bank', 'routes'), 'secret')
  expect(await exportAll()).toBe('0: ./exported: 3 written, 0 unchanged, 0 kept, 0 failed')
  expect(read('exported/dashboards/shop.json')).toBe(dashboard())
  expect(read('exported/tenants/bank/rules/web.shop.yml')).toContain('# Why')

  write('prometheus.yml', 'rule_files: [exported/rules/*.yml]')
  expect(await check()).toMatch(/^0: [^]*exported\/dashboards\/shop.json\n {2}SUCCESS/)
  await expect(exportAll()).rejects.toThrow('run its saved rules twice')
})

it('follows changes, but neither overwrites an edited file nor deletes one', async () => {
  const { save, exportAll, read, write, pathOf } = installation()
  save('sharedDashboards', 'shop', dashboard())
  save('rules', joinName('', 'web', 'shop'), group)
  await exportAll()
  save('sharedDashboards', 'shop', dashboard('down'))
  save('rules', joinName('', 'web', 'shop'), null)
  expect(await exportAll()).toMatch(/^0: The server no longer has rules\/web.shop.yml[^]*1 written/)
  expect(read('exported/rules/web.shop.yml')).toContain('Long')

  write('exported/dashboards/shop.json', dashboard('edited'))
  expect(await exportAll()).toContain('Kept dashboards/shop.json')
  rmSync(pathOf('data'), { recursive: true })
  await expect(exportAll()).rejects.toThrow('where the server runs')
})

it.each([
  group,
  `---\n${group}...\n`,
  `\uFEFF${group.replaceAll('\n', '\r\n')}`,
  JSON.stringify(parse(group), null, 1),
])('keeps the meaning of a group: %#', (text) =>
  expect(parse(asRuleFile(text, 'file'))).toEqual({ groups: [parse(group)] }),
)

it('fails the check for a broken dashboard, and warns of a query that is no PromQL', async () => {
  const { write, check, pathOf } = installation()
  const flag = `--web.dashboards=${pathOf('boards')}`
  expect(await check(flag)).toMatch(/^1: [^]*cannot find .\/boards/)
  write('boards/shop.json', dashboard('sum(up'))
  expect(await check(flag)).toMatch(/^0: [^]*not PromQL/)
  write('boards/shop.json', '{"title": ')
  expect(await check(flag)).toMatch(/^1: [^]*boards\/shop.json\n {2}FAILED/)
})
