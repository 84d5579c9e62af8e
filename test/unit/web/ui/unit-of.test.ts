// Units of graphs come from the names of metrics.
import { expect, it } from 'vitest'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'
import { queryParts } from '../../../../src/storage/query/query-parts.ts'
import { unitOf } from '../../../../src/web/ui/graphs/unit-of.ts'
import { loadUnits, ticksWithUnit, valueText } from '../../../../src/web/ui/graphs/values.ts'

const features = {
  experimentalFunctions: false,
  binopFillModifiers: false,
  delayedNameRemoval: false,
  printsUnquotedNames: false,
}

it.each([
  ['node_memory_free_bytes', 'bytes'],
  ['sum by (job) (rate(net_received_bytes_total[5m]))', 'binBps'],
  ['increase(net_received_bytes_total[5m])', 'bytes'],
  ['rate(http_requests_total{code="500"}[5m])', 'count:/s'],
  ['rate(node_cpu_seconds_total[5m])', ''],
  ['histogram_quantile(0.9, sum by (le) (rate(took_seconds_bucket[5m])))', 's'],
  ['rate(took_seconds_sum[5m]) / rate(took_seconds_count[5m])', 's'],
  ['node_filesystem_free_bytes / node_filesystem_size_bytes', 'percentunit'],
  ['1 - free_bytes / size_bytes', 'percentunit'],
  ['free_bytes / size_bytes * 100', ''],
  ['time() - process_start_time_seconds', 's'],
  ['process_start_time_seconds', 'time'],
  ['avg(probe_ssl_earliest_cert_expiry)', 'time'],
  ['node_textfile_mtime_seconds', 'time'],
  ['took_seconds_created', 'time'],
  ['mysql_global_status_threads_created', ''],
  ['free_bytes / 1024', ''],
  ['max_over_time(free_bytes[1h]) > 1e9', 'bytes'],
  ['count(free_bytes)', ''],
  ['topk(3, free_bytes)', 'bytes'],
  ['up', ''],
  ['increase(node_disk_io_time_seconds_total[5m])', 's'],
  ['histogram_quantile(0.9, rate(wait_time_seconds_bucket[5m]))', 's'],
  ['rate(response_bytes_bucket[5m])', 'count:/s'],
  ['took_seconds_bucket', ''],
  ['{__name__="free_bytes"}', 'bytes'],
])('%s is in %j', (query, unit) => expect(unitOf(queryParts(parseExpr(query, features).expr).whole)).toBe(unit))

it('tells durations from timestamps by their values', async () => {
  await loadUnits()
  expect([valueText(0.02, 'time'), ...ticksWithUnit([0.01, 2], 'time')]).toEqual(['20 ms', '10 ms', '2 s'])
  expect(valueText(1.8e9, 'time')).toMatch(/^2027-01/)
})
