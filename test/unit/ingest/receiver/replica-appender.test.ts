// What the receiver does with replica labels before samples reach the storage.
import { expect, it } from 'vitest'
import { WriteReceiver } from '../../../../src/ingest/receiver/remote-write.ts'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { taggedReplica, untagged } from '../../../../src/core/model/senders/replica-tag.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { pairsBackend } from '../../../../src/server/prometheus/receiving/pairs-backend.ts'
import { compressed, encodeV1, RecordingAppender } from '../../../support/remote-write.ts'

function receiverOf(labels: string[]) {
  const state = { unexpected: [], replicas: [], appender: new RecordingAppender() }
  const { appender } = state
  const open = appender.openBytes.bind(appender)
  appender.openBytes = (bytes) => {
    const start = untagged(bytes, 0, bytes.length)
    state.replicas.push(start === 0 ? 0 : taggedReplica(bytes, 0))
    return open(bytes.subarray(start))
  }
  const clock = simulatedClock()
  const replicas = {
    labels,
    clock,
    elect: pairsBackend(clock, null).elect,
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
