// A backtest evaluates a running group at the server's times. In a hive, these do not depend on the file's directory.
import { describe, expect, it, vi } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { backtestFiles } from '../../../../src/cli/tool/backtest.ts'
import { groupPhaseMs } from '../../../../src/alerting/rules/slots.ts'
import { ServerBacktests } from '../../../../src/server/prometheus/backtests.ts'
import { memoryServer } from '../../../support/alertmanager/backtest.ts'

const { config, features } = memoryServer().server
const rules =
  'groups: [{ name: g, interval: 1m, rules: [{ alert: A, expr: up, annotations: { promhive_check_selectors: "false" } }] }]'
const groups = [{ name: 'g', file: '/etc/rules.yml' }]
const endMs = 600_000
const clock = { nowMs: () => endMs, monotonicMs: () => 0 }
const noSeries = { resultType: 'matrix', result: [] }
const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value))

describe.each([
  { name: 'a single server', given: {}, file: '/etc/rules.yml' },
  { name: 'a hive on external NATS', given: { 'cluster.nats': '127.0.0.1' }, file: 'rules.yml' },
  { name: 'a joined hive', given: { 'cluster.secret-file': 'secret' }, file: 'rules.yml' },
])('the first evaluation for $name', ({ given, file }) => {
  const flags = { 'cluster.nats': '', 'cluster.secret-file': '', ...given }
  const phaseMs = groupPhaseMs(file, 'g', 60_000)

  it('in the server', async () => {
    const query = vi.fn(async (_) => ({ data: [encode(noSeries)] }))
    const backtests = new ServerBacktests({
      settings: { flags, promql: features, externalUrl: '' },
      clock,
      loaded: () => ({ config, groups }),
      queries: () => ({ range: query, instant: query }),
      scopeLabel: () => '',
      ownAlertmanagerConfig: () => null,
      alertmanagerConnections: () => [],
    })

    await backtests.run({ rules }, { startMs: 0, endMs }, new Cancel())
    expect(query.mock.calls[0][0].startMs).toBe(phaseMs)
  })

  it('in the tool', async () => {
    const responses = { '/api/v1/status/flags': flags, '/api/v1/rules': { groups } }
    const starts: number[] = []
    const request = async ({ url, body }) => {
      const { pathname } = new URL(url)
      if (pathname === '/api/v1/query_range')
        starts.push(Number(new URLSearchParams(new TextDecoder().decode(body)).get('start')))
      return { status: 200, headers: {}, body: encode({ status: 'success', data: responses[pathname] ?? noSeries }) }
    }
    const http = { client: () => ({ request, close() {} }) }
    const options = {
      server: { url: 'http://127.0.0.1:1', httpConfigFile: '', headers: {} },
      lastMs: endMs,
      end: '',
      alertmanagerFile: '',
      alertmanagerUrl: '',
      notificationsMax: Infinity,
      features,
    }

    await backtestFiles(['rules.yml'], options, { readFile: () => Buffer.from(rules), print() {} }, { http, clock })
    expect(starts[0]).toBe(phaseMs / 1000)
  })
})
