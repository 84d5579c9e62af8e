// The bounds of the store of silences: its limits, its index, and the versions that it takes from peers.
import { expect, it, vi } from 'vitest'
import { encodeDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import { encodeSilence, silenceBytes } from '../../../../protocols/alertmanager/silence.ts'
import { msToNs } from '../../../../protocols/alertmanager/timestamp.ts'
import { SilenceIndex } from '../../../../src/alerting/alertmanager/silence-index.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { keptPatternBytes } from '../../../../src/core/model/matching.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { readExpression, selectorsOf } from '../../../../src/alerting/rules/expression.ts'
import { draft, hourMs, openSilences } from '../../../support/alertmanager/shared-state.ts'
import { loggerInto, metricValues } from '../../../support/observed.ts'

const at = (hours) => (1000 + hours) * hourMs
const id = '00000000-0000-4000-8000-000000000000'
const matchersOf = (text) =>
  selectorsOf(readExpression(`m{${text}}`, allFeatures).expr)[0].matchers.filter(({ name }) => name !== '__name__')

/** A silence as a peer sends it. Times are in hours, and the retention is one hour. */
function versionOf({ updated = 0, end = 1, ...fields } = {}) {
  const [startsAtNs, updatedAtNs, endsAtNs, expiresAtNs] = [0, updated, end, end + 1].map((hours) => msToNs(at(hours)))
  const silence = draft({ nowMs: () => at(0) }, { id, ...fields })
  return { silence, startsAtNs, updatedAtNs, endsAtNs, expiresAtNs, rememberNs: 0n, unknown: new Uint8Array() }
}

function start(options = {}) {
  const clock = simulatedClock(at(0))
  const registry = new MetricsRegistry()
  const lines = []
  const store = openSilences(clock, {
    metrics: registry,
    logger: loggerInto(lines),
    retentionMs: hourMs,
    maintenanceMs: hourMs,
    ...options,
  })
  store.broadcast = vi.fn()
  return {
    clock,
    store,
    lines,
    set: (fields = {}) => store.set(draft(clock, fields)),
    receive: (fields = {}, passesOn = false) => store.merge(encodeSilence(versionOf(fields)), passesOn),
    metrics: () => metricValues(registry, 'alertmanager_silences_'),
  }
}

it.each([
  { sets: ['a="1"'], matches: true, tests: 1 },
  { sets: ['a="9"'], matches: false, tests: 0 },
  { sets: ['b=~"1|2"'], matches: true, tests: 1 },
  { sets: ['a=~"1|2",b="9"'], matches: false, tests: 0 },
  { sets: ['b="9",a=~"1|2"'], matches: false, tests: 0 },
  { sets: ['a="1",b="9"'], matches: false, tests: 1 },
  { sets: ['a!="9"'], matches: true, tests: 1 },
  { sets: ['a!=""'], matches: true, tests: 1 },
  { sets: ['c=""'], matches: true, tests: 1 },
  { sets: ['a=~"9.*"'], matches: false, tests: 1 },
  { sets: ['a="1"', 'b="2"', 'a="9"'], matches: true, tests: 2 },
  { sets: [''], matches: false, tests: 0 },
])(
  'the index for $sets matches a=1, b=2: $matches, after $tests tests for each silence',
  ({ sets, matches, tests }) => {
    const index = new SilenceIndex()
    const tested = vi.fn()
    const found = () => [...index.matching(['a', '1', 'b', '2'], tested)].sort()
    for (const name of ['x', 'y', 'z', 'x']) index.put({ id: name, matcherSets: sets.map(matchersOf) })
    index.remove('y')
    expect([found(), index.size]).toEqual([matches ? ['x', 'z'] : [], 2])
    for (const name of ['x', 'z']) index.remove(name)
    expect([found(), tested.mock.calls]).toEqual([[], [[2 * tests], [0]]])
  },
)

it('an alert is tested against few of 3,000 acknowledgements with its name', () => {
  const index = new SilenceIndex()
  for (let n = 0; n < 3_000; n++)
    index.put({
      id: `${n}`,
      matcherSets: [[equals('alertname', 'Down'), equals('instance', `m${n}`), equals('job', 'node')]],
    })

  for (const n of [0, 1_500, 2_999]) {
    const tested = vi.fn()
    expect([...index.matching(['alertname', 'Down', 'instance', `m${n}`, 'job', 'node'], tested)]).toEqual([`${n}`])
    expect(tested.mock.calls[0][0]).toBeLessThan(20)
  }
})

it.each([
  [0, 0],
  [2, 0.5],
])('a silence from hour %d that is ended early begins at %d, and listeners hear of it', async (from, begins) => {
  const { clock, store, set } = start()
  const heard = []
  const stop = store.onChange(({ startsAtMs, endsAtMs, updatedAtMs }) =>
    heard.push([startsAtMs, endsAtMs, updatedAtMs]),
  )
  const own = await set({ startsAtMs: at(from), endsAtMs: at(3) })
  await clock.advance(hourMs / 2)
  await Promise.all([store.expire(own), store.expire(own)])
  stop()
  await set()
  expect(heard).toEqual([[from, 3, 0].map(at), [begins, 0.5, 0.5].map(at)])
  expect([false, true].map((withExpired) => store.matching(['alertname', 'Down'], { withExpired }).length)).toEqual([
    1, 2,
  ])
})

it.each([
  ['silenceBytesMax', 'maximum size'],
  ['memoryBytesMax', 'cannot store the silence'],
])('%s is exact', async (option, message) => {
  const fields = { annotations: { a: '1', b: '2' }, matcherSets: [matchersOf('a=~"x.+y"')] }
  const bytes = silenceBytes(versionOf(fields))
  const limit =
    option === 'silenceBytesMax' ? bytes : 2_100 + 5 * bytes + 2 * keptPatternBytes(fields.matcherSets[0][0])
  await expect(start({ [option]: limit }).set(fields)).resolves.toHaveLength(36)
  await expect(start({ [option]: limit - 1 }).set(fields)).rejects.toThrow(message)
})

it("beyond the memory limit, a peer's silence is stored, and may be shortened but not made much longer", async () => {
  const { set, receive } = start({ memoryBytesMax: 1 })
  receive({ updated: -1, comment: 'long enough' })
  await expect(set({ id, startsAtMs: at(0), comment: 'short' })).resolves.toBe(id)
  await expect(set({ id, startsAtMs: at(0), comment: 'long'.repeat(20) })).rejects.toThrow('cannot store')
})

it('keeps the last part of the memory for tenants with few silences', async () => {
  const { set, receive } = start({ memoryBytesMax: 400_000, tenantLabel: () => 'team' })
  const of = (team) => ({ matcherSets: [[equals('team', team)]] })
  receive({ ...of('a'), comment: 'x'.repeat(76_000) })
  await expect(set(of('a'))).rejects.toThrow('cannot store')
  await expect(set(of('b'))).resolves.toHaveLength(36)
  await expect(set(of('b'))).rejects.toThrow('cannot store')
})

it('counts the silences of each tenant until their retention is over', async () => {
  const { clock, set } = start({ silencesMax: 1, tenantLabel: () => 'team', maintenanceMs: 9 * hourMs })
  const add = (team) =>
    set({ matcherSets: [[equals('team', team)]] }).then(
      () => true,
      () => false,
    )
  expect(await Promise.all(['a', 'a', 'b'].map(add))).toEqual([true, false, true])
  await clock.advance(2 * hourMs - 1)
  expect(await add('a')).toBe(false)
  await clock.advance(1)
  expect(await add('a')).toBe(true)
})

it.each([
  { name: 'taken and passed on if newer', fields: { updated: 1 }, passesOn: true, comment: 'new', sent: 1 },
  { name: 'only taken if it is not to be passed on', fields: { updated: 1 }, passesOn: false, comment: 'new', sent: 0 },
  { name: 'ignored if equally old', fields: { updated: 0 }, passesOn: true, comment: '', sent: 0 },
  { name: 'ignored if older', fields: { updated: -1 }, passesOn: true, comment: '', sent: 0 },
  { name: 'ignored after its retention', fields: { updated: 1, end: -2 }, passesOn: true, comment: '', sent: 0 },
])("a peer's version is $name", async ({ fields, passesOn, comment, sent }) => {
  const { store, receive, lines, metrics } = start()
  receive()
  receive({ ...fields, comment: 'new' }, passesOn)
  expect([store.get(id).comment, store.broadcast.mock.calls.length, lines]).toEqual([comment, sent, []])
  expect(await metrics()).toMatchObject({ gossip_messages_propagated_total: sent })
})

it('hides a shortened silence after its retention, but remembers it for as long as its longest version', async () => {
  const { clock, store, receive, metrics } = start()
  for (const [updated, end] of [9, 2, 1].entries()) receive({ updated, end })
  await clock.advance(5 * hourMs)
  expect([store.get(id), [...store.all()], store.encode().length, store.count().expired]).toEqual([null, [], 0, 0])
  await expect(store.expire(id)).rejects.toThrow('not found')
  expect(await metrics()).toMatchObject({ state_size: 1, matcher_index_size: 0, gc_errors_total: 0 })
  receive({ end: 9 })
  expect([store.get(id).endsAtMs, store.broadcast.mock.calls.length]).toEqual([at(1), 1])
  await clock.advance(5 * hourMs)
  expect(await metrics()).toMatchObject({ state_size: 0 })
})

it('reports what it cannot read or compile, and takes nothing once it is closed', async () => {
  const { store, receive, lines, metrics } = start()
  store.merge(Buffer.concat([encodeDelimited(Uint8Array.of(0x0a, 9)), Uint8Array.of(9, 1)]), false)
  receive({ matcherSets: [[{ ...matchersOf('a=~"b"')[0], value: '(' }]] })
  await store.close()
  receive({ id: 'late' })
  expect(lines).toMatchObject([{ level: 'warn' }, { bytes: 2 }, { silence: id }])
  expect(await metrics()).toMatchObject({
    'matcher_compile_errors_total index': 1,
    'matcher_compile_errors_total load_snapshot': 0,
    state_size: 1,
  })
})

it('counts its silences and queries', async () => {
  const { store, set, metrics } = start()
  for (const value of ['1', '2', '3']) await set({ matcherSets: [[equals('a', value)]] })
  expect([store.get(id), [...store.all()].length, store.matching(['a', '1']).length]).toEqual([null, 3, 1])
  expect(await metrics()).toMatchObject({
    'alertmanager_silences active': 3,
    version_index_size: 3,
    matcher_index_size: 3,
    queries_total: 3,
    query_silences_scanned_total: 1,
    query_silences_skipped_total: 2,
    query_duration_seconds_count: 1,
    query_duration_seconds_sum: 0,
  })
})
