// What the receiver does with replica labels before samples reach the storage.
import { expect, it } from 'vitest'
import { decodeTable, encodeTable } from '../../../../protocols/bus/cluster-table.ts'
import { allSupport, newestFormat } from '../../../../protocols/bus/older-members.ts'
import { WriteReceiver } from '../../../../src/ingest/receiver/remote-write.ts'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { taggedReplica, untagged } from '../../../../src/core/model/senders/replica-tag.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { origin } from '../../../../src/core/model/senders/sample-origin.ts'
import { withSupportedOrigins } from '../../../../src/server/prometheus/receiving/older-sample-origins.ts'
import { compressed, encodeV1, RecordingAppender } from '../../../support/remote-write.ts'

function receiverOf(labels: string[]) {
  const state = { isSupported: true, unexpected: [], replicas: [], appender: new RecordingAppender() }
  const { appender } = state
  const open = appender.openBytes.bind(appender)
  appender.openBytes = (bytes) => {
    const start = untagged(bytes, 0, bytes.length)
    state.replicas.push(start === 0 ? 0 : taggedReplica(bytes, 0))
    return open(bytes.subarray(start))
  }
  const replicas = {
    labels,
    clock: simulatedClock(),
    isElecting: () => false,
    isSupported: () => state.isSupported,
    onUnexpected: (label) => state.unexpected.push(label),
  }
  const receiver = new WriteReceiver({
    appender,
    accepted: [],
    metrics: new MetricsRegistry(),
    nowMs: () => 1,
    logger,
    seed: 1,
    replicas,
  })
  const send = (more) =>
    receiver.receive(
      'prometheus.WriteRequest',
      compressed(encodeV1([{ labels: Object.entries({ __name__: 'm', ...more }), samples: [[1, 1]] }])),
    )
  return Object.assign(state, { send })
}

it('all configured labels are removed, and together they identify the replica', async () => {
  const { send, appender, replicas, unexpected } = receiverOf(['pod', '__replica__'])
  const sent = [
    { __replica__: 'a' },
    { __replica__: 'b' },
    { __replica__: 'a', pod: 'p' },
    { __replica__: 'a', z: '1' },
    { pods: 'a', po: 'b' },
  ]
  for (const labels of sent) await send(labels)
  expect(appender.series.map((labels) => labels.slice(2).join())).toEqual(['', '', '', 'z,1', 'po,b,pods,a'])
  expect(replicas.map((replica) => replica && replicas.indexOf(replica) + 1)).toEqual([1, 2, 3, 1, 0])
  expect(unexpected).toEqual([])
})

it('without configured labels nothing is removed, and a common one is reported once', async () => {
  const { send, appender, unexpected } = receiverOf([])
  for (const labels of [{ replica: 'a' }, { prometheus_replica: 'a' }, { __replica__: 'a' }]) await send(labels)
  expect(appender.series.map((labels) => labels[2])).toEqual(['replica', 'prometheus_replica', '__replica__'])
  expect(unexpected).toEqual(['prometheus_replica'])
})

it('a known series keeps its label until the whole hive is upgraded', async () => {
  const receiver = receiverOf(['__replica__'])
  for (const isSupported of [false, true, true])
    await Object.assign(receiver, { isSupported }).send({ __replica__: 'a' })
  expect(receiver.appender.samples).toEqual([
    '{__name__="m", __replica__="a"} 1 @1',
    '{__name__="m"} 1 @1',
    '{__name__="m"} 1 @1',
  ])
})

it.each([
  { name: 'off beside an older member', node: { state: 'member' }, takesTags: false },
  { name: 'off while it drains', node: { state: 'draining' }, takesTags: false },
  { name: 'on once it has left', node: { state: 'left' }, takesTags: true },
  { name: 'on if all members read them', node: { state: 'member', reads: 2 }, takesTags: true },
])('replica tags are $name', ({ node, takesTags }) => {
  const nodes = [node, { state: 'member', reads: 2 }].map((one, i) => ({
    number: i + 1,
    name: '',
    zone: '',
    address: '',
    ...one,
  }))
  const table = decodeTable(
    encodeTable({ format: 1, revision: 1, hive: '', secret: '', copies: 1, nodes, rows: [], work: [] }),
  )
  expect(allSupport(table, 'replicaTags')).toBe(takesTags)
})

it.each([
  [2, [origin.plain, origin.plain, origin.plain]],
  [6, [origin.olderElected, origin.olderStandby, origin.received]],
  [newestFormat, [origin.elected, origin.standby, origin.received]],
])('beside a member that reads format %i, samples get origins that it judges alike', async (reads, expected) => {
  const nodes = [reads, newestFormat].map((one) => ({ state: 'member', reads: one }))
  const hive = { membership: { table: { nodes } } }
  const written = []
  const appender = withSupportedOrigins({ append: async (batch) => written.push(batch.origin) }, hive)
  for (const role of [origin.elected, origin.standby, origin.received]) await appender.append({ origin: role })
  expect(written).toEqual(expected)
})
