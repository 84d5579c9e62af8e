// Retention rules on a real server: reloads, notices, and other programs on the directory afterwards.
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { spawnSync } from 'node:child_process'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { node, program, Server, ServerHome } from '../support/server.ts'
import { timesInBlocks } from '../support/storage/retention-rules.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const dayMs = 86_400_000
const nowMs = Date.now()
const retention = '--storage.tsdb.retention.time=2y'
const home = new ServerHome({
  config: 'rule_files: [rules.yml]',
  flags: [retention, '--storage.tsdb.block-reload-interval=1s', '--web.enable-lifecycle'],
})
afterAll(() => home.remove())

const samplesOf = (day) => Array.from({ length: 200 }, (_, i) => [nowMs - day * dayMs + i * 15_000, i / 7])
const rulesWith = (delay, time = '30d') => `rules:
  - { match: kept, time: 2y }
  - { match: mistyped, time: 2y }
  - { time: ${time} }
delay: ${delay}
`

async function expectFiltered(server: Server) {
  const valuesOf = async (name) => (await server.samples(`${name}[60d]`))[0].values
  expect([await valuesOf('kept'), await valuesOf('other')]).toEqual([[50, 40, 1].flatMap(samplesOf), samplesOf(1)])
}

it('checks the file, and names the line of a mistake', () => {
  home.write('retention.yml', rulesWith('48h', '3y'))
  const check = (...flags) =>
    spawnSync(node, [program, 'tool', 'check', 'retention', 'retention.yml', ...flags], {
      cwd: home.path,
      encoding: 'utf8',
    })
  expect(check()).toMatchObject({ status: 0, stderr: 'retention.yml SUCCESS\n' })
  expect(check('--retention-time=2y')).toMatchObject({ status: 1, stderr: expect.stringContaining('retention.yml:4:') })
})

it('announces what will go, keeps its rules after a bad reload, and removes it after the delay', async () => {
  for (const day of [50, 40, 1]) {
    const rows = ['kept', 'other'].map((name) => ({ labels: { __name__: name }, samples: samplesOf(day) }))
    writeBlock(nodeDisk(), home.dataDirectory, rows, { minTime: nowMs - day * dayMs })
  }
  home.write('rules.yml', 'groups: [{ name: g, rules: [{ record: slow, expr: "rate(absent_metric[45d])" }] }]')
  home.write('retention.yml', rulesWith('48h'))
  const flags = ['--config.auto-reload', '--config.auto-reload-interval=1s']
  const server = await home.start(`--storage.retention.file=${home.path}/retention.yml`, ...flags)
  onTestFinished(() => server.stop())
  const notices = async () => JSON.stringify(await server.api('notifications'))
  const stored = () => timesInBlocks(nodeDisk(), home.dataDirectory).get('{__name__="other"}').length

  await until('the notice has its figures', async () => /kept for 30d: about \d+ kB of 1 series/.test(await notices()))
  expect(await notices()).toMatch(/take effect on .*mistyped matches no series.*slow may read 45d/)
  expect(server.log).toContain('New retention rules will remove samples')

  home.write('retention.yml', rulesWith('0s', '3y'))
  const refused = await fetch(`${server.url}/-/reload`, { method: 'POST' })
  expect([refused.status, await refused.text()]).toEqual([500, expect.stringContaining('retention.yml:4:')])
  expect((await server.samples('other[60d]'))[0].values).toHaveLength(600)

  home.write('retention.yml', rulesWith('0s'))
  await until(
    'blocks are rewritten',
    async () => (await server.metric('promhive_retention_rules_removed_series_total')) === 2,
  )
  await expectFiltered(server)
  expect([stored(), await notices()]).toEqual([200, expect.not.stringContaining('take effect')])
})

it.skipIf(missingPrograms(prometheus))(`Prometheus opens the directory ${missingPrograms(prometheus)}`, async () => {
  const address = `127.0.0.1:${await freePort()}`
  const flags = [
    '--config.file=/dev/null',
    `--storage.tsdb.path=${home.dataDirectory}`,
    `--web.listen-address=${address}`,
  ]
  const server = new Server(new Process(prometheus, [...flags, retention]), `http://${address}`)
  onTestFinished(() => server.stop('SIGKILL'))
  await until('Prometheus is ready', async () => (await fetch(`${server.url}/-/ready`)).ok)
  await expectFiltered(server)
})
