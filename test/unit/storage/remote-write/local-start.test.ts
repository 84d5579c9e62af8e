// The times for which other servers are asked without `read_recent`.
import { expect, it } from 'vitest'
import { decodeReadRequest } from '../../../../protocols/remote/read.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { createRemoteRead } from '../../../../src/server/prometheus/role-parts.ts'
import { planRetention } from '../../../../src/storage/tsdb/compact/plan.ts'

const hour = 3_600_000

it.each([
  // blocks as shard, first hour and last hour; the hour until which the other server is asked
  ['there are no blocks', [], 104],
  ['all shards are alike', [[0, 0, 54], [1, 0, 54], [0, 54, 90], [1, 54, 90]], 4],
  ['retention has removed more from one shard', [[0, 0, 54], [1, 0, 18], [1, 18, 36], [1, 36, 54], [0, 54, 90], [1, 54, 90]], 40],
])('%s', async (_, written, untilHour) => {
  const blocks = written.map(([shard, from, to], i) => ({
    meta: { ulid: String(i), minTime: from * hour, maxTime: to * hour, compaction: { hints: [] }, promhive: { shard } },
    sizeBytes: 1,
  }))
  const { beyondTime } = planRetention(blocks as never, { retentionMs: 50 * hour, nowMs: 100 * hour, maxBytes: 0, headBytes: 0 })
  const kept = blocks.map(({ meta }) => meta).filter(({ ulid }) => !beyondTime.includes(ulid))
  const asked: number[] = []
  const request = async ({ body }) => {
    asked.push(decodeReadRequest(body).queries[0]!.endMs / hour)
    return { status: 500, headers: {}, body: new Uint8Array(0) }
  }
  const reader = createRemoteRead({
    storage: { chunkRangeMs: 2 * hour, settings: { blocks: { retentionMs: 50 * hour } }, holders: { requestAll: async () => [kept] } },
    ports: { clock: simulatedClock(100 * hour), metrics: new MetricsRegistry(), logger: silentLogger, http: { client: () => ({ request }) } },
  } as never)
  await reader.apply([{ url: 'http://other/read', readRecent: false, requiredMatchers: {} } as never], [])
  await reader.read([{ matchers: [equals('job', 'a')], startMs: 0, endMs: 200 * hour, stepMs: 0 }], new Cancel())
  expect(asked).toEqual([untilHour])
}) // prettier-ignore
