// What becomes of remote-write requests: the columns they end in, and the answers senders get.
import protobuf from 'protobufjs'
import { describe, expect, it } from 'vitest'
import { encodeSnappy } from '../../../../protocols/remote/snappy.ts'
import { ProtoWriter } from '../../../../protocols/remote/protobuf.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { printLabels } from '../../../../src/core/model/labels.ts'
import { isStaleAt, staleNaN } from '../../../../src/core/model/staleness.ts'
import { compressed, encodeV1, encodeV2, type WireSeries } from '../../../support/remote-write.ts'
import { metric, nowMs, ok, openReceiver, up, v1, v2 } from '../../../support/write-receiver.ts'

describe('remote write 1.x', () => {
  it('writes every sample of every series, and opens a series once', async () => {
    const { receiver, appender } = openReceiver()
    for (let round = 0; round < 3; round++) {
      const series = [
        up,
        {
          ...up,
          labels: [...up.labels, ['zone', 'é'] as const],
          samples: [
            [0, nowMs + round],
            [-2.5, nowMs + round + 1],
          ] as const,
        },
      ]
      expect(await receiver.receive(v1, compressed(encodeV1(series)))).toEqual(ok)
    }
    expect(appender.opens).toBe(2)
    expect(appender.samples.slice(0, 3)).toEqual([
      `{__name__="up", job="a"} 1 @${nowMs}`,
      `{__name__="up", job="a", zone="é"} 0 @${nowMs}`,
      `{__name__="up", job="a", zone="é"} -2.5 @${nowMs + 1}`,
    ])
    expect(appender.samples.length).toBe(9)
  })

  it('takes a long message in parts, with pauses between them', async () => {
    let pauses = 0
    const { receiver, appender } = openReceiver({ pause: () => Promise.resolve(void pauses++) })
    const series = Array.from({ length: 20_000 }, (_, i) => ({
      labels: [
        ['__name__', 'long'],
        ['item', `item-${i}`],
      ],
      samples: [[i, nowMs]],
    }))
    expect(await receiver.receive(v1, compressed(encodeV1(series)))).toEqual(ok)
    expect(pauses).toBeGreaterThan(3)
    expect(appender.samples).toHaveLength(20_000)
    const late = { ...up, samples: [[1, nowMs + 3_600_000]] }
    const outcome = await receiver.receive(v1, compressed(encodeV1([...series, late, ...series])))
    expect(outcome).toMatchObject({ status: 400, message: 'out of bounds: timestamp is too far in the future' })
    expect(appender.samples).toHaveLength(60_000)
    const cut = encodeV1(series)
    expect(await receiver.receive(v1, compressed(cut.subarray(0, cut.length - 1)))).toMatchObject({ status: 400 })
    expect(appender.samples).toHaveLength(60_000)
  })

  it('sorts labels and leaves empty ones out, so that one series stays one', async () => {
    const { receiver, appender } = openReceiver()
    const labels = [
      ['job', 'a'],
      ['__name__', 'up'],
      ['empty', ''],
    ] as const
    await receiver.receive(v1, compressed(encodeV1([{ ...up, labels }, up])))
    expect(appender.series.map(printLabels)).toEqual(['{__name__="up", job="a"}', '{__name__="up", job="a"}'])
  })

  it('tells a series from one whose labels it begins with', async () => {
    const { receiver, appender } = openReceiver()
    const longer = { ...up, labels: [...up.labels, ['z', '1'] as const] }
    for (let round = 0; round < 3; round++)
      await receiver.receive(v1, compressed(encodeV1(round === 0 ? [up, up, longer] : [up, longer, longer])))
    expect(appender.samples.map((s) => s.includes('z='))).toEqual([
      false,
      false,
      true,
      false,
      true,
      true,
      false,
      true,
      true,
    ])
  })

  it('reads labels and times of every length', async () => {
    const { receiver, appender } = openReceiver()
    const texts = [1, 110, 118, 119, 120, 127, 128, 300].flatMap((length) => [
      'v'.repeat(length),
      'é'.repeat(length / 2 + 1),
    ])
    const times = [-1, 1, 2 ** 35 - 1, 2 ** 35, nowMs]
    const series = texts.map((text) => ({
      labels: [
        ['__name__', 'up'],
        ['text', text],
      ] as const,
      samples: times.map((time) => [1, time] as const),
    }))
    expect(await receiver.receive(v1, compressed(encodeV1(series)))).toEqual(ok)
    expect(appender.samples).toEqual(
      texts.flatMap((text) => times.map((time) => `{__name__="up", text="${text}"} 1 @${time}`)),
    )
  })

  it('keeps the staleness marker and special values', async () => {
    const { receiver, appender } = openReceiver()
    const samples = [
      [staleNaN, nowMs],
      [NaN, nowMs + 1],
      [Infinity, nowMs + 2],
      [-0, nowMs + 3],
    ] as const
    await receiver.receive(v1, compressed(encodeV1([{ ...up, samples }])))
    const { values } = appender.batches[0]!
    expect(isStaleAt(new Uint32Array(values.buffer), 0)).toBe(true)
    expect(isStaleAt(new Uint32Array(values.buffer), 1)).toBe(false)
    expect([...values.subarray(1)]).toEqual([NaN, Infinity, -0])
  })

  it('reads what another implementation writes, with fields in any order, labels in pieces and unknown fields', async () => {
    const { receiver, appender } = openReceiver()
    const { root } = protobuf.parse(`syntax = "proto3";
      message W { repeated T timeseries = 1; repeated M metadata = 3; int64 odd = 1000; }
      message M { int32 type = 1; string metric_family_name = 2; string help = 4; }
      message T { repeated S samples = 2; repeated L labels = 1; string odd = 999; }
      message L { string name = 1; string value = 2; }
      message S { double value = 1; int64 timestamp = 2; int32 odd = 15; }`)
    const message = root
      .lookupType('W')
      .encode({
        odd: 7,
        metadata: [{ type: 1, metricFamilyName: 'up', help: 'Up.' }],
        timeseries: [
          {
            odd: 'x',
            labels: [
              { name: '__name__', value: 'up' },
              { name: 'job', value: 'a' },
            ],
            samples: [{ value: 2, timestamp: nowMs, odd: 3 }],
          },
        ],
      })
      .finish()
    expect(await receiver.receive(v1, encodeSnappy(message))).toEqual(ok)
    // samples first, labels in two pieces around an unknown field
    const w = new ProtoWriter()
    const label = (name: string, value: string): void =>
      w.message(1, () => {
        w.string(2, value)
        w.string(1, name)
      })
    w.message(1, () => {
      w.message(2, () => {
        w.int64(2, nowMs + 1)
        w.double(1, 3)
      })
      label('job', 'a')
      w.string(9, 'unknown')
      w.message(2, () => w.int64(2, nowMs + 2))
      label('__name__', 'up')
    })
    for (let round = 0; round < 2; round++) expect(await receiver.receive(v1, encodeSnappy(w.written()))).toEqual(ok)
    expect(appender.samples).toEqual([
      `{__name__="up", job="a"} 2 @${nowMs}`,
      `{__name__="up", job="a"} 3 @${nowMs + 1}`,
      `{__name__="up", job="a"} 0 @${nowMs + 2}`,
      `{__name__="up", job="a"} 3 @${nowMs + 1}`,
      `{__name__="up", job="a"} 0 @${nowMs + 2}`,
    ])
    // no half of the labels was ever opened as a series
    expect(appender.series.every((labels) => labels.length === 4)).toBe(true)
  })

  const invalid: readonly (readonly [string, WireSeries['labels']])[] = [
    ['no metric name', [['job', 'a']]],
    [
      'an empty metric name',
      [
        ['__name__', ''],
        ['job', 'a'],
      ],
    ],
    ['no labels', []],
    [
      'a label without a name',
      [
        ['__name__', 'up'],
        ['', 'x'],
      ],
    ],
    [
      'a label twice',
      [
        ['__name__', 'up'],
        ['job', 'a'],
        ['job', 'b'],
      ],
    ],
    [
      'a label twice, apart',
      [
        ['job', 'a'],
        ['__name__', 'up'],
        ['job', 'a'],
      ],
    ],
    ['too many labels', [['__name__', 'up'], ...Array.from({ length: 1000 }, (_, i) => [`l${i}`, 'x'] as const)]],
    [
      'too large labels',
      [
        ['__name__', 'up'],
        ['big', 'x'.repeat(300_000)],
      ],
    ],
  ]
  for (const [name, labels] of invalid) {
    it(`leaves a series out that has ${name}, counts it, and takes the rest`, async () => {
      const { receiver, appender, metrics } = openReceiver()
      const body = compressed(encodeV1([{ ...up, labels }, up]))
      expect(await receiver.receive(v1, body)).toMatchObject({
        status: 400,
        message: expect.stringMatching(/^invalid labels for series: /),
      })
      expect(appender.samples).toEqual([`{__name__="up", job="a"} 1 @${nowMs}`])
      expect(await metric(metrics, 'prometheus_api_remote_write_invalid_labels_samples_total')).toBe(1)
    })
  }

  it('leaves series out whose labels are not UTF-8', async () => {
    const { receiver, appender } = openReceiver()
    for (const bad of [[0xff], [0xc3], [0xed, 0xa0, 0x80], [0xf5, 0x80, 0x80, 0x80], [0xc0, 0x80], [0xe2, 0x82]]) {
      const w = new ProtoWriter()
      w.message(1, () => {
        w.message(1, () => {
          w.string(1, '__name__')
          w.data(2, Uint8Array.from(bad))
        })
        w.message(2, () => w.int64(2, nowMs))
      })
      expect(await receiver.receive(v1, encodeSnappy(w.written()))).toMatchObject({ status: 400 })
    }
    expect(appender.batches).toEqual([])
  })

  it('refuses samples more than ten minutes ahead and takes the others', async () => {
    const { receiver, appender } = openReceiver()
    const samples = [
      [1, nowMs + 600_000],
      [2, nowMs + 600_001],
      [3, 2 ** 62],
    ] as const
    expect(await receiver.receive(v1, compressed(encodeV1([{ ...up, samples }])))).toEqual({
      ...ok,
      status: 400,
      message: 'out of bounds: timestamp is too far in the future',
    })
    expect(appender.samples).toEqual([`{__name__="up", job="a"} 1 @${nowMs + 600_000}`])
  })

  it('refuses histograms more than ten minutes ahead, and leaves out exemplars', async () => {
    for (const message of [v1, v2] as const) {
      const { receiver, appender } = openReceiver()
      const histogram = { countInt: 1, zeroCountInt: 1, sum: 1 }
      const series: WireSeries = {
        ...up,
        samples: [[1, nowMs]],
        histograms: [
          { ...histogram, timeMs: nowMs + 600_000 },
          { ...histogram, timeMs: nowMs + 600_001 },
        ],
        exemplars: [
          { labels: [], value: 1, timeMs: nowMs + 600_000 },
          { labels: [], value: 2, timeMs: nowMs + 600_001 },
          {
            labels: [
              ['a', 'b'],
              ['a', 'c'],
            ],
            value: 3,
            timeMs: nowMs,
          },
        ],
      }
      const outcome = await receiver.receive(
        message,
        compressed(message === v1 ? encodeV1([series]) : encodeV2([series])),
      )
      const forSeries = message === v1 ? '' : ' for series {__name__="up", job="a"}'
      expect(outcome).toMatchObject({
        status: 400,
        message: `out of bounds: timestamp is too far in the future${forSeries}`,
      })
      if (message === v2) expect(outcome.written).toEqual({ samples: 1, histograms: 1, exemplars: 1 })
      const times = (of: 'histograms' | 'exemplars'): number[] =>
        appender.batches.flatMap((batch) => (batch[of] ?? []).map(({ timeMs }) => timeMs))
      expect([times('histograms'), times('exemplars')]).toEqual([[nowMs + 600_000], [nowMs + 600_000]])
    }
  })

  for (const text of ['out of order sample', 'duplicate sample for timestamp', 'out of bounds', 'too old sample']) {
    it(`answers 400 where the storage says "${text}"`, async () => {
      const { receiver, appender } = openReceiver()
      appender.result = { appended: 0, outOfOrder: 1, firstError: text }
      expect(await receiver.receive(v1, compressed(encodeV1([up])))).toEqual({ ...ok, status: 400, message: text })
    })
  }

  it('reports a late sample as such, but not one that is too far in the future', async () => {
    const { receiver, appender } = openReceiver()
    const early = await receiver.receive(v1, compressed(encodeV1([{ ...up, samples: [[1, 2 * nowMs]] }])))
    expect(early.message).toContain('too far in the future')
    expect(early.lateRefusal).toBeUndefined()

    appender.result = { appended: 0, tooOld: 1, firstError: 'too old sample', isFirstErrorLate: true }
    const late = await receiver.receive(v1, compressed(encodeV1([up])))
    expect(late.lateRefusal).toBe('too old sample')
  })

  it('answers 503 with a pause where the storage cannot take anything, and 500 for our own faults', async () => {
    const { receiver, appender } = openReceiver()
    appender.result = new PromhiveError('STORAGE_FULL', 'no space left')
    expect(await receiver.receive(v1, compressed(encodeV1([up])))).toEqual({
      ...ok,
      status: 503,
      message: 'no space left',
      retryAfterSeconds: 5,
    })
    appender.result = new Error('BUG: something')
    expect(await receiver.receive(v1, compressed(encodeV1([up])))).toMatchObject({ status: 500 })
  })

  it('answers 204 to a batch that is durable and not yet applied', async () => {
    const { receiver, appender } = openReceiver()
    appender.result = { pending: true, appended: 0 }
    expect(await receiver.receive(v1, compressed(encodeV1([up])))).toEqual(ok)
  })

  it('hands native histograms over, integer, float and with custom buckets', async () => {
    const { receiver, appender } = openReceiver()
    const spans = [
      [0, 2],
      [1, 1],
    ] as const
    const histograms = [
      {
        countInt: 10,
        sum: 3.5,
        schema: 1,
        zeroThreshold: 0.001,
        zeroCountInt: 1,
        positiveSpans: spans,
        positiveDeltas: [1, 1, -1],
        negativeSpans: [[-1, 1]] as const,
        negativeDeltas: [5],
        timeMs: nowMs,
        resetHint: 1,
      },
      {
        countFloat: 2.5,
        sum: 1,
        schema: -2,
        zeroCountFloat: 0.5,
        positiveSpans: [[0, 1]] as const,
        positiveCounts: [2],
        timeMs: nowMs + 1,
        resetHint: 3,
      },
      {
        countInt: 3,
        sum: 9,
        schema: -53,
        positiveSpans: [[1, 2]] as const,
        positiveDeltas: [1, 1],
        customValues: [1, 5],
        timeMs: nowMs + 2,
      },
      { countInt: 0, sum: staleNaN, schema: 0, timeMs: nowMs + 3 },
    ]
    expect(await receiver.receive(v1, compressed(encodeV1([{ labels: up.labels, histograms }])))).toEqual(ok)
    const taken = appender.batches[0]!.histograms!
    expect(
      taken.map((h) => [
        h.timeMs - nowMs,
        h.histogram.isFloat,
        h.histogram.schema,
        h.histogram.count,
        h.histogram.counterReset,
      ]),
    ).toEqual([
      [0, false, 1, 10, 1],
      [1, true, -2, 2.5, 3],
      [2, false, -53, 3, 0],
      [3, false, 0, 0, 0],
    ])
    expect([...taken[0]!.histogram.positiveBuckets]).toEqual([1, 2, 1])
    expect([...taken[0]!.histogram.negativeBuckets]).toEqual([5])
    expect(taken[0]!.histogram.negativeSpans).toEqual([{ offset: -1, length: 1 }])
    expect([...taken[2]!.histogram.customBounds!]).toEqual([1, 5])
  })

  it('merges the buckets of schemas finer than the storage keeps', async () => {
    const { receiver, appender } = openReceiver()
    const histograms = [
      { countInt: 6, sum: 1, schema: 9, positiveSpans: [[1, 4]] as const, positiveDeltas: [1, 0, 1, 0], timeMs: nowMs },
    ]
    expect(await receiver.receive(v1, compressed(encodeV1([{ labels: up.labels, histograms }])))).toEqual(ok)
    const { histogram } = appender.batches[0]!.histograms![0]!
    expect(histogram).toMatchObject({ schema: 8, isFloat: false, count: 6 })
    expect([...histogram.positiveBuckets]).toEqual([2, 4])
  })

  const badHistograms: readonly (readonly [string, NonNullable<WireSeries['histograms']>[number], RegExp])[] = [
    [
      'fewer buckets than spans',
      { countInt: 1, positiveSpans: [[0, 2]], positiveDeltas: [1], timeMs: nowMs },
      /spans need 2 buckets, have 1/,
    ],
    ['a negative bucket', { countInt: 1, positiveSpans: [[0, 2]], positiveDeltas: [1, -2], timeMs: nowMs }, /negative/],
    [
      'a count that does not fit',
      { countInt: 5, sum: 1, positiveSpans: [[0, 1]], positiveDeltas: [1], timeMs: nowMs },
      /1 observations found in buckets, but the Count field is 5/,
    ],
    ['an unknown schema', { countInt: 0, schema: 99, timeMs: nowMs }, /invalid schema.*got schema 99/],
    [
      'custom bounds that fall',
      { countInt: 0, schema: -53, customValues: [2, 1], timeMs: nowMs },
      /strictly increasing/,
    ],
    ['a time too far ahead', { countInt: 0, timeMs: nowMs + 700_000 }, /too far in the future/],
    [
      'a huge span in a reserved schema',
      { countInt: 0, schema: 20, positiveSpans: [[0, 4_000_000_000]], timeMs: nowMs },
      /spans need/,
    ],
  ]
  for (const [name, histogram, message] of badHistograms) {
    it(`refuses a histogram with ${name}`, async () => {
      const { receiver, appender } = openReceiver()
      const outcome = await receiver.receive(v1, compressed(encodeV1([{ labels: up.labels, histograms: [histogram] }])))
      expect(outcome.status).toBe(400)
      expect(outcome.message).toMatch(message)
      expect(appender.batches).toEqual([])
    })
  }

  it.each([v1, v2])('keeps exemplars with labels of up to 128 characters: %s', async (message) => {
    const { receiver, appender } = openReceiver()
    const exemplars = [128, 129].map((value) => ({ labels: [['a', 'é'.repeat(value - 1)]], value, timeMs: nowMs }))
    await receiver.receive(
      message,
      compressed((message === v1 ? encodeV1 : encodeV2)([{ ...up, samples: [[1, nowMs]], exemplars }])),
    )
    expect(appender.batches[0]!.exemplars).toMatchObject([{ value: 128 }])
  })

  it('hands exemplars over; faulty ones never fail the request', async () => {
    const { receiver, appender } = openReceiver()
    const exemplars = [
      { labels: [['trace_id', 'x']] as const, value: 0.5, timeMs: nowMs },
      { labels: [], value: 1, timeMs: nowMs + 10_000_000 },
      { labels: [['a', 'b']] as const, value: 0, timeMs: 0 },
    ]
    appender.result = { exemplarsOutOfOrder: 1 }
    expect(await receiver.receive(v1, compressed(encodeV1([{ ...up, exemplars }])))).toEqual(ok)
    expect(appender.batches[0]!.exemplars).toEqual([
      { handle: 0, labels: ['trace_id', 'x'], value: 0.5, timeMs: nowMs, hasTime: true },
      { handle: 0, labels: ['a', 'b'], value: 0, timeMs: 0, hasTime: false },
    ])
  })

  it('gives handles back that it does not keep, and all of them at the end', async () => {
    const { receiver, appender } = openReceiver({ cacheEntriesMax: 50 })
    for (let i = 0; i < 500; i++) {
      const labels = [
        ['__name__', `m${i}`],
        ['pad', 'x'.repeat(100)],
      ] as const
      expect(await receiver.receive(v1, compressed(encodeV1([{ ...up, labels }, up])))).toEqual(ok)
    }
    await receiver.close()
    expect(new Set(appender.released).size).toBe(appender.released.length)
    expect(appender.released.length).toBe(appender.opens)
  })

  const bodies: readonly (readonly [string, Uint8Array, RegExp])[] = [
    ['nothing', new Uint8Array(0), /^snappy: corrupt input/],
    ['a body that is not compressed', encodeV1([up]), /^snappy: /],
    ['a truncated body', compressed(encodeV1([up])).slice(0, 20), /^snappy: corrupt input/],
    [
      'a claim of gigabytes',
      Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f, 0),
      /^snappy: decoded length 4294967295 exceeds limit/,
    ],
    ['a message that ends inside of a series', compressed(encodeV1([up]).slice(0, -1)), /^proto: .*offset/],
    [
      'a text instead of a message',
      compressed(new TextEncoder().encode('hello world, this is no protobuf')),
      /^proto: /,
    ],
    ['deep groups', compressed(new Uint8Array(100_000).fill(0x0b)), /^proto: (wrong|illegal) wire type 3/],
  ]
  for (const [name, body, message] of bodies) {
    it(`refuses ${name} with 400 and a reason`, async () => {
      const { receiver, appender } = openReceiver()
      const outcome = await receiver.receive(v1, body)
      expect(outcome.status).toBe(400)
      expect(outcome.message).toMatch(message)
      expect(appender.batches).toEqual([])
      expect(await receiver.receive(v1, compressed(encodeV1([up])))).toEqual(ok)
    })
  }
})

describe('which messages are taken', () => {
  const rows: readonly (readonly [type: string, encoding: string, expected: string | [number, RegExp]])[] = [
    ['', '', v1],
    ['application/x-protobuf', 'snappy', v1],
    ['application/x-protobuf;proto=prometheus.WriteRequest', 'snappy', v1],
    ['application/x-protobuf;proto=io.prometheus.write.v2.Request', 'snappy', v2],
    ['application/x-protobuf; proto=io.prometheus.write.v2.Request', 'snappy', v2],
    ['application/x-protobuf; PROTO="io.prometheus.write.v2.Request"; MODE=stateless', 'snappy', v2],
    [
      'application/x-protobuf;proto=io.prometheus.write.v2.Request;mode=odd',
      'snappy',
      [415, /unknown remote write mode "odd", supported: none, stateless, stateless-st/],
    ],
    [
      'application/json',
      'snappy',
      [415, /expected application\/x-protobuf as the first \(media\) part, got application\/json content-type/],
    ],
    [
      'application/x-protobuf;proto=yolo',
      'snappy',
      [415, /unknown type for remote write protobuf message yolo, supported: prometheus\.WriteRequest, io/],
    ],
    ['application/x-protobuf;yolo', 'snappy', [415, /expected parameters to be key-values, got yolo/]],
    [
      'application/x-protobuf',
      'zstd',
      [415, /zstd encoding \(compression\) is not accepted by this server; only snappy is acceptable/],
    ],
  ]
  for (const [type, encoding, expected] of rows) {
    it(`${JSON.stringify(type)} as ${JSON.stringify(encoding)}`, () => {
      const taken = openReceiver().receiver.accept(type, encoding)
      if (typeof expected === 'string') expect(taken).toBe(expected)
      else expect(taken).toMatchObject({ status: expected[0], message: expect.stringMatching(expected[1]) as string })
    })
  }
  it('refuses a version that is switched off', () => {
    const { receiver } = openReceiver({ accepted: [v1] })
    expect(receiver.accept(`application/x-protobuf;proto=${v2}`, 'snappy')).toMatchObject({
      status: 415,
      message: `${v2} protobuf message is not accepted by this server; only accepts ${v1}`,
    })
  })
})
