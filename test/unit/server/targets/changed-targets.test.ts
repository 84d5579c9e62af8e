// What remains of removed and renamed targets while the server runs.
import { readFileSync, rmSync } from 'node:fs'
import { expect, it } from 'vitest'
import { leftoverTest } from '../../../../protocols/http/targets/changed-targets.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { parseCheck } from '../../../../src/ingest/checks/definition.ts'
import { nodeConfigFiles } from '../../../../src/server/prometheus/config-files.ts'
import { changedTargets } from '../../../../src/server/targets/changed-targets.ts'
import { fileNameFor, secretFileOf } from '../../../../src/server/targets/file-name.ts'
import { secretReaders } from '../../../../src/server/targets/secret-reading.ts'
import { TargetFiles } from '../../../../src/server/targets/target-files.ts'
import { toolPorts } from '../../../../src/cli/tool/tool-io.ts'
import { withCurrentNames } from '../../../../src/web/ui/pages/overview/renamed-series.ts'
import { installationWith, olderInit } from '../../../support/checks/installation.ts'

/** @param scraped the values of `instance` in the storage. */
async function changesIn(configFile: string, scraped: readonly string[]) {
  const files = await TargetFiles.open({
    configFile,
    source: nodeConfigFiles,
    externalNodeName: null,
    ports: toolPorts,
  })
  const known = (await files.list()).map(({ labels, instance, job, scrapeJob }) => ({
    labels: labelsFromObject({ job: job || scrapeJob, instance }),
    allLabels: labels,
  }))
  const deps = { config: files.config, targets: { all: () => known }, scrapedInstances: async () => scraped }
  return changedTargets(deps, Date.now())
}

it('counts the series of removed and former names as left over, unless a target has that name', async () => {
  const home = installationWith(olderInit)
  const add = (port: number, name: string, flags = {}) =>
    home.add(`tcp://127.0.0.1:${port}`, { name, machine: 'none', ...flags })
  await add(1, 'first')
  await add(1, 'second', { replace: true })
  await home.remove('second')
  await add(2, 'reused')
  await home.remove('reused')
  await add(3, 'former')
  await add(3, 'reused', { replace: true })
  await add(4, 'db')
  await add(4, 'db', { replace: true, job: 'ports' })

  const names = ['first', 'second', 'reused', 'former', 'db', 'vanished']
  const isLeftover = leftoverTest(await changesIn(home.at('prometheus.yml'), names))
  expect(names.filter((instance) => isLeftover({ job: 'checks', instance }))).toEqual([
    'first',
    'second',
    'former',
    'db',
  ])
  expect(isLeftover({ job: 'ports', instance: 'db' })).toBe(false)
})

it('gives the points of a name to the target that had it at their time', () => {
  const former = { job: 'a', instance: 'shop', machine: '' }
  const renames = [{ former, current: { ...former, instance: 'old', machine: 'm' }, untilMs: 100_000, isVacant: false }]
  const [before, after] = [50, 500].map((seconds) => [seconds, '1'])
  expect(withCurrentNames([{ metric: { instance: 'shop', job: 'a' }, values: [before, after] }], renames)).toEqual([
    { metric: { instance: 'old', job: 'a', machine: 'm' }, values: [before] },
    { metric: { instance: 'shop', job: 'a' }, values: [after] },
  ])
})

it('lets a removed check keep its secrets until it ends, but not one whose file is merely lost', async () => {
  const home = installationWith(olderInit)
  const readerFor = secretReaders(home.at('prometheus.yml'), { read: (path) => readFileSync(path) })
  const start = async (name: string) => {
    await home.add(`http://127.0.0.1:1/${name}?token=a`, { name })
    const check = parseCheck(`http://127.0.0.1:1/${name}`).value
    const read = () => String(readerFor(check)(secretFileOf(fileNameFor(name))))
    expect(read()).toContain('token=a')
    return read
  }
  const [readRemoved, readLost] = [await start('removed'), await start('lost')]

  await home.remove('removed')
  rmSync(home.at(`targets/checks/${secretFileOf(fileNameFor('lost'))}`))
  expect(readRemoved()).toContain('token=a')
  expect(readLost).toThrow('ENOENT')
})
