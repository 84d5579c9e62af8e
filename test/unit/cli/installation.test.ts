// All commands find the same installation, and take its paths from its flags.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { add, remove } from '../../../src/cli/add/add.ts'
import { list } from '../../../src/cli/add/list.ts'
import { findInstallation, findOwnInstallation } from '../../../src/cli/init/installation.ts'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'
import { temporaryDirectory } from '../../support/processes.ts'

function directoryWith(files) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  mkdirSync(join(path, 'targets/machines'), { recursive: true })
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text)
  return path
}

const config = JSON.stringify({
  scrape_configs: [{ job_name: 'machines', file_sd_configs: [{ files: ['targets/machines/*.yml'] }] }],
})
const staleConfig = JSON.stringify({ scrape_configs: [{ job_name: 'a', static_configs: [{ targets: ['stale:80'] }] }] })

it.each([
  { name: 'a renamed prometheus.yml', others: {} },
  { name: 'the named file, and not a prometheus.yml beside it', others: { 'prometheus.yml': staleConfig } },
])('add, list and remove use $name', async ({ others }) => {
  const directory = directoryWith({ 'promhive.flags': '--config.file=main.yml', 'main.yml': config, ...others })
  const lines = []
  const io = { ...nodeConfigFiles, print: (text) => lines.push(text), printError() {} }
  const listed = async () => {
    await list(directory, io)
    return lines.at(-1).match(/^\S+/gm)
  }

  await add('127.0.0.1:1', { directory, ports: [], force: true }, io)
  expect(await listed()).toEqual(['NAME', '127.0.0.1:1'])
  await remove('127.0.0.1:1', directory, io)
  expect(await listed()).toEqual(['NAME'])
  if ('prometheus.yml' in others) expect(readFileSync(join(directory, 'prometheus.yml'), 'utf8')).toBe(staleConfig)
})

it('names the flag if its file is missing', async () => {
  const directory = directoryWith({ 'promhive.flags': '--config.file=main.yml', 'prometheus.yml': config })
  await expect(list(directory, nodeConfigFiles)).rejects.toThrow(
    `cannot find ${directory}/main.yml: correct --config.file in ${directory}/promhive.flags`,
  )
})

it.each([
  ['config.file', 'prometheus.yml'],
  ['alertmanager.config.file', 'alertmanager.yml'],
])('accepts a directory without flags only for a command that needs just --%s', (flag, file) => {
  const directory = directoryWith({ [file]: '' })
  expect(findInstallation(directory, nodeConfigFiles, flag)).toMatchObject({ directory, flags: { [flag]: file } })
  expect(() => findOwnInstallation(directory, nodeConfigFiles)).toThrow(`cannot find promhive.flags in ${directory}`)
})
