// OpenMetrics 2.0: what its lines become, and what is refused.
import { expect, it } from 'vitest'
import { limits } from '../../../../src/core/base/limits.ts'
import { plainReading } from '../../../../protocols/exposition/entries.ts'
import { readEntries } from '../../../../protocols/exposition/read.ts'
import { printSeries } from '../../../../src/core/model/labels.ts'

const read = (text, options = {}) => [
  ...readEntries(new TextEncoder().encode(`${text}# EOF\n`), 'openmetrics2', {
    ...plainReading,
    nativeHistograms: true,
    ...options,
  }),
]

/** Samples as text: value, own time, start time, and how many exemplars there are. */
const told = (entries) =>
  entries.flatMap(({ kind, labels, value, histogram, timeMs, startTimeMs, exemplars }) => {
    if (kind !== 'sample' && kind !== 'histogram') return []
    const what =
      kind === 'sample'
        ? value
        : `{${histogram.schema} ${histogram.count} ${histogram.sum} [${histogram.positiveBuckets}]}`
    const times = `${timeMs === null ? '' : ` @${timeMs}`}${startTimeMs === 0 ? '' : ` since ${startTimeMs}`}`
    return [`${printSeries(labels)} ${what}${times}${exemplars.length === 0 ? '' : ` +${exemplars.length}`}`]
  })

const classic =
  '# TYPE wait histogram\n# UNIT wait seconds\nwait{a="1"} {count:3,sum:4.5,bucket:[1:2,+Inf:3]} 1700 st@1600.5 # {t="x"} 0.5 1700 # {t="y"} 7 1700\n'
const both =
  '# TYPE wait histogram\nwait {count:3,sum:4.5,schema:0,zero_threshold:0.001,zero_count:0,positive_spans:[0:2],positive_buckets:[1,2],bucket:[1:1,+Inf:3]}\n'

it.each([
  ['a number', 'up 1\n{"odd name",b="2",a="\\"\\n"} 2\n', {}, ['up 1', '{__name__="odd name", a="\\"\\n", b="2"} 2']],
  ['times', '# TYPE hits_total counter\nhits_total 5 1700 st@1600\n', {}, ['hits_total 5 @1700000 since 1600000']],
  [
    'a classic histogram', classic, {},
    [
      'wait_count{a="1"} 3 @1700000 since 1600500', 'wait_sum{a="1"} 4.5 @1700000 since 1600500',
      'wait_bucket{a="1", le="1.0"} 2 @1700000 since 1600500 +1', 'wait_bucket{a="1", le="+Inf"} 3 @1700000 since 1600500 +1',
    ],
  ],
  ['with custom buckets', classic, { convertClassic: true }, ['wait{a="1"} {-53 3 4.5 [2,1]} @1700000 since 1600500 +2']],
  ['type and unit', classic.replace('a="1"', '__type__="x"'), { convertClassic: true, typeAndUnitLabels: true }, ['wait{__type__="histogram", __unit__="seconds"} {-53 3 4.5 [2,1]} @1700000 since 1600500 +2']],
  ['a native histogram', both, {}, ['wait {0 3 4.5 [1,2]}']],
  ['a native histogram and its classic series', both, { keepClassic: true }, ['wait {0 3 4.5 [1,2]}', 'wait_count 3', 'wait_sum 4.5', 'wait_bucket{le="1.0"} 1', 'wait_bucket{le="+Inf"} 3']],
  ['a native histogram where none is wanted', both.replace(',bucket:[1:1,+Inf:3]', ''), { nativeHistograms: false }, ['wait_count 3', 'wait_sum 4.5', 'wait_bucket{le="+Inf"} 3']],
  ['a gauge histogram', '# TYPE q gaugehistogram\nq {gcount:2,gsum:-1,bucket:[+Inf:2]}\n', {}, ['q_gcount 2', 'q_gsum -1', 'q_bucket{le="+Inf"} 2']],
  ['a summary', '# TYPE s summary\ns {count:2,sum:3,quantile:[0.5:1,0.99:NaN]}\n', {}, ['s_count 2', 's_sum 3', 's{quantile="0.5"} 1', 's{quantile="0.99"} NaN']],
  ['a state', '# TYPE state stateset\nstate{state="on"} 1\n', {}, ['state{state="on"} 1']],
  ['a type ends with its family', '# TYPE a_total counter\nb NaN\n', {}, ['b NaN']],
])('%s', (_, text, options, want) => {
  expect(told(read(text, options))).toEqual(want)
}) // prettier-ignore

it('metadata', () => {
  expect(read('# HELP "odd name" A\\n\\\\b.\n# TYPE "odd name" gauge\n# UNIT "odd name" m\n')).toEqual([
    { kind: 'help', family: 'odd name', help: 'A\n\\b.' },
    { kind: 'type', family: 'odd name', type: 'gauge' },
    { kind: 'unit', family: 'odd name', unit: 'm' },
  ])
})

it.each([
  ['up\n', 'expected value after metric'],
  ['\n', 'expected a valid start token'],
  ['# a comment\n', 'expected a valid start token'],
  ['up 1 # {a="b"} 1\n', 'expected exemplar value and timestamp'],
  ['up 1 st@1 2\n', 'timestamp must precede start timestamp'],
  ['up{a="b" } 1\n', 'expected comma or brace close'],
  ['up{a="b","c"} 1\n', 'metric name must be the first item'],
  ['{a="b"} 1\n', 'metric name not set'],
  ['# TYPE a info\n', 'info metric family name "a" must end with _info'],
  ['# UNIT a_info s\n# TYPE a_info info\n', 'must have an empty unit'],
  ['# TYPE a counter\na NaN\n', 'counter sample value must not be NaN'],
  ['# TYPE a stateset\na{b="on"} 1\n', 'must have a label matching the metric family name'],
  ['# TYPE a summary\na 1\n', 'composite value required for metric type "summary"'],
  ['a {count:1}\n', 'composite value not supported for metric type "unknown"'],
  ['# TYPE a histogram\na {count:1,sum:1}\n', 'missing required field: bucket'],
  ['# TYPE a histogram\na {sum:1,count:1,bucket:[+Inf:1]}\n', 'composite fields must appear in specification order'],
  ['# TYPE a histogram\na {count:2,sum:1,bucket:[+Inf:1]}\n', 'must equal the count'],
  ['# TYPE a histogram\na {count:2,sum:1,bucket:[1:2]}\n', 'must include a +Inf threshold'],
  ['# TYPE a histogram\na {count:2,sum:1,bucket:[2:1,1:2,+Inf:2]}\n', 'must be sorted in increasing order'],
  ['# TYPE a histogram\na {count:2,sum:1,schema:9,zero_threshold:0,zero_count:2}\n', 'schema must be between -4 and 8'],
  ['# TYPE a summary\na {count:1,sum:1,quantile:[2:1]}\n', 'quantile must be between 0.0 and 1.0'],
])('refuses %j', (text, problem) => {
  expect(() => read(text)).toThrow(problem)
})

it('needs its end, and names the line', () => {
  const all = (text) => [...readEntries(new TextEncoder().encode(text), 'openmetrics2', plainReading)]
  expect(() => all('up 1\n')).toThrow('data does not end with # EOF')
  expect(() => all('# EOF\nup 1\n')).toThrow('unexpected data after # EOF')
  expect(() => all('up 1\nup x\n# EOF')).toThrow('invalid value "x" while parsing: "up x" (line 2)')
  expect(all('up 1\n# EOF')).toHaveLength(1)
})

it('keeps only enough labels to show that a series has too many', () => {
  const labels = Array.from({ length: limits.labelsPerSeriesMax + 50 }, (_, i) => `l${10_000 + i}="1"`)
  const [sample] = readEntries(Buffer.from(`a{${labels.join()}} 1\n# EOF\n`), 'openmetrics2', plainReading)
  expect(sample.labels.length / 2).toBe(limits.labelsPerSeriesMax + 2)
})
