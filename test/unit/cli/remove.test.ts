// `promhive remove` in a hive, where several nodes have a target at the same loopback address, and for the
// node exporter that `init` expects.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { remove } from '../../../src/cli/add/add.ts'
import { sharedMarker, targetDirectories } from '../../../src/config/init-layout.ts'
import { recentlyRemoved } from '../../../src/server/targets/tombstones.ts'
import { installationWith } from '../../support/checks/installation.ts'
import { temporaryDirectory } from '../../support/processes.ts'

it("removes a file only if it has no other node's target", async () => {
  const home = temporaryDirectory()
  onTestFinished(home.remove)
  const machines = `${home.path}/${targetDirectories.machines}`
  const file = `${machines}/nodes.yml`
  const job = { job_name: 'node', file_sd_configs: [{ files: [file] }] }
  mkdirSync(machines, { recursive: true })
  writeFileSync(`${machines}/${sharedMarker}`, 'own')
  writeFileSync(`${home.path}/prometheus.yml`, JSON.stringify({ scrape_configs: [job] }))

  const address = '127.0.0.1:9100'
  const targetOf = (node: string) => ({ targets: [address], labels: { instance: `${node}:9100` } })
  const io = { readFile: readFileSync, glob: (pattern: string) => (pattern === file ? [file] : []), print() {} }

  writeFileSync(file, JSON.stringify([targetOf('own'), targetOf('other')]))
  await expect(remove(address, home.path, io)).rejects.toThrow(`Edit ${file}`)
  expect(existsSync(file)).toBe(true)

  writeFileSync(file, JSON.stringify([targetOf('own')]))
  await remove(address, home.path, io)
  expect(existsSync(file)).toBe(false)
})

const nodeJob = `  - job_name: node
    static_configs:
      - targets: ['127.0.0.1:9100']
        labels: { instance: 'vm:9100', machine: 'vm' }
`
const ownJob = `  - job_name: promhive
    static_configs:
      - targets: ['127.0.0.1:9090']
        labels: { instance: 'vm:9090' }
`
const configWith = (job: string) => ({ 'prometheus.yml': `# The jobs\nscrape_configs:\n${job}${ownJob}` })

it.each(['vm:9100', '127.0.0.1:9100'])('removes the job that init has written for %s', async (name) => {
  const home = installationWith(configWith(nodeJob))
  expect(await home.remove(name)).toBe('Removed vm:9100\nThis applies when you reload or start the server.')
  expect(home.read('prometheus.yml')).toBe(configWith('')['prometheus.yml'])
  expect(recentlyRemoved(['vm:9100'], home.at('prometheus.yml'), Date.now())).toEqual(['vm:9100'])
})

it.each([
  ['with the whole machine', 'vm', configWith(nodeJob)],
  ['with another target', 'vm:9100', configWith(`${nodeJob}      - targets: ['db1:9100']\n`)],
  ['with a discovery', 'vm:9100', configWith(`${nodeJob}    file_sd_configs: [{ files: [nodes.yml] }]\n`)],
  ['with a setting', 'vm:9100', configWith(`${nodeJob}    scrape_interval: 1m\n`)],
  ['in a hive', 'vm:9100', { ...configWith(nodeJob), [`${targetDirectories.machines}/${sharedMarker}`]: 'vm' }],
])('leaves that job alone %s', async (_, name, files) => {
  const home = installationWith(files)
  const before = home.snapshot()
  await expect(home.remove(name)).rejects.toThrow(/Edit .*prometheus.yml/)
  expect(home.snapshot()).toEqual(before)
})
