// The retries of a job's command, in a real shell. Its `curl` ends with the given exit codes, and `sleep` takes no
// time.
import { spawnSync } from 'node:child_process'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it } from 'vitest'
import { cronReportCommand, cronRetriesMs } from '../../../../src/ingest/checks/cron-token.ts'

function run(curlExitCodes: readonly number[]) {
  using folder = mkdtempDisposableSync(`${tmpdir()}/cron-command-`)
  const install = (name: string, script: string) =>
    writeFileSync(`${folder.path}/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  install('curl', 'echo "curl $*"; read code; exit $code')
  install('sleep', 'echo "sleep $1"')

  const command = `(exit 3); ${cronReportCommand('http://monitor/a b', 'backup', 'secret')}`
  const env = { PATH: `${folder.path}:${process.env['PATH']}` }
  const { stdout, status } = spawnSync('sh', ['-c', command], { env, input: `${curlExitCodes.join('\n')}\n` })
  const { curl = [], sleep = [] } = Object.groupBy(String(stdout).split('\n'), (line) => line.split(' ')[0])
  return { status, requests: curl, sleptMs: sleep.reduce((ms, line) => ms + 1_000 * Number(line.slice(6)), 0) }
}

it.each([
  ['a success', [0]],
  ['a reboot: a reset, no route and a closed port', [56, 7, 7, 0]],
  ['a refusal', [22]],
  ['a refusal after a reboot', [7, 22]],
  ['a certificate that is not trusted', [60]],
  ["timeouts, which curl's own retries have covered", [28]],
])("sends the job's exit code until it ends with %s", (_, exitCodes) => {
  const { status, requests } = run(exitCodes)
  const request = expect.stringMatching(/ -d exit_code=3 http:\/\/monitor\/a b\/api\/v1\/cron\/backup$/)
  expect({ status, requests }).toEqual({ status: exitCodes.at(-1), requests: exitCodes.map(() => request) })
})

it('tries to connect for as long as the deadline after a downtime assumes', () => {
  const { status, requests, sleptMs } = run(Array(20).fill(7))
  expect([status, requests.length]).toEqual([7, 9])
  expect(sleptMs).toBeGreaterThanOrEqual(cronRetriesMs)
})
