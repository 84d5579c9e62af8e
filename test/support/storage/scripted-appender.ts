// An appender in virtual time, whose test decides how the log responds and when the shards ack.
import { decodeWriteBatch } from '../../../protocols/bus/write-batch.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import type { AppenderOptions } from '../../../src/storage/shards/main/appender-options.ts'
import { LogAppender } from '../../../src/storage/shards/main/appender.ts'

export function scriptedAppender(options: Partial<AppenderOptions> = {}) {
  const clock = simulatedClock(1e9, afterPromises)
  /** Every attempt to append a record. */
  const sent = []
  /**
   * The next responses of the log: outcomes, or promises of them. Without one, or for `undefined`, the log stores the
   * record.
   */
  const responses = []
  const ends = []
  const log = {
    async append(shard, bytes, { sequence }) {
      sent.push({ shard, sequence, bytes, atMs: clock.monotonicMs(), ...decodeWriteBatch(bytes) })
      return (await responses.shift()) ?? { kind: 'ok', offset: (ends[shard] = (ends[shard] ?? 0) + 1) }
    },
  }
  const settings = {
    shards: 1,
    publisher: 1,
    lingerMs: 100,
    appliedWaitMs: () => 2_000,
    outstandingBytesMax: 1 << 30,
    receivedBytesMax: 0,
  }
  const appender = new LogAppender({ log, clock, ...settings, ...options })
  const open = (name: string) => appender.open(labelsFromObject({ name }))
  const handle = open('first')
  /** For each append: `waiting`, `applied`, `durable` if it has ended without an ack, or the code of its error. */
  const states: string[] = []
  const results = []

  /** Appends a sample of each series, without sending it yet. */
  function begin({ handles = [handle], ageMs = 0, lingers = false, ...rest } = {}): void {
    const at = states.push('waiting') - 1
    const values = new Float64Array(handles.length)
    const batch = {
      length: handles.length,
      handles: Uint32Array.from(handles),
      values,
      times: null,
      timeMs: clock.nowMs() - ageMs,
      ...rest,
    }
    ;(lingers ? appender.lingering() : appender).append(batch).then(
      (result) => (states[at] = (results[at] = result).pending ? 'durable' : 'applied'),
      (thrown) => (states[at] = thrown.code),
    )
  }

  return {
    appender,
    clock,
    sent,
    responses,
    states,
    results,
    handle,
    open,
    begin,
    append: (batch = {}) => (begin(batch), clock.settle()),
    /** @param refusals pairs of a sample's index and its outcome. */
    ack: (offset, refusals = null, { shard = 0, isPartial = false } = {}) => {
      appender.applied(shard, offset, refusals && Uint32Array.from(refusals), isPartial)
      return clock.settle()
    },
    /** Delays the log's next response until the returned function is called with it. */
    hold() {
      const { promise, resolve } = Promise.withResolvers()
      responses.push(promise)
      return (outcome?) => (resolve(outcome), clock.settle())
    },
    /** The bytes that count towards back-pressure. */
    outstandingBytes(): number {
      try {
        appender.receiving().admit()
        return 0
      } catch (thrown) {
        return Number(/\d+/.exec(thrown.message)[0])
      }
    },
  }
}
