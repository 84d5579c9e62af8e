import { expect, it } from 'vitest'
import { plainReading } from '../../../../protocols/exposition/entries.ts'
import { readEntries } from '../../../../protocols/exposition/read.ts'
import { readPushedText, writePushedProtobuf, writePushedText } from '../../../../protocols/exposition/families.ts'

it.each([
  ['a label value is "le"', 'histogram\nx_bucket{a="le",le="+Inf"} 2\nx_sum{a="le"} 3\nx_count{a="le"} 2'],
  [
    'a label value is "quantile"',
    'summary\nx{a="quantile",quantile="0.5"} 2\nx_sum{a="quantile"} 3\nx_count{a="quantile"} 2',
  ],
  ['+Inf is not the last bucket', 'histogram\nx_bucket{le="+Inf"} 2\nx_bucket{le="1"} 1\nx_sum 3\nx_count 2'],
])('a pushed family is written back unchanged if %s', (_, rest) => {
  const text = `# TYPE x ${rest}\n`
  expect(Buffer.from(writePushedText(readPushedText(Buffer.from(text)))).toString()).toBe(text)
})

it('an explicit +Inf bucket in protobuf is scraped once', () => {
  const body = writePushedProtobuf(readPushedText(Buffer.from('# TYPE x histogram\nx_bucket{le="+Inf"} 2\n')))
  expect(
    [...readEntries(body, 'protobuf', plainReading)].filter(({ labels }) => labels?.includes('+Inf')),
  ).toHaveLength(1)
})

it.each(['summary\nx 1', 'histogram\nx_bucket 1'])(
  'a line without its bound makes no quantile or bucket: %j',
  (rest) => {
    const written = writePushedText(readPushedText(Buffer.from(`# TYPE x ${rest}\nx_sum 3\nx_count 2\n`)))
    expect(Buffer.from(written).toString()).not.toContain('NaN')
  },
)

it.each([
  ['# TYPE x Gauge', '# TYPE x gauge'],
  ['# TYPE x  gauge', '# TYPE x gauge'],
  ['#TYPE x counter\n#HELP x  Größe', '# HELP x Größe\n# TYPE x counter'],
  ['# TYPE x', '# TYPE x untyped'],
])('metadata is read as the Pushgateway reads it: %j', (pushed, shown) => {
  expect(Buffer.from(writePushedText(readPushedText(Buffer.from(`${pushed}\nx 1\n`)))).toString()).toBe(
    `${shown}\nx 1\n`,
  )
})

it('the line of an error is not taken from a label value', () => {
  expect(() => readPushedText(Buffer.from('x 1\ny{at="line 7"} z\n'))).toThrow('parsing error in line 2:')
})
