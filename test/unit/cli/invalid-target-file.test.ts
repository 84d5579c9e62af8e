// What the commands do while one file of targets is invalid.
import { existsSync } from 'node:fs'
import { expect, it } from 'vitest'
import { list } from '../../../src/cli/add/list.ts'
import { checkService } from '../../../src/cli/tool/check/service.ts'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'
import { fileNameFor } from '../../../src/server/targets/file-name.ts'
import { installationWith, olderInit } from '../../support/checks/installation.ts'

const port = 'tcp://127.0.0.1:1'
const file = `targets/checks/${fileNameFor('cron://backup')}`

async function setUp(edit = (text: string): string => `${text}   team: db\n`) {
  const home = installationWith(olderInit)
  await home.add('cron://backup', { every: 60_000 })
  home.write(file, edit(home.read(file)))

  const lines: string[] = []
  const print = (line: string): void => void lines.push(line)
  return { home, lines, io: { ...nodeConfigFiles, exists: existsSync, print, printError: print } }
}

it('`add` and `remove` warn once, and work for other targets', async () => {
  const { home } = await setUp()
  expect(await home.add(port)).toMatch(/^WARNING: cannot read .*cron-backup.*line 8.*\n.*\nAdded tcp:.*$/)
  expect(await home.remove(port)).toMatch(/^WARNING: .*\n.*\nRemoved tcp:.*$/)
})

it('`add` and `remove` leave the invalid file alone', async () => {
  const { home } = await setUp()
  const before = home.snapshot()
  await expect(home.add('cron://backup', { every: 60_000 })).rejects.toThrow('has been edited')
  await expect(home.add('cron://backup', { every: 60_000, replace: true })).rejects.toThrow('cannot replace')
  await expect(home.remove('cron://backup')).rejects.toThrow('cannot remove')
  expect(home.snapshot()).toEqual(before)
})

it('`list` prints the other targets, and fails', async () => {
  const { home, lines, io } = await setUp()
  await home.add(port)
  await expect(list(home.directory, io)).rejects.toThrow(/cron-backup.*line 8/)
  expect(lines.join('\n')).toContain(port)
})

it.each([
  { problem: /FAILED: .*cron-backup.*line 8/, edit: undefined },
  { problem: /FAILED: .*cron-backup.*invalid check/, edit: (text: string) => text.replace('"1m"', '"daily"') },
])('`promhive check` fails with $problem, unlike the check of a reload or an upgrade', async ({ problem, edit }) => {
  const { home, lines, io } = await setUp(edit)
  const flags = [`--config.file=${home.at('prometheus.yml')}`]
  expect(await checkService(flags, io)).toBe(0)
  expect(await checkService(flags, io, { isStrict: true })).toBe(1)
  expect(lines.join('\n')).toMatch(problem)
})

it('`promhive check` warns of a target that lacks the label of a check', async () => {
  const { home, lines, io } = await setUp((text) => `${text}- targets: ['${port}']\n`)
  expect(await checkService([`--config.file=${home.at('prometheus.yml')}`], io, { isStrict: true })).toBe(0)
  expect(lines.filter((line) => line.includes('is not checked'))).toEqual([
    expect.stringContaining(`${port} is not checked, because it lacks the label __promhive_check__`),
  ])
})
