// What becomes of requests of version 2 of remote write.
import { describe, expect, it } from 'vitest'
import { ProtoWriter } from '../../../../protocols/remote/protobuf.ts'
import type { WriteOutcome } from '../../../../src/ingest/receiver/remote-write.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { printLabels } from '../../../../src/core/model/labels.ts'
import { compressed, encodeV2, type WireSeries } from '../../../support/remote-write.ts'
import { metric, nowMs, ok, openReceiver, up, v2 } from '../../../support/write-receiver.ts'

describe('remote write 2.0', () => {
  const written = (samples: number, histograms = 0, exemplars = 0): WriteOutcome => ({
    ...ok,
    written: { samples, histograms, exemplars },
  })

  it('writes samples, histograms and exemplars and says how many', async () => {
    const { receiver, appender, metrics } = openReceiver()
    const series: WireSeries[] = [
      {
        ...up,
        samples: [
          [1, nowMs],
          [2, nowMs + 1],
        ],
        exemplars: [{ labels: [['trace_id', 't']], value: 1, timeMs: nowMs }],
      },
      {
        labels: [['__name__', 'h']],
        histograms: [
          { countInt: 1, sum: 1, positiveSpans: [[0, 1]], positiveDeltas: [1], timeMs: nowMs, startTimeMs: nowMs - 5 },
        ],
      },
    ]
    for (const symbolsFirst of [true, false]) {
      expect(await receiver.receive(v2, compressed(encodeV2(series, symbolsFirst)))).toEqual(written(2, 1, 1))
    }
    expect(await metric(metrics, 'prometheus_api_remote_write_without_metadata_appended_samples_total')).toBe(6)
    expect(appender.opens).toBe(2)
    expect(appender.samples.slice(0, 2)).toEqual([
      `{__name__="up", job="a"} 1 @${nowMs}`,
      `{__name__="up", job="a"} 2 @${nowMs + 1}`,
    ])
    expect(appender.batches[1]!.histograms![0]).toMatchObject({ handle: 1, timeMs: nowMs, startTimeMs: nowMs - 5 })
    expect(appender.batches[0]!.exemplars![0]).toMatchObject({ labels: ['trace_id', 't'] })
  })

  it('keeps what is good of a request with faults, and names them', async () => {
    const { receiver, appender, metrics } = openReceiver()
    const series: WireSeries[] = [
      up,
      {
        labels: [['job', 'nameless']],
        samples: [
          [1, nowMs],
          [1, nowMs + 1],
        ],
      },
      {
        labels: [
          ['__name__', 'twice'],
          ['a', '1'],
          ['a', '2'],
        ],
        samples: [[1, nowMs]],
      },
      { labels: [['__name__', 'empty']] },
      { labels: [['__name__', 'ahead']], samples: [[1, nowMs + 1e9]] },
      { labels: [['__name__', 'bad']], histograms: [{ countInt: 5, sum: 1, timeMs: nowMs }] },
    ]
    const outcome = await receiver.receive(v2, compressed(encodeV2(series)))
    expect(outcome).toMatchObject({ status: 400, written: { samples: 1, histograms: 0, exemplars: 0 } })
    expect(outcome.message.split('\n')).toEqual([
      'invalid metric name or labels, got {job="nameless"}: no metric name',
      'invalid metric name or labels, got {__name__="twice", a="1", a="2"}: duplicated label a',
      'TimeSeries must contain at least one sample or histogram for series {__name__="empty"}',
      'out of bounds: timestamp is too far in the future for series {__name__="ahead"}',
      expect.stringMatching(/Count field is 5.* for series \{__name__="bad"\}$/),
    ])
    expect(appender.samples).toEqual([`{__name__="up", job="a"} 1 @${nowMs}`])
    expect(await metric(metrics, 'prometheus_api_remote_write_invalid_labels_samples_total')).toBe(3)
  })

  it('counts what the storage refused', async () => {
    const { receiver, appender } = openReceiver()
    appender.result = { appended: 1, outOfOrder: 1, exemplarsOutOfOrder: 1, firstError: 'out of order sample' }
    const series: WireSeries[] = [
      {
        ...up,
        samples: [
          [1, nowMs],
          [2, nowMs - 1],
        ],
        exemplars: [{ labels: [], value: 1, timeMs: nowMs }],
      },
    ]
    expect(await receiver.receive(v2, compressed(encodeV2(series)))).toEqual({
      ...written(1, 0, 0),
      status: 400,
      message: 'out of order sample',
    })
    appender.result = new PromhiveError('UNAVAILABLE', 'shutting down')
    expect(await receiver.receive(v2, compressed(encodeV2(series)))).toEqual({
      ...written(0),
      status: 503,
      message: 'shutting down',
      retryAfterSeconds: 5,
    })
  })

  it('refuses references outside of the symbols', async () => {
    const { receiver } = openReceiver()
    const request = (refs: number[], metadata: [number, number] | null = null): Uint8Array => {
      const w = new ProtoWriter()
      for (const symbol of ['', '__name__', 'up']) {
        w.uvarint(34)
        w.text(symbol)
      }
      w.message(5, () => {
        w.packedUint32(1, refs)
        w.message(2, () => w.int64(2, nowMs))
        if (metadata !== null) {
          w.message(5, () => {
            w.int64(3, metadata[0])
            w.int64(4, metadata[1])
          })
        }
      })
      return compressed(w.written())
    }
    const rows: [Uint8Array, string][] = [
      [request([1, 2, 1]), 'parsing labels for series [1 2 1]: invalid labelRefs length 3'],
      [
        request([1, 3]),
        'parsing labels for series [1 3]: labelRefs 1 (name) = 3 (value) outside of symbols table (size 3)',
      ],
      [
        request([4_294_967_295, 2]),
        'parsing labels for series [4294967295 2]: labelRefs 4294967295 (name) = 2 (value) outside of symbols table (size 3)',
      ],
      [
        request([1, 2], [0, 7]),
        'parsing metadata for series [1 2]: metadata unit_ref 7 outside of symbols table (size 3)',
      ],
      [
        request([1, 2], [9, 0]),
        'parsing metadata for series [1 2]: metadata help_ref 9 outside of symbols table (size 3)',
      ],
    ]
    for (const [body, message] of rows) expect(await receiver.receive(v2, body)).toMatchObject({ status: 400, message })
    expect(await receiver.receive(v2, request([1, 2]))).toEqual(written(1))
  })

  it('adds type and unit labels where it is asked to', async () => {
    const { receiver, appender } = openReceiver({ typeAndUnitLabels: true })
    const labels = [...up.labels, ['__type__', 'wrong'], ['__unit__', 'wrong']] as const
    const series: WireSeries[] = [
      { ...up, metadata: { type: 1, help: '', unit: 'bytes' } },
      { ...up, labels, metadata: { type: 2, help: '', unit: '' } },
      { ...up, metadata: { type: 0, help: '', unit: '' } },
    ]
    for (let round = 0; round < 2; round++)
      expect(await receiver.receive(v2, compressed(encodeV2(series)))).toEqual(written(3))
    expect(appender.series.map(printLabels)).toEqual([
      '{__name__="up", __type__="counter", __unit__="bytes", job="a"}',
      '{__name__="up", __type__="gauge", job="a"}',
      '{__name__="up", job="a"}',
    ])
  })

  it('puts zeros at start timestamps where it is asked to, and does not mind their refusal', async () => {
    const { receiver, appender } = openReceiver({ startTimestampZeros: true })
    const series = [{ ...up, startTimeMs: nowMs - 1_000 }]
    expect(await receiver.receive(v2, compressed(encodeV2(series)))).toEqual(written(1))
    expect(appender.samples).toEqual([
      `{__name__="up", job="a"} 0 @${nowMs - 1000}`,
      `{__name__="up", job="a"} 1 @${nowMs}`,
    ])
  })

  it('puts the zero of a series that begins anew within a request between its samples', async () => {
    const { receiver, appender } = openReceiver({ startTimestampZeros: true })
    const at = (timeMs: number, startTimeMs: number): WireSeries => ({
      labels: up.labels,
      samples: [[1, timeMs]],
      startTimeMs,
    })
    const series = [at(nowMs - 60, nowMs - 100), at(nowMs - 40, nowMs - 100), at(nowMs, nowMs - 20)]
    expect(await receiver.receive(v2, compressed(encodeV2(series)))).toEqual(written(3))
    const values = [[0, 100], [1, 60], [1, 40], [0, 20], [1, 0]] // prettier-ignore
    expect(appender.samples).toEqual(values.map(([value, ago]) => `{__name__="up", job="a"} ${value} @${nowMs - ago!}`))
  })
})
