// Logins and JWTs at a real listener, against a mock that has the habits of well-known providers.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import bcrypt from 'bcryptjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { parsePushgatewayFlags } from '../../../src/config/pushgateway-flags.ts'
import { AccessFile } from '../../../src/web/login/access-file.ts'
import { PushgatewayServer } from '../../../src/server/pushgateway/server.ts'
import { client, newKey, startMockProvider } from '../../support/access/mock-provider.ts'
import { until } from '../../support/processes.ts'

const email = 'kim@example.org'
const guids = Array.from({ length: 200 }, (_, i) => `00000000-0000-4000-8000-${String(i).padStart(12, '0')}`)
const grants = [
  { users: [email, 'k8s:system:serviceaccount:shop:agent'], may: ['write'] },
  { groups: ['shop', 'k8s:shop'], may: ['read'] },
  ...guids.map((guid) => ({ groups: [guid], may: ['silence'] })),
]

async function start(habits, oidc = () => ({}), jwt = [{}], users = {}) {
  const provider = await startMockProvider(habits)
  const { issuer } = provider
  const directory = mkdtempSync(join(tmpdir(), 'providers-'))
  const file = {
    ...(oidc && { oidc: { issuer, client_id: client.id, client_secret_file: 'secret', ...oidc(issuer) } }),
    jwt: jwt.map((one) => ({ issuer, audiences: [client.id], ...one })),
    grants,
  }
  writeFileSync(join(directory, 'secret'), client.secret)
  writeFileSync(join(directory, 'access.yml'), JSON.stringify(file))
  writeFileSync(join(directory, 'web.yml'), JSON.stringify({ basic_auth_users: users }))
  const clock = { passedMs: 0, nowMs: () => Date.now(), monotonicMs: () => clock.passedMs }
  const access = new AccessFile(join(directory, 'access.yml'), { clock, logger, ownSecret: {}, signOuts: new Set() })
  const server = new PushgatewayServer(
    parsePushgatewayFlags(['--web.listen-address=127.0.0.1:0', `--web.config.file=${directory}/web.yml`], '').flags,
    logger,
    () => {},
    { hostAccess: access },
  )
  onTestFinished(async () => {
    await Promise.all([server.stop(), provider.stop()])
    rmSync(directory, { recursive: true })
  })
  await server.start()
  const get = (path, headers) => fetch(`http://${server.addresses[0]}${path}`, { headers, redirect: 'manual' })
  const outcome = async (response) =>
    response.ok ? (await response.json()).data : `${response.status} ${await response.text()}`
  const caller = async (headers) => outcome(await get('/api/promhive/caller', headers))
  const cookieOf = (response) => ({ Cookie: response.headers.getSetCookie()[0].split(';')[0] })
  const signIn = async (to = '/') => {
    const begun = await get(`/login?to=${to}`)
    const { state, nonce } = Object.fromEntries(new URL(begun.headers.get('location')).searchParams)
    const done = await get(`/login/callback?state=${state}&code=${nonce}`, cookieOf(begun))
    // the buffer of nginx
    for (const { headers } of [begun, done]) expect([...headers].flat().join(': ').length).toBeLessThan(4_000)
    return done.status === 302 ? caller(cookieOf(done)) : outcome(done)
  }
  /** The scopes of each attempt at a provider that refuses all of them, and the last page. */
  const refuseScopes = async () => {
    const scopes = []
    for (let response = await get('/login'); ;) {
      if (response.status !== 302) return { scopes, page: await outcome(response) }
      const { state, scope } = Object.fromEntries(new URL(response.headers.get('location')).searchParams)
      scopes.push(scope)
      response = await get(`/login/callback?state=${state}&error=invalid_scope`, cookieOf(response))
    }
  }
  return {
    url: `http://${server.addresses[0]}`,
    provider,
    clock,
    access,
    signIn,
    refuseScopes,
    bearing: (token, more) => caller({ Authorization: `Bearer ${token}`, ...more }),
  }
}
const matched = (result) => (typeof result === 'string' ? result : result.grants.map(({ through }) => through).join())

describe('logins', () => {
  it.each([
    [{}, ['openid email profile groups', 'openid email profile', 'openid email', 'openid']],
    [{ scopes: ['groups'] }, ['openid groups']],
  ])('begin again without a refused scope, unless it is configured: %j', async (oidc, scopes) => {
    const { refuseScopes } = await start({ scopes: ['openid', 'groups'] }, () => oidc)
    // A refusal is not remembered
    for (let i = 0; i < 2; i++)
      expect(await refuseScopes()).toEqual({ scopes, page: expect.stringMatching(/^403.*oidc\.scopes/s) })
  })

  const basic = 'client_secret_basic'
  const other = { email: 'other@example.org' }
  it.each([
    ['Google', { id: { email } }, {}, /^user kim/],
    ['only basic authentication', { id: { email }, accepts: basic, offers: [basic] }, {}, /^user kim/],
    [
      'a method that is set but not offered',
      { id: { email }, offers: [basic] },
      { client_auth_method: 'client_secret_post' },
      /^user kim/,
    ],
    ['the wrong method', { id: { email } }, { client_auth_method: basic }, /^403.*client_auth_method/s],
    [
      'unverified only in userinfo',
      { id: { email, groups: [] }, userinfo: { email_verified: false } },
      {},
      /^403.*not verified/s,
    ],
    ['userinfo that fails', { id: { email, groups: [] }, userinfo: null }, {}, /^503.*allow_unverified_email/s],
    [
      'userinfo that is not needed',
      { id: { email, groups: [], email_verified: true }, userinfo: null },
      {},
      /^user kim/,
    ],
    ['unverified at Entra', { id: { email, xms_edov: '0' } }, {}, /^403.*xms_edov is false/s],
    ['authentik', { id: { email, email_verified: false } }, {}, /^403.*allow_unverified_email/s],
    [
      'authentik with the remedy',
      { id: { email, email_verified: false } },
      { allow_unverified_email: true },
      /^user kim/,
    ],
    [
      "Keycloak's roles",
      { id: other, access: { realm_access: { roles: ['shop'] } } },
      { groups_claim: 'realm_access.roles' },
      /^group shop$/,
    ],
    ["Keycloak's paths", { id: { ...other, groups: ['/shop'] } }, {}, /^group shop$/],
    ['a subgroup of the same name', { id: { ...other, groups: ['/bank/shop'] } }, {}, /^$/],
    ['an address in another case', { id: { email: 'Kim@Example.org' } }, {}, /^user kim/],
    ['an address with the Kelvin sign', { id: { email: '\u212aim@example.org' } }, {}, /^$/],
  ])('%s', async (_, habits, settings, expected) => {
    expect(matched(await (await start(habits, () => settings)).signIn())).toMatch(expected)
  })

  it('finds and remembers the method that the client was registered with', async () => {
    const { signIn, provider } = await start({ id: { email }, accepts: basic })
    expect([(await signIn()).name, (await signIn()).name]).toEqual([email, email])
    expect(provider.requests.filter((url) => url === '/token')).toHaveLength(3)
  })

  it("shows the claims, and explains Entra's group overage", async () => {
    const { claims, warning } = await (
      await start({ id: { email, roles: ['a'], _claim_names: { groups: 'src1' } } })
    ).signIn()
    expect([claims, warning]).toEqual([
      { sub: '1', email, roles: '["a"]' },
      expect.stringContaining('there are too many'),
    ])
  })

  it.each([20, 72, 200])('keeps %i groups with grants within the headers that nginx accepts', async (count) => {
    const { signIn } = await start({ id: { ...other, groups: guids.slice(0, count) } })
    for (const to of ['/', `/${'a'.repeat(1_990)}`]) expect((await signIn(to)).grants).toHaveLength(count)
  })

  it('sends all requests through proxy_url', async () => {
    const { signIn, provider } = await start({ id: { email } }, (issuer) => ({ proxy_url: issuer }))
    expect((await signIn()).name).toBe(email)
    expect(provider.requests).toEqual(
      ['/.well-known/openid-configuration', '/token', '/userinfo'].map((path) => provider.issuer + path),
    )
  })
})

describe('sessions', () => {
  const post = (url, headers, body) => fetch(url, { method: 'POST', headers, body, redirect: 'manual' })
  const cookieOf = (response) => ({ Cookie: response.headers.getSetCookie().at(-1).split(';')[0] })

  it('refuses a copy of the cookie after signing out', async () => {
    const { url } = await start({ id: { email } })
    const begun = await fetch(`${url}/login`, { redirect: 'manual' })
    const { state, nonce } = Object.fromEntries(new URL(begun.headers.get('location')).searchParams)
    const callback = `${url}/login/callback?state=${state}&code=${nonce}`
    const done = await fetch(callback, { headers: cookieOf(begun), redirect: 'manual' })
    const headers = { Cookie: done.headers.getSetCookie()[0].split(';')[0] }
    const status = async () => (await fetch(`${url}/api/promhive/caller`, { headers })).status

    expect(await status()).toBe(200)
    await post(`${url}/logout`, headers)
    expect(await status()).toBe(401)
  })

  it('offers the form for passwords beside the provider', async () => {
    const { url } = await start({}, undefined, [], { [email]: bcrypt.hashSync('password', 4) })
    expect(await (await fetch(`${url}/login?with=password`)).text()).toContain('current-password')
    const form = new URLSearchParams({ username: email, password: 'password' })
    const headers = cookieOf(await post(`${url}/login?with=password`, {}, form))
    expect((await (await fetch(`${url}/api/promhive/caller`, { headers })).json()).data.name).toBe(email)

    const signedOut = cookieOf(await post(`${url}/logout`, headers))
    const page = await fetch(`${url}/`, { headers: { ...signedOut, Accept: 'text/html' }, redirect: 'manual' })
    expect(await page.text()).toContain('<a href="login?to=%2F&amp;with=password">Use a password instead</a>')
  })
})

describe('bearer JWTs', () => {
  it('accepts only unexpired tokens of the issuer for its audiences', async () => {
    const { provider, bearing } = await start()
    const token = (claims, ...rest) => provider.token({ email, ...claims }, ...rest)
    expect(await bearing(token({ groups: ['shop'] }))).toMatchObject({
      name: email,
      credential: 'jwt',
      rights: ['read', 'ingest', 'write'],
    })
    for (const access of ['opaque', token({ aud: 'graph' })])
      expect((await bearing(access, { 'X-ID-Token': token() })).name).toBe(email)
    for (const [wrong, why] of [
      [token({ exp: Date.now() / 1000 - 90 }), 'it has expired'],
      [token({ exp: undefined }), '"exp"'],
      [token({ aud: 'other' }), 'no entry for'],
      [token({ iss: `${provider.issuer}/other` }), 'no entry for'],
      [token({ email_verified: false }), 'not verified'],
      [token({}, newKey('first')), 'signature'],
      [token({}, undefined, 'none'), '"alg"'],
      [token({}, undefined, 'HS256'), '"alg"'],
      ['a.b.c', 'refused'],
    ])
      expect(await bearing(wrong)).toMatch(new RegExp(`^401 .*${why}`))
  })

  it('reads service accounts of Kubernetes, under names of their own', async () => {
    const cluster = {
      audiences: ['promhive'],
      user_claim: 'sub',
      groups_claim: 'kubernetes.io.namespace',
      prefix: 'k8s:',
    }
    const { provider, bearing } = await start({}, undefined, [
      {},
      { ...cluster, authorization: { credentials_file: 'secret' } },
    ])
    const token = provider.token({
      aud: ['promhive'],
      sub: 'system:serviceaccount:shop:agent',
      'kubernetes.io': { namespace: 'shop' },
    })
    expect(matched(await bearing(token))).toBe('user k8s:system:serviceaccount:shop:agent,group k8s:shop')
  })

  it.each([
    ['a user with a password', {}, { email }, false],
    ['that user in another case', {}, { email: 'KIM@example.org' }, false],
    ['a user of another issuer', {}, { email: 'k8s:system:serviceaccount:shop:agent' }, false],
    ['a group of another issuer', {}, { email: 'lee@example.org', groups: ['/k8s:shop'] }, false],
    ['a user of its own', {}, { email: 'lee@example.org', groups: ['shop'] }, true],
    ['a user with a password, if the file says so', { prefix: '' }, { email }, true],
  ])('decides whether an issuer without a prefix may name %s', async (_, entry, claims, isAccepted) => {
    const issuers = [entry, { audiences: ['promhive'], prefix: 'k8s:' }]
    const { provider, bearing } = await start({}, null, issuers, { [email]: bcrypt.hashSync('password', 4) })
    expect(await bearing(provider.token(claims))).toEqual(
      isAccepted ? expect.objectContaining({ name: claims.email }) : expect.stringMatching(/^401 .*another login/),
    )
  })

  it('follows a rotation of keys, and keeps them while the issuer is down', async () => {
    const { provider, bearing, clock, access } = await start()
    const first = provider.keys[0]
    const second = newKey('second')
    const status = async (key, laterMs = 0) => {
      clock.passedMs += laterMs
      return matched(await bearing(provider.token({ email }, key))).split(' ')[0]
    }
    expect([await status(first), await status(second, 10_000)]).toEqual(['user', '401'])
    provider.keys = [first, second]
    expect([await status(second, 9_999), await status(second, 1)]).toEqual(['503', 'user'])
    provider.isDown = true
    access.reload()
    expect([await status(first, 600_000), await status(newKey('third')), await status(first)]).toEqual([
      'user',
      '503',
      'user',
    ])
    Object.assign(provider, { isDown: false, keys: [second] })
    await until('the withdrawn key is refused', async () => (await status(first, 600_000)) === '401' || null)
  })
})
