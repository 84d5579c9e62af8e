// The steps of docs/retention.md on a real server: try rules, check the service's flags, and wait for the delay.
import { spawnSync } from 'node:child_process'
import { afterAll, expect, it } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const dayMs = 86_400_000
const home = new ServerHome({
  config: 'rule_files: [rules.yml]',
  files: {
    'rules.yml': 'groups: [{ name: g, rules: [{ record: weekly, expr: "avg_over_time(debug[1w])" }] }]',
    'broken.yml': 'rules:\n  - { time: soon }',
    'retention.yml': `rules:
  - { match: '{job="shop"}', time: 2y }
  - { match: slo, time: 1y }
  - { match: '{job="shopp"}', time: 1y }
  - { time: 3d }`,
  },
})
afterAll(() => home.remove())

function tool(...words) {
  const { status, stdout, stderr } = spawnSync(node, [program, 'tool', ...words], { cwd: home.path, encoding: 'utf8' })
  return { status, stdout, stderr }
}

it('previews a file, and then the same rules as those of the server', { timeout: 180_000 }, async () => {
  const minTime = Date.now() - 10 * dayMs
  const samples = Array.from({ length: 9 * 24 }, (_, i) => [minTime + i * 3_600_000, i])
  const rows = [{ __name__: 'slo', job: 'shop' }, { __name__: 'debug' }].map((labels) => ({ labels, samples }))
  writeBlock(nodeDisk(), home.dataDirectory, rows)
  const table = /\{job="shop"\} +2y +1 .*\nslo +1y +0 .*\n.*shopp.*\nall other series +3d +1 .* of 1 series on 2/
  const warnings = /slo finds only series that earlier[^]*shopp"\} matches no series[^]*weekly may read 1w/

  const before = await home.start()
  const tried = tool('retention', 'preview', 'retention.yml', `--url=${before.url}`)
  expect(tried).toMatchObject({ status: 0, stdout: expect.stringMatching(table) })
  expect(tried.stdout).toContain('there are more of them than shown')
  expect(tried.stderr).toMatch(/need a general retention of 2y, but the server has 15d/)
  expect(tried.stderr).toMatch(warnings)
  const broken = tool('retention', 'preview', 'broken.yml', `--url=${before.url}`)
  expect(broken).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining('broken.yml:2') })
  await before.stop()

  const fileFlag = `--storage.retention.file=${home.path}/retention.yml`
  const flags = [fileFlag, '--storage.tsdb.retention.time=2y']
  expect(tool('check', 'service', '--', fileFlag)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('Raise'),
  })
  expect(tool('check', 'service', '--', ...flags).status).toBe(0)

  const after = await home.start(...flags)
  const own = tool('retention', 'preview', `--url=${after.url}`)
  expect(own.stdout).toMatch(table)
  expect(own.stdout).toContain('The rules take effect on')
  expect(own.stderr).toMatch(warnings)
  await after.stop()
})
