// What `promhive backup` takes of an installation's files, and what `promhive restore` makes of them.
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { backUpInstallation } from '../../../src/cli/backup/back-up.ts'
import { readManifest } from '../../../src/cli/backup/manifest.ts'
import { planRestore } from '../../../src/cli/backup/restore-plan.ts'
import { restoreInstallation } from '../../../src/cli/backup/restore.ts'
import { toolIo, toolPorts } from '../../../src/cli/tool/tool-io.ts'
import { temporaryDirectory } from '../../support/processes.ts'

/** No server can listen at this address, so none is taken to run. */
const address = '--web.listen-address=127.0.0.1:0'

function installation(files: Record<string, string> = {}, flags: readonly string[] = []) {
  const { path: root, remove } = temporaryDirectory()
  onTestFinished(remove)
  const write = (name: string, text: string): void => {
    fs.mkdirSync(dirname(join(root, name)), { recursive: true })
    fs.writeFileSync(join(root, name), text.replaceAll('ROOT', root))
  }
  const all = { 'old/promhive.flags': [address, ...flags].join('\n'), 'old/prometheus.yml': '{}', ...files }
  write('old/data/queries.active', '')
  for (const [name, text] of Object.entries(all)) write(name, text)

  const output: string[] = []
  const print = (line: string): void => void output.push(line.replaceAll(root, 'ROOT'))
  const io = { ...toolIo(), print, printError: print }
  return {
    root,
    io,
    write,
    output,
    read: (name: string) => fs.readFileSync(join(root, name), 'utf8').replaceAll(root, 'ROOT'),
    backUp: () => backUpInstallation(`${root}/backup`, { directory: `${root}/old` }, io),
    restore: () => restoreInstallation(`${root}/backup`, { directory: `${root}/new`, isService: false }, io),
  }
}

it('restores unknown files, modes and links, and leads paths into the new directory', async () => {
  const { root, read, backUp, restore } = installation(
    {
      'old/prometheus.yml': 'rule_files: [ROOT/old/.rules/*.yml, ROOT/older/a.yml]',
      'old/.rules/a.yml': 'groups: []',
      'old/secrets/token': 'ROOT/old/',
      'old/boards/a.json': '{}',
      'volume/queries.active': '',
    },
    ['--web.dashboards=ROOT/old/boards', '--storage.tsdb.path=ROOT/volume', '--alertmanager.storage.path=ROOT/am'],
  )
  fs.rmSync(`${root}/old/data`, { recursive: true })
  fs.chmodSync(`${root}/old/secrets/token`, 0o400)
  fs.symlinkSync('secrets/token', `${root}/old/link`)
  expect([await backUp(), await restore()]).toEqual([0, 0])

  expect(['prometheus.yml', '.rules/a.yml', 'link'].map((name) => read(`new/${name}`))).toEqual([
    'rule_files: [ROOT/new/.rules/*.yml, ROOT/older/a.yml]',
    'groups: []',
    'ROOT/old/',
  ])
  expect(read('new/promhive.flags').match(/^--.*/gm)).toEqual([
    address,
    '--web.dashboards=boards',
    '--storage.tsdb.path=data',
  ])
  expect([fs.statSync(`${root}/new/link`).mode & 0o777, fs.readlinkSync(`${root}/new/link`)]).toEqual([
    0o400,
    'secrets/token',
  ])
})

it('names what it leaves out, and a restore fails until the needed files are there', async () => {
  const { root, output, backUp, restore } = installation({
    'old/prometheus.yml': 'rule_files: [linked.yml, ROOT/outside.yml]',
    'old/.ssh/key': '',
    'old/film': '',
    'outside.yml': '',
    'target.yml': '',
  })
  fs.truncateSync(`${root}/old/film`, 17 << 20)
  fs.symlinkSync(`${root}/target.yml`, `${root}/old/linked.yml`)
  await backUp()
  expect(output[0]!.split('\n  ').slice(1)).toEqual([
    'ROOT/old/.ssh, which the configuration does not name',
    'ROOT/old/film, which the configuration does not name',
    'ROOT/target.yml, which the server needs',
    'ROOT/outside.yml, which the server needs',
  ])

  fs.rmSync(`${root}/outside.yml`)
  expect([await restore(), output.at(-2)]).toEqual([1, expect.stringMatching(/include:\n {2}ROOT\/outside.yml$/)])
})

it.each([
  ['new/prometheus.yml', 'restore overwrites no file'],
  ['new/data/other', 'it is not empty'],
  ['backup/installation/files/prometheus.yml', 'has been changed'],
  ['backup/installation/manifest.json', 'is damaged'],
])('writes no file if it finds another %s', async (name, message) => {
  const { root, read, write, backUp, restore } = installation()
  await backUp()
  write(name, 'other')
  await expect(restore()).rejects.toThrow(message)
  expect([read(name), fs.existsSync(`${root}/new/promhive.flags`)]).toEqual(['other', false])
})

it.each(['mistyped', 'unmounted'])('writes no backup if the data directory is %s', async (name) => {
  const { root, backUp } = installation({}, [`--storage.tsdb.path=ROOT/${name}`])
  fs.mkdirSync(`${root}/unmounted`)
  await expect(backUp()).rejects.toThrow('it is missing or empty')
  expect(fs.existsSync(`${root}/backup`)).toBe(false)
})

it('writes nothing into a backup or into the data, also through a link', async () => {
  const { root, io, backUp } = installation({ 'BACKUP.txt': 'The notes of an operator' })
  const backUpTo = (name: string) => backUpInstallation(`${root}/${name}`, { directory: `${root}/old` }, io)
  const restore = (from: string, to: string) =>
    restoreInstallation(`${root}/${from}`, { directory: `${root}/${to}`, isService: false }, io)
  expect([await backUp(), await backUpTo('other')]).toEqual([0, 0])
  fs.symlinkSync('backup', `${root}/latest`)
  fs.symlinkSync('old/data', `${root}/volume`)
  const before = fs.readdirSync(root, { recursive: true })

  await expect(restore('backup', 'latest')).rejects.toThrow('must be outside of it')
  await expect(restore('latest', 'backup/new')).rejects.toThrow('must be outside of it')
  await expect(restore('other', 'backup')).rejects.toThrow('backup is a backup')
  await expect(backUpTo('latest/second')).rejects.toThrow('backup is a backup')
  await expect(backUpTo('volume/second')).rejects.toThrow('it is in the data directory')
  expect(fs.readdirSync(root, { recursive: true })).toEqual(before)
})

it('keeps the target of a relative link out of the directory', async () => {
  const { root, read, backUp, restore } = installation({
    'old/prometheus.yml': 'rule_files: [rules/*.yml]',
    'repository/a.yml': 'groups: []',
    'deeper/new/notes': '',
  })
  fs.symlinkSync('../repository', `${root}/old/rules`)
  fs.symlinkSync('deeper/new', `${root}/new`)
  expect([await backUp(), await restore(), read('new/rules/a.yml')]).toEqual([0, 0, 'groups: []'])
})

it('keeps that target if the directory itself is named by a link', async () => {
  const { root, read, backUp, restore } = installation({
    'old/prometheus.yml': 'rule_files: [rules/*.yml]',
    'volume/repository/a.yml': 'groups: []',
  })
  fs.renameSync(`${root}/old`, `${root}/volume/real`)
  fs.symlinkSync('volume/real', `${root}/old`)
  fs.symlinkSync('../repository', `${root}/old/rules`)
  expect([await backUp(), await restore(), read('new/rules/a.yml')]).toEqual([0, 0, 'groups: []'])
})

it('fails a restore whose rules are named through a link to the old directory', async () => {
  const { root, output, backUp, restore } = installation({
    'old/prometheus.yml': 'rule_files: [ROOT/alias/rules/*.yml]',
    'old/rules/a.yml': 'groups: []',
  })
  fs.symlinkSync('old', `${root}/alias`)
  await backUp()
  fs.rmSync(`${root}/alias`)
  expect([await restore(), output.at(-2)]).toEqual([1, expect.stringContaining('ROOT/alias/rules/a.yml')])
})

it('completes a restore that was interrupted after its files', async () => {
  const { root, write, backUp, restore } = installation()
  await backUp()
  await restore()
  write('new/data/promhive-incomplete/part', '')
  expect([await restore(), fs.readdirSync(`${root}/new/data`)]).toEqual([0, []])
})

it('backs up no stopped node, and restores a node as a single service', async () => {
  const { root, write, backUp } = installation(
    { 'old/cluster.secret': '', 'old/targets/checks/.shared': 'a', 'old/web.yml': '' },
    ['--config.file=prometheus.yml', '--cluster.secret-file=cluster.secret', '--cluster.name', 'a'],
  )
  fs.chmodSync(`${root}/old`, 0o755)
  fs.chmodSync(`${root}/old/web.yml`, 0o600)
  write('old/data/promhive/member.json', '{}')
  await expect(backUp()).rejects.toThrow('Run this command on a running node')
  fs.rmSync(`${root}/old/data/promhive`, { recursive: true })
  await backUp()

  const manifest = readManifest(toolPorts.disk, `${root}/backup`)!
  const { args, files } = planRestore(`${root}/backup`, manifest, { directory: '/etc/promhive', isService: true })
  expect(args).toEqual([address, '--config.file=/etc/promhive/prometheus.yml', '--storage.tsdb.path=/var/lib/promhive'])
  expect(files.map(({ path, mode }) => `${path} ${(mode >> 3) & 7}`)).toEqual([
    '/etc/promhive/prometheus.yml 4',
    '/etc/promhive/targets 5',
    '/etc/promhive/targets/checks 7',
    '/etc/promhive/web.yml 4',
    '/etc/promhive/promhive.env 4',
  ])
})
