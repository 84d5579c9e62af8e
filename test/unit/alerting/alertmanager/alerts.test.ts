import { expect, it } from 'vitest'
import { splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import { decodeAlert, encodeAlerts } from '../../../../src/alerting/alertmanager/alerts/alert-encoding.ts'
import { AlertStore } from '../../../../src/alerting/alertmanager/alerts/alert-store.ts'
import {
  AlertIdentity,
  compareAlerts,
  mergeAlert,
  type Alert,
} from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { checkAlert, completeAlert } from '../../../../src/alerting/alertmanager/alerts/posted-alert.ts'
import { labelsFromObject, type Labels } from '../../../../src/core/model/labels.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'

const minute = 60_000
const identity = new AlertIdentity(labelsFromObject({ alertname: 'A' }))
const alert = (start: number, end: number, more: Partial<Alert> = {}): Alert => ({
  identity,
  annotations: [],
  startsAt: momentOf(start * minute),
  endsAt: momentOf(end * minute),
  endsByTimeout: false,
  updatedAtMs: 0,
  generatorUrl: '',
  ...more,
})

it('is known by the hashes Alertmanager gives it', () => {
  const one = new AlertIdentity(labelsFromObject({ alertname: 'Down', 'ünicode 🙂': 'Σ' }))
  // by the definition, with whole numbers of any size
  let hash = 0xcbf29ce484222325n
  for (const byte of Buffer.from('alertname\xffDown\xff', 'latin1'))
    hash = ((hash ^ BigInt(byte)) * 0x100000001b3n) & 0xffffffffffffffffn
  for (const byte of [...Buffer.from('ünicode 🙂'), 255, ...Buffer.from('Σ'), 255]) {
    hash = ((hash ^ BigInt(byte)) * 0x100000001b3n) & 0xffffffffffffffffn
  }
  expect(one.fingerprint).toBe(hash.toString(16).padStart(16, '0'))
  expect(new AlertIdentity([]).fingerprint).toBe('cbf29ce484222325')
})

it.each([
  ['goes on: the earliest start', alert(10, 20), alert(12, 25), 15, [10, 25]],
  ['another sender names an earlier end: the later one holds', alert(10, 30), alert(12, 25), 15, [10, 30]],
  ['the later end was only a timeout', alert(10, 30, { endsByTimeout: true }), alert(12, 25), 15, [10, 25]],
  ['resolved', alert(10, 30), alert(10, 20), 21, [10, 20]],
  ['resolved by both: the later end', alert(10, 20), alert(12, 18), 21, [10, 20]],
  ['fires again later: nothing of its past', alert(10, 20), alert(30, 40), 30, [30, 40]],
] as const)('two reports of one alert: %s', (_, before, next, now, [start, end]) => {
  const merged = mergeAlert(before, next, now * minute)
  expect([merged.startsAt.ms / minute, merged.endsAt.ms / minute]).toEqual([start, end])
})

it('lacks nothing when it is stored, and is refused where it makes no sense', () => {
  const complete = (labels: Labels, startsAt: number | null, endsAt: number | null): Alert =>
    completeAlert(
      {
        labels,
        annotations: [],
        generatorUrl: '',
        startsAt: startsAt === null ? null : momentOf(startsAt),
        endsAt: endsAt === null ? null : momentOf(endsAt),
      },
      { nowMs: 1000, resolveTimeoutMs: 500, identityOf: (set) => new AlertIdentity(set) },
    )
  const times = ({ startsAt, endsAt, endsByTimeout }: Alert): unknown[] => [startsAt.ms, endsAt.ms, endsByTimeout]
  expect(times(complete(['a', 'b'], null, null))).toEqual([1000, 1500, true])
  expect(times(complete(['a', 'b'], null, 800))).toEqual([800, 800, false])
  expect(checkAlert(complete(['a', 'b'], 900, 800), 'fallback')).toBe('start time must be before end time')
  expect(checkAlert(complete([], null, null), 'fallback')).toBe('at least one label pair required')
  expect(checkAlert(complete(['Σ', 'b'], null, null), 'fallback')).toBeNull()
  expect(checkAlert(complete(['Σ', 'b'], null, null), 'classic')).toBe('invalid label set: invalid name "Σ"')
  expect(checkAlert(complete(['a', '\ud800'], null, null), 'fallback')).toBe(
    'invalid label set: invalid value "\\ufffd"',
  )
})

it('a limit holds for each name; resolved alerts make room', () => {
  const store = new AlertStore({ perNameMax: 2 })
  const put = (name: string, n: string, end: number, now = 0): boolean => {
    const labels = labelsFromObject({ alertname: name, n })
    return store.put(alert(0, end, { identity: store.identityOf(labels) }), now * minute) !== 'name'
  }
  expect([put('A', '1', 10), put('A', '2', 20), put('A', '3', 20), put('B', '1', 20), put('A', '1', 10)]).toEqual([
    true,
    true,
    false,
    true,
    true,
  ])
  expect(put('A', '3', 30, 15)).toBe(true)
  store.sweep(25 * minute)
  expect(Array.from(store.all(), ({ identity: one }) => one.labels.join())).toEqual(['alertname,A,n,3'])
})

it('when their memory is full, alerts of a common name are refused first, and known ones never', () => {
  const store = new AlertStore({ perNameMax: 0, bytesMax: 1 << 20 })
  const put = (name, n, end = 10, now = 0, annotations = []) =>
    store.put(
      alert(0, end, { identity: store.identityOf(labelsFromObject({ alertname: name, n: `${n}` })), annotations }),
      now * minute,
    )
  const fill = (nameOf) => Array.from({ length: 1000 }, (_, n) => put(nameOf(n), n)).indexOf('memory')
  expect(fill(() => 'Runaway')).toBeGreaterThan(400)
  expect(fill((n) => `Rare${n}`)).toBeGreaterThan(40)
  expect(store.size).toBeLessThan(512)
  expect(put('Runaway', 0, 20, 1, ['summary', 'x'.repeat(10_000)])).toMatchObject({
    endsAt: { ms: 20 * minute },
    annotations: [],
  })
  // Resolved alerts make room before their regular sweep
  expect(put('Runaway', 'late', 30, 11)).toHaveProperty('identity')
  expect(store.size).toBe(2)
})

it.each([
  ['ä', 10],
  ['€', 5],
])('a text with %s counts as much as it takes in memory', (character, count) => {
  const store = new AlertStore({ perNameMax: 0, bytesMax: 1 << 20 })
  const annotations = ['summary', 'x'.repeat(100_000) + character]
  for (let n = 0; n < 20; n++) store.put(alert(0, 10, { identity: store.identityOf(['n', `${n}`]), annotations }), 0)
  expect(store.size).toBe(count)
})

it('alerts of any size are encoded without harm to each other', () => {
  const alerts = [10, 900_000, 1_100_000, 10, 4_000_000, 1_100_000, 10].map((n) =>
    alert(0, 10, { annotations: ['a', '€'.padEnd(n)] }),
  )
  const decoded = []
  splitDelimited(encodeAlerts(alerts), ({ message }) =>
    decoded.push(decodeAlert(message, (labels) => new AlertIdentity(labels))),
  )
  expect(decoded.map(({ annotations }) => annotations)).toEqual(alerts.map(({ annotations }) => annotations))
})

it('are told by job, by instance, then by their labels', () => {
  const sets = [
    { z: '1' },
    { a: '2', b: '1' },
    { instance: '1' },
    { job: 'b' },
    { job: 'a', instance: '2' },
    { job: 'a', instance: '1' },
    { a: '1', c: '1' },
    { a: '1', b: '2' },
  ]
  const sorted = sets
    .map((labels) => alert(0, 1, { identity: new AlertIdentity(labelsFromObject(labels as never)) }))
    .sort(compareAlerts)
    .map((one) => one.identity.labels.join(''))
  expect(sorted).toEqual(['instance1joba', 'instance2joba', 'jobb', 'instance1', 'z1', 'a1c1', 'a1b2', 'a2b1'])
})
