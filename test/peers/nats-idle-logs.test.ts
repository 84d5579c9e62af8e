// The reader of an idle log gets no messages from NATS, and still notices when its consumer no longer delivers.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { idleMs } from '../../cluster/nats/timers.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

it.skipIf(natsMissing).each(['alive', 'dead'])(
  `an idle log resumes while its consumer is %s ${natsMissing}`,
  { timeout: 60_000 },
  async (state) => {
    const nats = await startNats()
    const hive = newHive()
    let skippedMs = 0
    const clock = { ...nodeClock(), monotonicMs: () => performance.now() + skippedMs }
    const reader = await natsNode(nats, hive, { clock })
    const writer = await natsNode(nats, hive)
    onTestFinished(() => Promise.all([reader.close(), writer.close()]).then(() => nats.close()))
    const subscribe = vi.spyOn(reader.link.connection, 'subscribe')
    const offsets = []
    const skipPause = async () => void (skippedMs = idleMs + 1)
    reader.log.follow(
      0,
      1,
      ({ offset }) => offsets.push(offset),
      (why) => offsets.push(why),
      skipPause,
    )
    await until('the consumer exists', () => skippedMs > 0)
    const inbox = subscribe.mock.results.at(-1).value
    await sleep(2_500)
    expect(inbox.getReceived()).toBe(0)

    if (state === 'dead') inbox.unsubscribe()
    for (const sequence of [1, 2]) await writer.log.append(0, Uint8Array.of(1), { publisher: 1, sequence })
    await expect.poll(() => offsets, { timeout: 15_000 }).toEqual([1, 2])
    if (state === 'alive') await until('heartbeats arrive', () => inbox.getReceived() > 3)
  },
)
