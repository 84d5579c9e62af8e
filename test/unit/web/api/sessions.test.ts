import { expect, it } from 'vitest'
import { Sessions } from '../../../../src/web/api/edge/access/sessions.ts'
import { identityOf } from '../../../../src/web/login/claims.ts'

function open({
  groups = ['shop'],
  key = 'key',
  signingKeys = [key],
  externalUrl = 'https://metrics.test/base',
  clock = { nowMs: () => 0 },
} = {}) {
  const provider = {
    begin: async () => ({
      url: 'https://login.test/',
      checks: { state: 'state', nonce: 'nonce', verifier: 'verifier' },
    }),
    finish: async () => ({ name: 'alice', groups }),
  }
  return new Sessions(
    {
      provider,
      sessionMs: 1_000,
      cookieKey: () => Buffer.from(key),
      signingKeys: () => signingKeys.map((text) => Buffer.from(text)),
      signOuts: new Set(),
    },
    [{ groups: ['shop'] }],
    externalUrl,
    clock,
  )
}
const sending = (cookie) => ({ headers: { cookie: `other=1; ${cookie.split(';')[0]}` } })
const signIn = async (sessions, to = '/') =>
  sessions.finish(sending((await sessions.begin({ headers: {} }, to)).cookies[0]), 'state=state')

it('accepts a session only with its key, unchanged, and until it expires', async () => {
  const [cookie] = (await signIn(open())).cookies
  expect(cookie).toMatch(/; HttpOnly; SameSite=Lax; Secure$/)
  const at = (nowMs) => open({ clock: { nowMs: () => nowMs } }).userOf(sending(cookie))
  expect([at(999), at(1_000)]).toEqual([{ name: 'alice', groups: ['shop'] }, undefined])
  expect(open({ key: 'other' }).userOf(sending(cookie))).toBeUndefined()
  const forged = Buffer.from(JSON.stringify({ value: { name: 'root', groups: [] }, untilMs: 1e15 })).toString(
    'base64url',
  )
  expect(open().userOf(sending(cookie.replace(/=[\w-]+\./, `=${forged}.`)))).toBeUndefined()
})

it('keeps a session while its signing key is accepted, and signs out under any key', async () => {
  const [cookie] = (await signIn(open({ signingKeys: ['old', 'new'] }))).cookies
  const swapped = open({ signingKeys: ['new', 'old'] })
  expect(swapped.userOf(sending(cookie))).toMatchObject({ name: 'alice' })
  expect(open({ signingKeys: ['new'] }).userOf(sending(cookie))).toBeUndefined()

  const nameOf = (setCookie) => setCookie.split('=')[0]
  expect(nameOf(swapped.end(sending(cookie)))).toBe(nameOf(cookie))
})

it('does not take the cookie of a pending login for a session', async () => {
  const [pending] = (await open().begin({ headers: {} }, '/')).cookies
  expect(open().userOf(sending(pending.replace('loginstate', 'session')))).toBeUndefined()
  await expect(open().finish({ headers: {} }, 'state=state')).rejects.toThrow('this login has expired')
})

it.each([
  { name: 'a page', to: '/query?g0.expr=up', path: '/query?g0.expr=up' },
  { name: 'a suffix of the host', to: '.evil.test', path: '/' },
  { name: 'a host after a user name', to: '@evil.test', path: '/' },
  { name: 'another server', to: 'https://evil.test', path: '/' },
  { name: 'a line break', to: '/\r\nX: y', path: '/' },
  { name: 'the longest path', to: `/${'a'.repeat(1_997)}`, path: `/${'a'.repeat(1_997)}` },
  { name: 'too long a path', to: `/${'a'.repeat(1_998)}`, path: '/' },
])('returns only to pages of this server: $name', async ({ to, path }) => {
  expect((await signIn(open({ externalUrl: 'https://metrics.test' }), to)).location).toBe(`https://metrics.test${path}`)
})

it('keeps only the granted groups of a user who has too many for a cookie', async () => {
  const sessions = open({ groups: [...Array.from({ length: 500 }, (_, i) => `group-${i}`), 'shop'] })
  expect(sessions.userOf(sending((await signIn(sessions)).cookies[0])).groups).toEqual(['shop'])
})

it('reads names and groups from claims', () => {
  const read = (claims, groups = 'groups') => identityOf([claims], { user_claim: 'email', groups_claim: groups })
  expect(read({ email: 'a', groups: 'shop' })).toEqual({
    name: 'a',
    groups: ['shop'],
    claims: { email: 'a', groups: 'shop' },
  })
  expect(read({ email: 'a', realm: { roles: ['x', 1] } }, 'realm.roles').groups).toEqual(['x'])
  expect(read({ email: 'a', 'https://a.test/groups': ['x'] }, 'https://a.test/groups').groups).toEqual(['x'])
  expect(() => read({ sub: '1' })).toThrow('the provider sent no claim "email"; user_claim can name one of: sub')
  expect(() => read({ email: 'a', email_verified: false })).toThrow('has not verified')
})
