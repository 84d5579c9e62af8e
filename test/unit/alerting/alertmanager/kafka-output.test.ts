// Batching and retries of events for Kafka. test/peers/kafka.test.ts has a real broker.
import { expect, it } from 'vitest'
import { KafkaOutput } from '../../../../src/alerting/alertmanager/events/kafka-output.ts'
import type { KafkaOutputOptions } from '../../../../src/alerting/alertmanager/events/output.ts'
import { utf8Text } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import type { KafkaFailure, KafkaProducer } from '../../../../src/core/ports/kafka.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

const options: KafkaOutputOptions = {
  name: 'k',
  brokers: ['seed:9092'],
  topic: 'events',
  clientId: 'am',
  format: 'json',
  acks: 'leader',
  compression: 'none',
  bufferSize: 4,
  tls: null,
}
const down: KafkaFailure = { kind: 'network', message: 'connection refused', isPermanent: false }
const refused: KafkaFailure = { kind: 'broker', message: 'too large', isPermanent: true }

function world(result: (attempt: number) => KafkaFailure | null) {
  const clock = simulatedClock(1e12)
  const [batches, lost, retries]: [string[], string[], string[]] = [[], [], []]
  const producer: KafkaProducer = {
    send: async (key, records) =>
      result(batches.push(`${utf8Text(key)}: ${records.map(({ value }) => utf8Text(value)).join()}`)),
    close: () => {},
  }
  const dependencies = { clock, logger: silentLogger, instance: 'am', openKafka: () => producer }
  const output = new KafkaOutput(options, dependencies, {
    onLost: (count, { kind }) => lost.push(`${count} ${kind}`),
    onRetry: ({ kind }) => retries.push(kind),
  })
  return { clock, output, batches, lost, retries }
}

it.each([
  ['together, and in order', null, ['am: 1,2', 'am: 3'], []],
  ['again after a failure', down, ['am: 1,2', 'am: 1,2', 'am: 3'], []],
  ['not again if the broker refuses them for good', refused, ['am: 1,2', 'am: 3'], ['2 broker']],
])('sends events to Kafka: %s', async (_, first, batches, lost) => {
  const rig = world((attempt) => (attempt === 1 ? first : null))
  expect([rig.output.write('1'), rig.output.write('2')]).toEqual([true, true])
  await rig.clock.advance(1_000)
  rig.output.write('3')
  await rig.clock.advance(1_000)
  expect([rig.batches, rig.lost]).toEqual([batches, lost])
  expect(rig.retries).toEqual(first === down ? ['network'] : [])
  await rig.output.close()
})

it('without a broker, the queue is bounded, and its events are counted as lost at the end', async () => {
  const { clock, output, lost } = world(() => down)
  for (let i = 0; i < 10_004; i++) expect(output.write('x')).toBe(true)
  expect(output.write('x')).toBe(false)
  await clock.advance(1_000)
  const closed = output.close()
  await clock.advance(20_000)
  await closed
  expect(lost).toEqual(['10004 network'])
})
