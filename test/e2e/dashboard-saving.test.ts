// Saving dashboards at a real server: rights, versions, the audit log, and the files on disk.
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { basic, bearer, password, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { temporaryDirectory, until } from '../support/processes.ts'

const textOf = (uid, title = 'Title') => `${JSON.stringify({ uid, title, panels: [] }, null, '\t')}\n`
const windows = (text) => `\uFEFF${text.replaceAll('\n', '\r\n')}`
const alice = basic('alice', password)

const home = temporaryDirectory()
const boards = join(home.path, 'boards')
let guarded

beforeAll(async () => {
  mkdirSync(join(boards, 'team'), { recursive: true })
  const files = {
    'team/no-uid.json': windows(textOf(undefined)),
    'team/orders.json': textOf('orders-uid', 'Orders'),
    'taken.json': textOf('other'),
    '.mounted': textOf('linked'),
    'latin.json': Buffer.from(textOf('latin', 'Größe'), 'latin1'),
    'map.yaml': `kind: ConfigMap\ndata:\n  a.json: |\n    ${JSON.stringify({ uid: 'map', panels: [] })}\n`,
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(boards, name), text)
  symlinkSync('.mounted', join(boards, 'linked.json'))
  const grants = [
    { users: ['alice', 'bob'], may: ['read', 'edit'] },
    { tokens: ['shop'], may: ['read', 'silence'], scope: ['shop'] },
    { tokens: ['blog'], may: ['read', 'edit'], scope: ['blog'] },
  ]
  guarded = await startGuarded({
    access: { scope_label: 'tenant', tokens: [tokenLine('shop'), tokenLine('blog')], grants },
    flags: [`--web.dashboards=${boards}`, '--web.enable-dashboard-editing'],
  })
})
afterAll(async () => {
  await guarded?.stop()
  home.remove()
})

async function request(method, name, uid, headers = {}, body) {
  const url = `${guarded.nodes[0].server}/api/promhive/dashboard/${name}?${new URLSearchParams({ uid })}`
  const response = await fetch(url, { method, headers: { ...alice, ...headers }, body })
  return {
    status: response.status,
    tag: response.headers.get('etag'),
    text: Buffer.from(await response.arrayBuffer()).toString(),
  }
}
const create = (uid, text = textOf(uid), headers = {}) =>
  request('PUT', 'source', uid, { 'If-None-Match': '*', ...headers }, text)
const replace = async (uid, text, headers = {}) =>
  request('PUT', 'source', uid, { 'If-Match': (await request('GET', 'source', uid)).tag, ...headers }, text)

it('patches a file in place, names the author, and refuses a save that would overwrite another', async () => {
  const uid = 'team/no-uid'
  const before = await request('GET', 'source', uid)
  const draft = await request(
    'POST',
    'draft',
    '',
    {},
    JSON.stringify({ text: before.text, edits: [{ kind: 'dashboard', title: 'New' }] }),
  )
  const { text, version } = JSON.parse(draft.text).data
  expect(await request('PUT', 'source', uid, { 'If-Match': before.tag }, text)).toMatchObject({
    status: 200,
    tag: `"${version}"`,
  })
  expect(readFileSync(join(boards, 'team/no-uid.json'), 'utf8')).toBe(windows(textOf(undefined, 'New')))
  const late = await request(
    'PUT',
    'source',
    uid,
    { 'If-Match': before.tag, ...basic('bob', password) },
    textOf(undefined, 'Late'),
  )
  expect([late.status, late.text]).toEqual([412, expect.stringContaining('alice has changed it')])
  expect((await request('PUT', 'source', uid, {}, text)).status).toBe(428)
  // A change on disk counts at once
  writeFileSync(join(boards, 'team/no-uid.json'), textOf(undefined, 'From git'))
  expect((await request('PUT', 'source', uid, { 'If-Match': `"${version}"` }, before.text)).status).toBe(412)
  expect((await replace(uid, before.text, basic('bob', password))).status).toBe(200)
  const versions = JSON.parse((await request('GET', 'versions', uid)).text).data
  expect(versions.map(({ author, isFromFile }) => (isFromFile ? 'file' : author))).toEqual([
    'bob',
    'file',
    'alice',
    'file',
  ])
  await until('the audit log has it', () =>
    /msg=Audit .*user=alice .*method=PUT .*team\/no-uid.* version=\w+ outcome=done/.test(guarded.nodes[0].process.log),
  )
})

it('creates and deletes files, only in its directory', async () => {
  for (const uid of ['../out', '/tmp/out', 'a/b', '.', '', 'a\0', 'x'.repeat(41)])
    expect((await create(uid)).status, uid).toBe(400)
  for (const uid of ['new', 'NEW', 'taken']) expect((await create(uid)).status, uid).toBe(200)
  expect([
    (await create('new', textOf('new', 'Again'))).status,
    (await create('one', textOf('another'))).status,
  ]).toEqual([412, 400])
  expect(readFileSync(join(boards, 'taken.json'), 'utf8')).toBe(textOf('other'))
  expect(
    (await request('DELETE', 'source', 'new', { 'If-Match': (await request('GET', 'source', 'new')).tag })).status,
  ).toBe(200)
  expect(readdirSync(home.path)).toEqual(['boards'])
  expect(
    readdirSync(boards)
      .filter((name) => /^(new|taken)/.test(name))
      .map((name) => name.replace(/[0-9a-f]{16}/, '#')),
  ).toEqual(['new.#.json', 'taken.#.json', 'taken.json'])
})

it.each([
  ['promhive-self', 'it is built in'],
  ['map', 'it is in a YAML file'],
  ['linked', 'its file is a link'],
  ['latin', 'not in UTF-8'],
])('saves only copies of %s', async (uid, why) => {
  expect(await replace(uid, textOf(uid, 'Changed'))).toMatchObject({ status: 403, text: expect.stringContaining(why) })
})

it('lets tenants read shared dashboards, but not change them', async () => {
  expect((await request('GET', 'source', 'other', bearer('shop'))).status).toBe(200)
  expect((await create('mine', textOf('mine'), bearer('shop'))).status).toBe(403)
  // An editor who chooses a tenant saves a dashboard of that tenant
  expect((await create('mine', textOf('mine'), { 'X-Scope-OrgID': 'shop' })).status).toBe(200)
  expect((await request('GET', 'source', 'mine')).status).toBe(404)
})

it('restores deleted dashboards into their files after a restart, and lists for a tenant only its own', async () => {
  const blog = bearer('blog')
  const deleted = async (headers) => JSON.parse((await request('GET', 'deleted', '', headers)).text).data
  await create('posts', textOf('posts', 'Posts'), blog)
  for (const uid of ['team/no-uid', 'orders-uid', 'mine@shop', 'posts@blog']) {
    const { tag } = await request('GET', 'source', uid)
    expect((await request('DELETE', 'source', uid, { 'If-Match': tag })).status, uid).toBe(200)
  }
  expect(readdirSync(join(boards, 'team'))).toEqual([])
  await guarded.restart(0)

  expect(await deleted(blog)).toMatchObject([{ uid: 'posts@blog', title: 'Posts', author: 'alice' }])
  const all = await deleted()
  expect(all.map(({ uid }) => uid)).toEqual(['posts@blog', 'mine@shop', 'orders-uid', 'team/no-uid', 'new'])
  for (const { uid, version } of all) {
    const query = new URLSearchParams({ uid, version })
    const response = await fetch(`${guarded.nodes[0].server}/api/promhive/dashboard/versions?${query}`, {
      headers: alice,
    })
    expect((await create(uid, Buffer.from(await response.arrayBuffer()))).status, uid).toBe(200)
    expect((await request('GET', 'source', uid)).status, uid).toBe(200)
  }
  expect(await deleted()).toEqual([])
  expect(readdirSync(join(boards, 'team'))).toEqual(['no-uid.json', 'orders.json'])
  expect(readFileSync(join(boards, 'team/orders.json'), 'utf8')).toBe(textOf('orders-uid', 'Orders'))
}, 60_000)

it('refuses texts that are no dashboards, or too large', async () => {
  const sized = (bytes) => textOf('large').padEnd(bytes)
  const statuses = []
  for (const text of ['{', '[]', sized((4 << 20) + 1), sized(4 << 20)])
    statuses.push((await create('large', text)).status)
  expect(statuses).toEqual([400, 400, 413, 200])
  expect(
    (await request('POST', 'draft', '', {}, '{"text":"","edits":[{"kind":"place","path":"x","place":[1]}]}')).text,
  ).toContain('edits[0].place')
})
