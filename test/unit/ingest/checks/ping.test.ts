// The outputs are those of the real programs: iputils 20221126, BusyBox 1.35 and GNU inetutils 2.4.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { nodeProber } from '../../../../src/core/ports/node/prober.ts'
import { nodePrograms } from '../../../../src/core/ports/node/programs.ts'
import { parseCheck } from '../../../../src/ingest/checks/definition.ts'
import { printCheckMetrics } from '../../../../src/ingest/checks/result.ts'
import { runCheck } from '../../../../src/ingest/checks/run.ts'
import { missingPrograms } from '../../../support/processes.ts'

const clock = { nowMs: Date.now, monotonicMs: () => performance.now() }
const pingWith = (programs) =>
  runCheck(
    parseCheck('ping://127.0.0.1').value,
    { prober: nodeProber({ environment: {} }), programs, clock },
    { timeoutMs: 9_500 },
  )

const start = 'PING 127.0.0.1 (127.0.0.1): 56 data bytes\n'
const lost = '1 packets transmitted, 0 received, 100% packet loss, time 0ms\n'

it.each([
  [0, `${start}64 bytes from 127.0.0.1: icmp_seq=1 ttl=64 time=0.132 ms\n`, '', 'up', ''],
  [1, start + lost, '', 'down', 'no reply'],
  [1, `${start}1 packets transmitted, 0 packets received, 100% packet loss\n`, '', 'down', 'no reply'],
  [1, `${start}From 10.9.0.1 icmp_seq=1 Destination Host Unreachable\n${lost}`, '', 'down', 'unreachable'],
  [1, `${start}From 10.9.0.1 icmp_seq=1 Time to live exceeded\n${lost}`, '', 'down', 'unreachable'],
  [2, '', 'ping: connect: Network is unreachable\n', 'down', 'unreachable'],
  [2, '', 'ping: socktype: SOCK_RAW\nping: socket: Operation not permitted\n', 'error', 'no permission to ping'],
  [1, start, 'ping: permission denied (are you root?)\n', 'error', 'no permission to ping'],
  [1, start, 'ping: sendto: Permission denied\n', 'error', 'ping cannot run'],
  [1, '', 'ping: unknown host\n', 'error', 'ping cannot run'],
  [1, '', '', 'error', 'ping cannot run'],
])('judges the exit code %i with %j and %j', async (exitCode, output, errors, state, cause) => {
  const run = vi.fn(async () => ({ exitCode, output, errors }))
  expect(await pingWith({ run })).toMatchObject({ state, cause })
  expect(run.mock.calls).toMatchObject([[{ command: 'ping', args: ['-n', '-c', '1', '-W', '9', '127.0.0.1'] }]])
})

const redirected = {
  exitCode: 1,
  output: `${start}From 10.9.0.1 icmp_seq=1 Redirect Host(New nexthop: 10.9.0.2)\n1 packets transmitted, 0 received, +1 errors\n`,
  errors: '',
}
const replied = { exitCode: 0, output: `${start}64 bytes from 127.0.0.1: icmp_seq=1 ttl=64 time=250 ms\n`, errors: '' }

it.each([0, 1, 2])('reports the round trip as the response time, after %i runs with only redirects', async (runs) => {
  const results = [...Array(runs).fill(redirected), replied]
  const { state, metrics } = await pingWith({ run: async () => results.shift() })
  expect(state).toBe('up')
  expect(metrics).toContainEqual(['probe_duration_seconds', 0.25])
})

it('does not take redirects for a reply', async () => {
  expect(await pingWith({ run: async () => redirected })).toMatchObject({ state: 'down', cause: 'no reply' })
})

it('reports a missing program, and no dead host', async () => {
  vi.stubEnv('PATH', '/nonexistent')
  onTestFinished(() => void vi.unstubAllEnvs())
  const metrics = printCheckMetrics('ping', await pingWith(nodePrograms()))

  expect(metrics).toContain('promhive_check_error 1\n')
  expect(metrics).toContain('promhive_check_cause{cause="ping is not installed"} 1\n')
  expect(metrics).not.toMatch(/^probe_success/m)
})

describe.skipIf(missingPrograms('ping'))("the system's program", () => {
  it('gets a reply from this machine, if it may ping', async () => {
    expect(['', 'no permission to ping']).toContain((await pingWith(nodePrograms())).cause)
  })
})
