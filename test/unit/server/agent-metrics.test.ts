import { expect, it } from 'vitest'
import { agentMetrics } from '../../../src/server/storage/agent-metrics.ts'

it('an agent tells the numbers of its storage by the names that Prometheus has for them', () => {
  const family = (name, value) => ({ name, help: 'h', kind: 'gauge', samples: [{ suffix: '', labels: [], value }] })
  const shown = agentMetrics([family('prometheus_tsdb_head_series', 7), family('prometheus_tsdb_other', 1)], 3)
  const values = Object.fromEntries(shown.map(({ name, samples }) => [name, samples[0].value]))
  expect(values).toMatchObject({
    prometheus_agent_active_series: 7,
    prometheus_agent_exemplars_appended_total: 3,
    prometheus_agent_deleted_series: 0,
  })
  expect(Object.keys(values).every((name) => name.startsWith('prometheus_agent_'))).toBe(true)
})
