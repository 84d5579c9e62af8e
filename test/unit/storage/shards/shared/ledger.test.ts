import { describe, expect, it } from 'vitest'
import { equals } from '../../../../../src/core/model/matcher.ts'
import {
  deletionsFor,
  distinct,
  implies,
  precedes,
  readLedgers,
  reapplying,
} from '../../../../../src/storage/shards/shared/ledger.ts'
import {
  recordOnly,
  repeatOf,
  requestsOf,
  resolved,
  withoutImplied,
} from '../../../../../src/storage/shards/shared/ledger.ts'

const matchers = [equals('job', 'a')]
const request = (id, more = {}) => ({ id, startMs: 10, endMs: 20, ofAllServers: false, ...more })
/** The deletion of a request without an end, which arrived at time 20. */
const entry = (id, offset, more = {}) => ({
  matchers,
  startMs: 10,
  endMs: Infinity,
  request: request(id),
  offset,
  ...more,
})
const withoutRequest = (offset, more = {}) => ({ matchers, startMs: 10, endMs: 20, offset, ...more })
const spansOf = (deletions) => deletions.map(({ startMs, endMs }) => [startMs, endMs])

it.each([
  ['itself', { id: '1' }, {}, true],
  ['a later one', {}, {}, true],
  ['an earlier one', { id: '0' }, {}, false],
  ['one of more times', { startMs: 9, endMs: 21 }, {}, true],
  ['one that starts later', { startMs: 11 }, {}, false],
  ['one that ends earlier', { endMs: 19 }, {}, false],
  ['one of other series', { matchers: [equals('job', 'b')] }, {}, false],
  ['one of more servers', { ofAllServers: true }, {}, true],
  ['one of all servers too', { ofAllServers: true }, { ofAllServers: true }, true],
  ['one of fewer servers', {}, { ofAllServers: true }, false],
  ['one after the server was renamed', { owner: ['site', 'new'] }, { owner: ['site', 'old'] }, true],
  ['an inherited one of another server', { owner: ['site', 'b'], isInherited: true }, { owner: ['site', 'a'] }, false],
  ['an own one, if it is inherited from another server', { owner: ['site', 'b'] }, { isInherited: true }, false],
  ['an inherited one of the same server', { owner: ['site', 'a'], isInherited: true }, { owner: ['site', 'a'] }, true],
])('whether a request is implied by %s', (_, a, b, expected) => {
  expect(implies({ matchers, ...request('2'), ...a }, { matchers, ...request('1'), ...b })).toBe(expected)
})

it('lists the requests of those deletions that have one', () => {
  expect(requestsOf([withoutRequest(1), entry('1', 2)])).toEqual([{ ...request('1'), matchers }])
})

describe('a repeated deletion', () => {
  it('spares the samples that came after its request', () => {
    expect(spansOf([repeatOf(entry('1', 1)), repeatOf(entry('1', 1, { endMs: 15 }))])).toEqual([[10, 20], [10, 15]]) // prettier-ignore
  })

  it.each([
    ['the shard has applied it', [entry('2', 4)], 0],
    ['a later request implies it', [entry('1', 3), entry('3', 4)], 0],
    ['the shard has only applied others', [entry('1', 4), withoutRequest(4)], 1],
    ['a replay finds the entry of this very record', [entry('2', 5)], 1],
    ['its record was lost', [entry('2', Infinity)], 1],
  ])('when %s', (_, ledger, applied) => {
    expect(resolved([repeatOf(entry('2', 0))], 5, ledger)).toHaveLength(applied)
    expect(resolved([recordOnly({ ...request('2'), matchers })], 5, ledger)).toHaveLength(applied)
    expect(resolved([entry('2', 0)], 5, ledger), 'a first attempt is never skipped').toHaveLength(1)
  })
})

it.each([
  { name: 'an earlier deletion', startMs: 0, endMs: 100, known: [], deleted: [[10, 20]] },
  { name: 'only their part of it', startMs: 12, endMs: 18, known: ['other'], deleted: [[12, 18]] },
  { name: 'its last millisecond', startMs: 20, endMs: 100, known: [], deleted: [[20, 20]] },
  { name: 'no deletion of other times', startMs: 21, endMs: 100, known: [], deleted: [] },
  { name: 'no deletion that their writer knew', startMs: 0, endMs: 100, known: ['1'], deleted: [] },
])('old samples get $name', ({ startMs, endMs, known, deleted }) => {
  const ledger = [withoutRequest(1), entry('1', 2), entry('2', 6)]
  expect(spansOf(resolved([reapplying({ startMs, endMs, known })], 5, ledger))).toEqual(deleted)
})

it.each([
  ['a new request replaces those that it implies', entry('2', 9), [1, 3, 4]],
  ['a repeat replaces nothing', repeatOf(entry('2', 9)), [1, 2, 3, 4]],
  ['a deletion without a request replaces nothing', withoutRequest(9), [1, 2, 3, 4]],
])('%s', (_, added, offsets) => {
  const ledger = [withoutRequest(1), entry('1', 2), entry('1', 3, { imports: ['key'] }), entry('3', 4)]
  expect(withoutImplied(ledger, added).map(({ offset }) => offset)).toEqual(offsets)
})

it.each([
  { name: 'applies to a block that it lists', deletion: { imports: ['key'] }, arrivedMs: undefined, applies: true },
  { name: 'spares a block that it does not list', deletion: { imports: ['other'] }, arrivedMs: 5, applies: false },
  { name: 'applies to a block that arrived earlier', deletion: { arrivedBeforeMs: 6 }, arrivedMs: 5, applies: true },
  { name: 'spares a block that arrived with it', deletion: { arrivedBeforeMs: 5 }, arrivedMs: 5, applies: false },
  { name: 'spares a block of unknown arrival', deletion: { arrivedBeforeMs: 5 }, arrivedMs: undefined, applies: false },
])('a deletion $name', ({ deletion, arrivedMs, applies }) => {
  expect(precedes({ key: 'key', arrivedMs }, deletion)).toBe(applies)
})

it.each([
  ['a damaged block gets the deletions since it was found', undefined, [0, 1, 3, 4]],
  ['a foreign block gets the deletions since it arrived', 5, [0, 1, 4]],
])('%s', (_, arrivedMs, offsets) => {
  const ledger = [
    entry('1', 1, { imports: ['key'] }),
    entry('2', 2),
    entry('3', 3),
    entry('4', 4, { arrivedBeforeMs: 6 }),
  ]
  const loss = { id: 'key', arrivedMs, ledgerLength: 2, deletions: [withoutRequest(0)] }
  expect(deletionsFor(loss, ledger).map(({ offset }) => offset)).toEqual(offsets)
})

it('reads each deletion once from the ledgers of all shards', async () => {
  const ledgers = [
    [entry('1', 1), withoutRequest(2)],
    undefined,
    [entry('1', 7), withoutRequest(8), withoutRequest(9, { endMs: 30 })],
  ]
  const requestAll = async (_, { withLedger }) => ledgers.map((ledger) => (withLedger ? { ledger } : {}))
  expect(await readLedgers({ requestAll })).toEqual(ledgers[2])
  expect(distinct([entry('1', 1), entry('2', 1)])).toHaveLength(2)
})
