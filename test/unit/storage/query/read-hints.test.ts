// The hints in a remote read, as the other server decodes them.
import { expect, it } from 'vitest'
import { hintsOf } from '../../../../src/storage/query/remote-read/hints.ts'
import { protoFile } from '../../../../protocols/proto-file.ts'
import { encodeReadRequest } from '../../../../protocols/remote/read-client.ts'
import { unsnappy } from '../../../../protocols/remote/snappy.ts'
import { parseExpr, stableFeatures } from '../../../../src/promql/parse/parse.ts'
import { plan } from '../../../../src/promql/plan/plan.ts'

const request = protoFile(`
  message Request { repeated Query queries = 1; }
  message Query { Hints hints = 4; }
  message Hints { int32 step = 1; string func = 2; repeated string grouping = 5; bool by = 6; int32 range = 7; }
`)('Request')

it.each([
  ['m', {}],
  ['m[1m]', { range: 60_000 }],
  ['sum by (a) (rate(m[1m]))', { func: 'rate', range: 60_000 }],
  ['sum by (a) (m)', { func: 'sum', grouping: ['a'], by: true }],
  ['max without (a, b) (m)', { func: 'max', grouping: ['a', 'b'] }],
  ['sum by (a) (abs(m))', { func: 'abs' }],
  ['max(timestamp(m))', { func: 'timestamp' }],
  ['sum(m * 2)', {}],
  ['m[5m:10s]', { step: 10_000 }],
  ['max(m) - min(m)', {}],
  ['m / on () group_left sum(m)', {}],
])('%s', (query, expected) => {
  const [{ leaf }] = plan(parseExpr(query, stableFeatures).expr, {
    startMs: 1e6,
    endMs: 1e6,
    stepMs: 0,
    lookbackMs: 1,
    defaultSubqueryStepMs: 1,
  }).leaves
  const body = encodeReadRequest([{ matchers: leaf.matchers, startMs: 0, endMs: 1, ...hintsOf(leaf) }])
  const { hints } = request.decode(unsnappy(body, 1 << 10)).queries[0]
  expect(hints).toMatchObject({ step: 0, func: '', grouping: [], by: false, range: 0, ...expected })
})
