// Which stored progress a section of `remote_write` continues from after a restart.
import { expect, it } from 'vitest'
import { SplitSending } from '../../../../src/replication/sending/split-sending.ts'
import { encodeSent } from '../../../../src/replication/sending/sent-positions.ts'
import { loadConfig } from '../../../../src/config/prometheus-config.ts'
import { matchProgress, wantedSections } from '../../../../src/storage/remote-write/sections.ts'
import { memoryFiles } from '../../../support/config-files.ts'

const u = 'http://u/'
const v = 'http://v/'
const tenant = (id, name = '') => ({ url: u, name, headers: { tenant: id } })
const login = (username, password = 'p') => ({ username, password })
const rows = [Float64Array.of(3, 0)]

function sections(entries) {
  const files = memoryFiles({ '/p.yml': JSON.stringify({ remote_write: entries }) })
  return wantedSections(loadConfig('/p.yml', { ...files, env: () => undefined }).config.remoteWrite)
}
const stored = (entries, isRecorded = true) =>
  new Map(
    sections(entries).map(({ key, section }) => [key, { done: rows, sending: rows, ...(isRecorded && { section }) }]),
  )

it.each([
  ['a new URL', [{ url: u, name: 'a' }], [{ url: v, name: 'a' }], { a: 'a' }],
  ['a new URL and name', [{ url: u, name: 'a' }], [{ url: v, name: 'b' }], {}],
  ['a new URL, and a new section with the old one', [{ url: u, name: 'a' }], [{ url: v, name: 'a' }, { url: u, name: 'b' }], { a: 'a', b: 'a' }],
  ['a second section with the same settings', [{ url: u, name: 'a' }], [{ url: u, name: 'b' }, { url: u, name: 'a' }], { a: 'a' }],
  ['swapped names', [tenant('1', 'a'), tenant('2', 'b')], [tenant('1', 'b'), tenant('2', 'a')], { a: 'b', b: 'a' }],
  ['a name for the first of two tenants', [tenant('1'), tenant('2')], [tenant('1', 'a'), tenant('2')], { a: u, [u]: `${u} 1` }],
  ['a corrected scheme, port and path', [{ url: u }, { url: v }], [{ url: v }, { url: 'https://u:1/w' }], { [v]: v, 'https://u:1/w': u }],
  ['a corrected path, and a first name', [{ url: u }], [{ url: `${u}w`, name: 'a' }], { a: u }],
  ['a corrected path, with a password', [{ url: 'http://a:b@u/' }], [{ url: 'http://a:b@u/w', name: 'a' }], { a: 'http://a:xxxxx@u/' }],
  ['a corrected path, and a first login', [{ url: u }], [{ url: `${u}w`, basic_auth: login('a') }], { [`${u}w`]: u }],
  ['a corrected path, and a first token', [{ url: u }], [{ url: `${u}w`, authorization: { credentials: 't' } }], { [`${u}w`]: u }],
  ['a corrected path and password', [{ url: u, basic_auth: login('a', 'typo') }], [{ url: `${u}w`, basic_auth: login('a') }], { [`${u}w`]: u }],
  ['a corrected header', [tenant('1')], [tenant('2')], { [u]: u }],
  ['a corrected path and header', [tenant('1')], [{ ...tenant('2'), url: `${u}w` }], { [`${u}w`]: u }],
  ['another path and name', [{ url: u, name: 'a' }], [{ url: `${u}w`, name: 'b' }], {}],
  ['another host', [{ url: u }], [{ url: v }], {}],
  ['another user', [{ url: 'http://a:b@u/' }], [{ url: 'http://c:b@u/' }], {}],
  ['another query', [{ url: `${u}?db=a` }], [{ url: `${u}?db=b` }], {}],
  ['two paths for one', [{ url: u }], [{ url: `${u}a` }, { url: `${u}b` }], {}],
  ['one path for two', [{ url: `${u}a` }, { url: `${u}b` }], [{ url: u }], {}],
])('%s', (_, before, after, expected) => {
  expect(Object.fromEntries(matchProgress(sections(after), stored(before), new Map()))).toEqual(expected)
}) // prettier-ignore

it('progress of release 0.4 is found by its key, which is the URL of a section without a name', () => {
  const before = stored([{ url: u }, { url: v, name: 'b' }], false)
  const after = sections([
    { url: u, name: 'a' },
    { url: v, name: 'b' },
  ])
  expect(Object.fromEntries(matchProgress(after, before, new Map()))).toEqual({ a: u, b: 'b' })
})

it("the child of a split waits for its parent's backlog, although the parent's sender has another name for it", async () => {
  const value = encodeSent({ owner: 1, endpoints: stored([{ url: u, name: 'old' }]) })
  const table = { rows: [{}, { logs: [{ first: 1, base: 9, splitMs: 1 }] }] }
  const splits = new SplitSending({
    shard: 1,
    membership: { table },
    sent: () => ({ read: async () => ({ value, version: 1 }) }),
  })
  const allowed = sections([{ url: u, name: 'new' }, { url: v }]).map(({ key, section }) => splits.allows(key, section))
  expect(await Promise.all(allowed)).toEqual([false, true])
})
