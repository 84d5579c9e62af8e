// The labels by which a hive recognizes the sender of a request.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { compressed, encodeV1, encodeV2 } from '../../../support/remote-write.ts'
import { nowMs, openReceiver, v1, v2 } from '../../../support/write-receiver.ts'

const seriesOf = (labels) => ({ labels: Object.entries({ __name__: 'm', ...labels }), samples: [[1, nowMs]] })
const target = (job, length = 100) => Array.from({ length }, (_, n) => seriesOf({ job, n: `${n}`, site: 'a' }))

describe.each([
  [v1, encodeV1],
  [v2, encodeV2],
  [v2, (series) => encodeV2(series, false)],
])('%s', (message, encode) => {
  const labelsOf = (series) => openReceiver().receiver.commonLabels(message, compressed(encode(series)))
  const hashesOf = (labels) => labelsOf([seriesOf(labels)])

  it('has the labels that all series share, without the metric name', () => {
    expect(labelsOf(target('node'))).toEqual(hashesOf({ job: 'node', site: 'a' }))
    expect(labelsOf([...target('node'), ...target('db', 20)])).toEqual(hashesOf({ site: 'a' }))
    expect([hashesOf({ site: 'a' }).length, hashesOf({}), labelsOf([])]).toEqual([1, [], null])
    expect(hashesOf({ site: 'a' })).not.toEqual(hashesOf({ site: 'b' }))
  })

  it('leaves a request intact, also if another one is decoded first', async () => {
    const { receiver, appender } = openReceiver()
    const bodies = [target('one', 1), target('two', 1)].map((series) => compressed(encode(series)))
    for (const body of bodies) receiver.commonLabels(message, body)
    for (const body of bodies) await receiver.receive(message, body)
    receiver.commonLabels(message, bodies[0])
    await receiver.receive(message, bodies[0])
    expect(JSON.stringify(appender.samples).match(/one|two/g)).toEqual(['one', 'two', 'one'])
  })

  it('never throws for a damaged message', () => {
    const rng = seededRng(1)
    const { receiver } = openReceiver()
    const results = Array.from({ length: 500 }, () => {
      const bytes = encode(target('node', 3))
      bytes[rng.below(bytes.length)] = rng.below(256)
      return receiver.commonLabels(message, compressed(bytes))
    })
    expect(new Set(results.map((labels) => labels === null))).toEqual(new Set([true, false]))
  })
})
