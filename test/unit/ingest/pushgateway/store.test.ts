import protobuf from 'protobufjs'
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { readGroupPath } from '../../../../src/ingest/pushgateway/grouping.ts'
import { Persistence } from '../../../../src/ingest/pushgateway/persistence.ts'
import { PushStore } from '../../../../src/ingest/pushgateway/store.ts'
import {
  escapeFamily,
  readPushedProtobuf,
  readPushedText,
  writePushedProtobuf,
  writePushedText,
} from '../../../../protocols/exposition/families.ts'
import { readGob } from '../../../../protocols/gob/gob-read.ts'
import { metricJson } from '../../../../src/web/api/pushgateway/group-json.ts'

const bytes = (text) => new TextEncoder().encode(text)
const text = (families) => new TextDecoder().decode(writePushedText(families))
const labels = (path) => readGroupPath(path.split('/'), false).labels
const newStore = (isChecked = true) => new PushStore((name) => (name === 'own' ? 'GAUGE' : null), isChecked)
const push = (store, path, body, isReplacing = false, nowMs = 1000) =>
  store.push(labels(path), readPushedText(bytes(body)), isReplacing, nowMs)
const shown = (store) =>
  text(store.gather())
    .split('\n')
    .filter((line) => line !== '' && !/^#|^push_/.test(line))

it('expositions are the same after text, protobuf and text again', () => {
  const body = [
    '# HELP c says "much" \\\\ and \\n more', '# TYPE c counter', 'c{a="b\\"c",é="ü"} 3', '# TYPE h histogram', 'h_bucket{x="1",le="0.5"} 2', 'h_bucket{x="1",le="+Inf"} 3',
    'h_sum{x="1"} 4.5', 'h_count{x="1"} 3', '# TYPE s summary', 's{quantile="0.9"} 1e-05', 's_sum 2', 's_count 4', '# TYPE u untyped', 'u NaN', '',
  ].join('\n').replace('é', 'e') // prettier-ignore
  const families = readPushedText(bytes(body))
  expect(text(families)).toBe(body)
  expect(text(readPushedProtobuf(writePushedProtobuf(families)))).toBe(body)
})

it.each([
  ['job/a/b', 'odd number of components in label string "/b"'],
  ['job/a/__b/c', 'improper label name "__b"'],
  ['job/a/b-c/d', 'improper label name "b-c"'],
  ['job/a/b@base64/!!!', 'invalid base64 encoding for label b="!!!"'],
  ['job@base64/=', 'job name is required'],
  ['jobs/a', null],
  ['job/', null],
])('path %s: %s', (path, problem) => {
  expect(readGroupPath(path.split('/'), false)?.problem ?? null).toBe(problem)
})

it('values with slashes, empty ones and names outside the alphabet have their ways into a path', () => {
  const found = readGroupPath(['job@base64', 'L2E', 'e@base64', '=', 'U__a_2e_b__c', 'x'], true)
  expect([...found.labels]).toEqual([['a.b_c', 'x'], ['e', ''], ['job', '/a']]) // prettier-ignore
})

it('a second job in a path does not count', () => {
  expect([...labels('job/a/job/b/x/y')]).toEqual([
    ['job', 'a'],
    ['x', 'y'],
  ])
})

it.each([
  ['a 1', 'line 1: unexpected end of input stream: the last line must end in a line feed'],
  ['a 1\nb 2\r\n', 'line 2: .*ends in CR LF'],
  ['\ufeffa 1\n', 'line 1: .*byte-order mark'],
])('what nobody sees in the text %j is named', (body, why) => {
  expect(() => readPushedText(bytes(body))).toThrow(new RegExp(why))
})

it('a push replaces what has its names, or the whole group; labels of the group win', () => {
  const store = newStore()
  push(store, 'job/j/instance/i', 'a{instance="x"} 1\nb 1\n')
  push(store, 'job/j/instance/i', 'b 2\n')
  push(store, 'job/k', 'a 5\n')
  expect(shown(store)).toEqual(['a{instance="",job="k"} 5', 'a{instance="i",job="j"} 1', 'b{instance="i",job="j"} 2'])
  push(store, 'job/j/instance/i', 'c 3\n', true)
  expect(shown(store)).toEqual(['a{instance="",job="k"} 5', 'c{instance="i",job="j"} 3'])
  store.delete(labels('job/j/instance/i'))
  expect(shown(store)).toEqual(['a{instance="",job="k"} 5'])
})

it.each([
  ['a 1 123\n', 'pushed metrics must not have timestamps'],
  [
    '# TYPE a counter\na 1\n',
    'collected metric "a" { label:<name:"instance" value:"" > label:<name:"job" value:"k" > counter:<value:1 > } is not a UNTYPED',
  ],
  [
    'b 1\nb 2\n',
    'collected metric "b" { label:<name:"instance" value:"" > label:<name:"job" value:"k" > untyped:<value:2 > } was collected before with the same name and label values',
  ],
  ['# TYPE own counter\nown 1\n', 'gathered metric family own has type COUNTER but should have GAUGE'],
])('refuses %j and keeps the group as it was', (body, why) => {
  const store = newStore()
  push(store, 'job/j', 'a 1\n')
  push(store, 'job/k', 'a 2\n')
  const before = shown(store)
  expect(() => push(store, 'job/k', body, true, 5000)).toThrow(
    `pushed metrics are invalid or inconsistent with existing metrics: ${why}`,
  )
  expect(shown(store)).toEqual(before)
  expect(text(store.gather())).toContain('push_failure_time_seconds{instance="",job="k"} 5\n')
  push(newStore(false), 'job/k', body)
})

it('without the consistency check, a name that groups push with different types keeps all values', () => {
  const store = newStore(false)
  push(store, 'job/a', '# TYPE x gauge\nx 5\n')
  push(store, 'job/b', '# TYPE x counter\nx 7\n')
  push(store, 'job/c', 'x 9\n')
  expect(shown(store).sort()).toEqual([
    'x{instance="",job="a"} 5',
    'x{instance="",job="b"} 7',
    'x{instance="",job="c"} 9',
  ])
})

it('series of other groups that turn out to be the same are refused, their own group may push them again', () => {
  const store = newStore()
  push(store, 'job/j', 'a{x="1"} 1\n')
  expect(() => push(store, 'job/j/x/1', 'a 2\n')).toThrow('was collected before')
  push(store, 'job/j', 'a{x="1"} 3\n')
  store.delete(labels('job/j'))
  push(store, 'job/j/x/1', 'a 2\n')
})

it('nothing that was answered is lost by a crash, at whatever moment it comes', async () => {
  for (let seed = 1; seed <= (process.env['LONG'] === '1' ? 100 : 10); seed++) {
    const rng = seededRng(seed)
    const disk = simulatedDisk(rng.fork())
    let acknowledged = new Map()
    for (let life = 0; life < 4; life++) {
      const store = newStore()
      const persistence = new Persistence(store, { disk, path: 'd/file', logger: silentLogger })
      await persistence.open()
      const found = new Map(store.groups.map((group) => [group.labels.get('job'), group.pushedMs]))
      for (const [job, ms] of acknowledged)
        expect([seed, life, job, found.get(job) >= ms]).toEqual([seed, life, job, true])
      acknowledged = found
      disk.stopAt(disk.operations + rng.below(40))
      try {
        for (let step = 1; step < 30; step++) {
          const job = `j${rng.below(4)}`
          const nowMs = life * 1000 + step
          const group = push(store, `job/${job}`, `m ${step}\n`, false, nowMs)
          await persistence.changed(labels(`job/${job}`), group)
          acknowledged.set(job, nowMs)
          if (rng.chance(0.15)) await persistence.save()
        }
      } catch {
        // the disk has stopped
      }
      disk.crash()
    }
  }
})

it('broken gob is refused, never read as something else', () => {
  for (const broken of [[], [3, 255, 1], [200], [5, 255, 141, 4, 1, 1]])
    expect(() => readGob(Uint8Array.from(broken))).toThrow('cannot read gob')
})

const histogram = '# TYPE h histogram\nh_bucket{le="+Inf"} 3\nh_sum 4\nh_count 3\n'
const gauge = readPushedText(bytes('# TYPE g gauge\ng 7\n'))[0]!
const withLabels = (family, labels) => ({ ...family, metrics: [{ ...family.metrics[0], labels }] })

it.each([
  ['job/etl/le/5', 'explicit "le" label', readPushedText(bytes(histogram))[0]],
  ['job/etl/le/5', 'explicit "le" label', { ...readPushedText(bytes(histogram))[0], type: 'GAUGE_HISTOGRAM' }],
  ['job/etl/quantile/5', 'explicit "quantile" label', readPushedText(bytes('# TYPE s summary\ns_count 1\n'))[0]],
  ['job/etl', 'invalid name: __name__', withLabels(gauge, ['__name__', 'x'])],
  ['job/etl', 'invalid name: ..name..', withLabels(gauge, ['..name..', 'x'])],
  ['job/etl', 'has an invalid name', { ...gauge, name: '' }],
  ['job/etl', 'is not a COUNTER', { ...gauge, type: 'COUNTER' }],
])('a malformed metric is refused even without the consistency check: %s, %s', (path, why, family) => {
  for (const store of [newStore(), newStore(false)]) {
    expect(() => store.push(labels(path), [family], false, 1000)).toThrow(why)
    push(store, path, 'a 1\n')
    expect(shown(store)).toHaveLength(1)
  }
})

it('a malformed metric that an earlier release has stored is kept, but not exposed', () => {
  const store = newStore()
  const families = [withLabels(readPushedText(bytes(histogram))[0], ['le', '5']), gauge]
  const timed = new Map(families.map((family) => [family.name, { family, timeMs: 1 }]))
  store.restore({ labels: labels('job/etl/le/5'), families: timed, pushedMs: 1, failedMs: 0 })
  expect(shown(store)).toEqual(['g 7'])
  expect([store.groups[0]!.families.size, store.problems]).toEqual([
    2,
    [expect.stringContaining('explicit "le" label')],
  ])
})

it.each([
  [histogram, 'h_count 9\n'],
  ['h_sum 9\n', histogram],
])('%j and %j would expose one series twice', (first, second) => {
  const store = newStore()
  push(store, 'job/j', first)
  expect(() => push(store, 'job/j', second)).toThrow('collides with')
  expect(() => push(store, 'job/j/instance@base64/=', second)).toThrow('collides with')
  push(store, 'job/other', second)
  push(store, 'job/j', second, true)
})

it('the only group with a family may change its type, which then applies to other groups', () => {
  const store = newStore()
  push(store, 'job/j', 'a 1\n')
  push(store, 'job/j', '# TYPE a gauge\na 1\n')
  expect(() => push(store, 'job/k', 'a 1\n')).toThrow('is not a GAUGE')
})

it('keeps fractional counts of a histogram', () => {
  const body =
    '# TYPE h histogram\nh_bucket{le="1"} 0.5\nh_bucket{le="2"} 2\nh_bucket{le="+Inf"} 2.5\nh_sum 4\nh_count 2.5\n'
  expect(text(readPushedText(bytes(body)))).toBe(body)
})

it.each(['job/a', 'job/a/x/1'])('refuses a series that is also a bucket of a histogram: %s', (path) => {
  const bodies = [
    '# TYPE h histogram\nh_bucket{x="1",le="1"} 1\nh_sum{x="1"} 1\nh_count{x="1"} 1\n',
    'h_bucket{x="1",le="1"} 7\n',
  ]
  for (const [first, second] of [bodies, bodies.toReversed()]) {
    const store = newStore()
    push(store, 'job/a', first)
    expect(() => push(store, path, second)).toThrow('collides')
    expect(() => push(store, 'job/b', second)).not.toThrow()
    expect(() => push(store, 'job/a', second, true)).not.toThrow()
  }
})

it.each(['instance', 'zone'])('groups that differ only by an empty %s have one push time, the latest', (name) => {
  const store = newStore()
  push(store, 'job/a', 'a 1\n', false, 1000)
  push(store, `job/a/${name}@base64/=`, 'b 1\n', false, 2000)
  expect(text(store.gather()).match(/^push_time.*/gm)).toEqual(['push_time_seconds{instance="",job="a"} 2'])
})

it('the JSON of a native histogram has its buckets, unless they contradict its spans', () => {
  // Metric {histogram {sample_count: 5, positive_span {offset: 1, length}, positive_delta: [2, 1]}}
  const metric = (length) => ({
    labels: [],
    rest: String.fromCharCode(58, 12, 8, 5, 98, 4, 8, 2, 16, length, 104, 4, 104, 2),
  })
  expect(metricJson('HISTOGRAM', metric(2)).buckets).toEqual([
    [0, '1', '2', '2'],
    [0, '2', '4', '3'],
  ])
  expect(metricJson('HISTOGRAM', metric(3)).buckets).toEqual({})
})

it('a native histogram keeps the sign of a huge delta, and a bucket that is rounded to 0 includes no bound', () => {
  // Metric {histogram {positive_span {offset: -2000, length: 3}, positive_delta: [2^60, -2^60, 1]}}
  const histogram = protobuf.Writer.create().uint32(58).fork()
  histogram.uint32(98).fork().uint32(8).sint32(-2000).uint32(16).uint32(3).ldelim()
  for (const delta of [2 ** 60, -(2 ** 60), 1]) histogram.uint32(104).sint64(delta)
  const rest = String.fromCharCode(...histogram.ldelim().finish())
  expect(metricJson('HISTOGRAM', { labels: [], rest }).buckets.at(-1)).toEqual([2, '0', '0', '1'])
})

it('gives each tenant its own type and help text for a name', () => {
  const store = new PushStore(
    () => null,
    true,
    () => 'team',
  )
  for (const [team, type] of [
    ['bank', 'gauge'],
    ['shop', 'counter'],
    ['lab', 'gauge'],
  ])
    push(store, `job/a/team/${team}`, `# HELP m Of ${team}.\n# TYPE m ${type}\nm 1\n`)
  expect(() => push(store, 'job/b/team/shop', '# TYPE m gauge\nm 1\n')).toThrow('is not a COUNTER')
  const families = (groups) =>
    store
      .gather(groups)
      .flatMap(({ name, type, help, metrics }) => (name === 'm' ? `${metrics.length} ${type} ${help}` : []))
  expect(families()).toEqual(['1 COUNTER Of shop.', '2 GAUGE '])
  expect(families([store.find(labels('job/a/team/lab'))])).toEqual(['1 GAUGE Of lab.'])
})

it("does not let an escaped label replace the tenant's", () => {
  const store = newStore()
  push(store, 'job/a/tenant_id/shop', 'm{"tenant.id"="bank"} 1\n')
  expect(escapeFamily(store.gather()[0], 'underscores').metrics[0].labels.slice(-2)).toEqual(['tenant_id', 'shop'])
  expect(escapeFamily(store.gather()[0], 'dots').metrics[0].labels.slice(-2)).toEqual(['tenant_id', 'shop'])
})

it('refuses a native histogram that would fail every scrape', () => {
  // Metric {histogram {sample_count, positive_span {length: 1}, positive_delta: 2}}
  const metrics = (count) => [{ labels: [], rest: String.fromCharCode(58, 8, 8, count, 98, 2, 16, 1, 104, 4) }]
  const pushed = (count) =>
    newStore().push(
      labels('job/a'),
      [{ name: 'h', help: '', unit: '', type: 'HISTOGRAM', metrics: metrics(count) }],
      false,
      1,
    )
  expect(pushed(2).families.size).toBe(1)
  expect(() => pushed(1)).toThrow('invalid native histogram')
})
