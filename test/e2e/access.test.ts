// Rights of users and tokens at a real server, its Alertmanager and its Pushgateway. With LONG=1, also in a hive.
import { once } from 'node:events'
import { request } from 'node:http'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  allRoutes,
  basic,
  bearer,
  isOfHive,
  password,
  shapes,
  silenceOf,
  startGuarded,
  tokenLine,
  tokenOf,
} from '../support/access/guarded.ts'
import { exchange } from '../support/net/raw-http.ts'
import { until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'
import { habits, spellings } from '../twin/http/requests.ts'

const access = {
  proxy: { from: ['127.0.0.2/32'], user_header: 'X-Forwarded-Email', groups_header: 'X-Forwarded-Groups' },
  tokens: ['read', 'ingest', 'write', 'silence', 'leaving'].map(tokenLine),
  grants: [
    ...['read', 'ingest', 'write', 'silence'].map((right) => ({ tokens: [right], may: [right] })),
    { tokens: ['leaving'], users: ['bob', 'carol'], may: ['read'] },
    { users: ['alice'], groups: ['on-call', 'Büro'], may: ['read', 'silence'] },
  ],
}

/** A GET from another address of loopback. */
async function getFrom(localAddress, url, headers) {
  const [response] = await once(request(url, { localAddress, headers, agent: false }).end(), 'response')
  return { status: response.statusCode, text: Buffer.concat(await response.toArray()).toString() }
}

describe.each(shapes)('%s', (_, count) => {
  let guarded, node, routes
  const status = async (path, headers = {}, method = 'GET') =>
    (await fetch(node.server + path, { method, headers })).status
  const logged = (pattern) => until(`the log has ${pattern}`, () => pattern.exec(node.process.log))

  beforeAll(async () => {
    routes = (await allRoutes()).filter((route) => count > 1 || !isOfHive(route))
    guarded = await startGuarded({ access, nodes: count })
    node = guarded.nodes.at(-1)
  }, 180_000)
  afterAll(() => guarded?.stop())

  it('declares a right for every route, and more than `read` for every change', () => {
    expect(new Set(routes.map(({ program }) => program)).size).toBe(3)
    // A cron job reports with its own token, which test/e2e/checks.test.ts tests
    const guardedRoutes = routes.filter(({ path }) => path !== '/api/v1/cron/:name')
    const changes = guardedRoutes.filter(
      ({ method, readsOnly }) => !['GET', 'HEAD', 'OPTIONS'].includes(method) && !readsOnly,
    )
    const weak = changes.filter(
      ({ right, path }) =>
        !['ingest', 'write', 'silence', 'annotate', 'edit', 'configure', 'admin'].includes(right) &&
        !path.startsWith('/api/grpc.'),
    )
    expect(weak.map(({ path }) => path)).toEqual([])
    const open = guardedRoutes.filter(({ right, method }) => right === 'none' && method !== 'OPTIONS')
    expect(
      open
        .map(({ path }) => path)
        .filter((path) => !/healthy|ready|^\/-\/available$|grpc\.health|^\/(assets|favicon|manifest)/.test(path)),
    ).toEqual([])
  })

  it('lets `ingest` write only samples', () => {
    const pathsOf = (needed) => routes.filter(({ right }) => right === needed).map(({ path }) => path)
    expect(pathsOf('ingest')).toEqual(
      expect.arrayContaining(['/api/v1/write', '/api/v1/otlp/v1/metrics', '/metrics/*']),
    )
    expect(pathsOf('ingest').filter((path) => path.includes('alerts'))).toEqual([])
    expect(pathsOf('write').filter((path) => !path.endsWith('/alerts'))).toEqual([])
  })

  it('demands that right on every route', async () => {
    const wrong = []
    for (const { program, method, url, right } of routes) {
      for (const name of ['', 'read', 'ingest', 'write', 'silence']) {
        const hasRight = right === name || (right === 'ingest' && name === 'write')
        const isAllowed = right === 'none' || (name !== '' && (right === 'login' || hasRight))
        const expected = isAllowed ? 'allowed' : name === '' ? 401 : 403
        const response = await fetch(node[program] + url, {
          method,
          headers: name === '' ? {} : bearer(name),
          redirect: 'manual',
        })
        await response.body?.cancel()
        const found = [401, 403].includes(response.status) ? response.status : 'allowed'
        if (found !== expected) wrong.push(`${program} ${method} ${url} as "${name}": ${found}`)
      }
    }
    expect(wrong).toEqual([])
  })

  it('demands it for every spelling of a path, and of requests that are rewritten', async () => {
    const wrong = []
    for (const { program, method, url, right } of routes.filter(({ right }) => !['none', 'login'].includes(right))) {
      const call = {
        method,
        path: url,
        headers: [`Authorization: ${bearer(right === 'read' ? 'write' : 'read').Authorization}`],
      }
      const rewritten = await exchange(node[program], habits['LF alone']({ ...call, query: 'city=Köln' }))
      if (rewritten.status !== 403) wrong.push(`${program} ${method} ${url}, rewritten: ${rewritten.status}`)

      for (const path of Object.values(spellings).map((spell) => spell(url))) {
        const { status } = await exchange(node[program], habits.plain({ ...call, path }))
        if (![301, 307, 403, 404, 405].includes(status)) wrong.push(`${program} ${method} ${path}: ${status}`)
      }
    }
    expect(wrong).toEqual([])
  }, 120_000)

  it('shows the problems of a failed reload only to administrators', async () => {
    node.write('prometheus.yml', 'globel: {}')
    node.process.process.signal('SIGHUP')
    const notice = (name) =>
      until('the notice', async () =>
        (await node.process.api('notifications', {}, { headers: bearer(name) })).find(({ text }) =>
          text.includes('reload'),
        ),
      )
    expect([(await notice('admin')).details, (await notice('read')).details]).toEqual([
      [expect.stringContaining('yml:1:1'), expect.stringContaining('1 | globel'), expect.stringContaining('hint:')],
      undefined,
    ])
  })

  it('still needs the flag for the admin API', async () => {
    const response = await fetch(`${node.server}/api/v1/admin/tsdb/delete_series?match[]=up`, {
      method: 'POST',
      headers: bearer('admin'),
    })
    expect(await response.text()).toContain('admin APIs disabled')
  })

  it('knows users by their passwords, and takes a token as a password', async () => {
    expect(await status('/api/v1/labels', basic('bob', password))).toBe(200)
    expect(await status('/api/v1/labels', basic('read', tokenOf('read')))).toBe(200)
    expect(await status('/api/v1/labels', basic('bob', tokenOf('read')))).toBe(401)
    expect(await status('/api/v1/labels', { Authorization: 'Bearer unknown' })).toBe(401)
    const response = await fetch(`${node.server}/api/v1/admin/tsdb/delete_series?match[]=up`, {
      method: 'POST',
      headers: basic('bob', password),
    })
    expect(await response.json()).toEqual({
      status: 'error',
      errorType: 'forbidden',
      error: 'user "bob" does not have the right "admin"',
    })
    await logged(/msg=Audit .*user=bob .*path=\/api\/v1\/admin\/tsdb\/delete_series parameters=.*up.* outcome=refused/)
  })

  it.each(['server', 'alertmanager'])(
    'makes the caller the author of a silence at the %s, and logs it',
    async (program) => {
      const base = program === 'server' ? `${node.server}/alertmanager` : node.alertmanager
      const headers = { ...basic('alice', password), 'Content-Type': 'application/json' }
      const { silenceID } = await (
        await fetch(`${base}/api/v2/silences`, { method: 'POST', headers, body: silenceOf([['job', 'a']]) })
      ).json()
      expect(await (await fetch(`${node.alertmanager}/api/v2/silence/${silenceID}`, { headers })).json()).toMatchObject(
        {
          createdBy: 'alice',
        },
      )
      await logged(new RegExp(`msg=Audit .*user=alice .*silence=${silenceID} outcome=done`))
      expect((await fetch(`${base}/api/v2/silence/${silenceID}`, { method: 'DELETE', headers })).status).toBe(200)
      await logged(new RegExp(`msg=Audit .*user=alice .*method=DELETE path=\\S*${silenceID} outcome=done`))
    },
  )

  it.skipIf(process.platform !== 'linux')('believes the headers of the proxy only from its address', async () => {
    const url = `${node.server}/api/promhive/caller`
    const groups = Buffer.from('staff|Büro').toString('latin1')
    const headers = {
      'X-Forwarded-Email': 'dora@example.org',
      'X-Forwarded-Groups': groups,
      'X-Forwarded-For': '127.0.0.2',
    }
    const callerOf = async (more) => JSON.parse((await getFrom('127.0.0.2', url, more)).text).data
    expect(await callerOf(headers)).toMatchObject({
      name: 'dora@example.org',
      credential: 'proxy',
      rights: ['read', 'silence'],
    })
    // a user does not get the rights of a token with the same name
    expect(await callerOf({ 'X-Forwarded-Email': 'admin' })).toMatchObject({ rights: [] })
    expect((await getFrom('127.0.0.1', url, headers)).status).toBe(401)
    expect(JSON.parse((await getFrom('127.0.0.1', url, { ...headers, ...bearer('write') })).text).data.rights).toEqual([
      'ingest',
      'write',
    ])
  })

  it.skipIf(process.platform !== 'linux')(
    'blocks an address after ten different wrong passwords for a user',
    async () => {
      const attempt = async (address, headers) =>
        (await getFrom(address, `${node.server}/api/v1/labels`, headers)).status
      for (let i = 0; i < 12; i++) expect(await attempt('127.0.0.3', basic('carol', 'typo 0'))).toBe(401)
      for (let i = 1; i < 9; i++) expect(await attempt('127.0.0.3', basic('carol', `typo ${i}`))).toBe(401)
      expect(await attempt('127.0.0.3', basic('carol', password))).toBe(200)
      expect(await attempt('127.0.0.3', basic('carol', 'typo 9'))).toBe(401)
      expect(await attempt('127.0.0.3', basic('carol', password))).toBe(429)
      expect(await attempt('127.0.0.3', basic('bob', password))).toBe(200)
      expect(await attempt('127.0.0.3', bearer('read'))).toBe(200)
      expect(await attempt('127.0.0.4', basic('carol', password))).toBe(200)
      await logged(/msg="Login failed" .*client=127.0.0.3 user=carol/)
    },
  )

  it('blocks only the failing client of a proxy on this machine, and lets its writes be retried', async () => {
    const attempt = async (client, headers, path = 'labels', method = 'GET') =>
      (await fetch(`${node.server}/api/v1/${path}`, { method, headers: { ...headers, 'X-Forwarded-For': client } }))
        .status
    for (let i = 0; i < 10; i++) expect(await attempt('192.0.2.9, 192.0.2.1', basic('bob', `typo ${i}`))).toBe(401)
    expect(await attempt('192.0.2.1', basic('bob', password))).toBe(429)
    expect(await attempt('192.0.2.1', basic('bob', password), 'write', 'POST')).toBe(503)
    expect(await attempt('192.0.2.9', basic('bob', password))).toBe(200)
  })

  it('keeps the last valid file, and forgets a removed token without a restart', async () => {
    guarded.rewrite('grants:\n  - { users: [bob], may: [reed] }\n')
    await until('the file is refused', async () => {
      const metrics = await (await fetch(`${node.server}/metrics`, { headers: bearer('leaving') })).text()
      return metrics.includes('promhive_access_file_last_reload_successful 0') || null
    })
    await logged(/access.yml:2:27: grants\[0\].may\[0\]: unknown right/)
    // its grant still names the token
    guarded.rewrite({ ...access, tokens: access.tokens.slice(0, -1) })
    for (const one of guarded.nodes) {
      for (const url of [
        `${one.server}/api/v1/labels`,
        `${one.alertmanager}/api/v2/alerts`,
        `${one.pushgateway}/metrics`,
      ]) {
        await until(
          'the token is refused',
          async () => (await fetch(url, { headers: bearer('leaving') })).status === 401 || null,
        )
        expect((await fetch(url, { headers: bearer('read') })).status).toBe(200)
      }
    }
  })

  it('has logged no secret', async () => {
    await status('/api/v1/labels', basic(tokenOf('read'), 'in the wrong field'))
    await status('/-/reload', bearer('read'), 'PUT')
    await logged(/Login failed.*\n(.*\n)*.*msg=Audit .*path=\/-\/reload/)
    expect(node.process.log).not.toMatch(new RegExp(`secret-of|typo|${password}|${tokenLine('read').sha256}`))
  })
})

it('does not start with an invalid access file', async () => {
  const home = new ServerHome({ config: '{}', files: { 'access.yml': 'grant: []\n' } })
  const child = home.spawn(`--web.access.file=${home.path}/access.yml`)
  expect(await child.exited).toBe(2)
  expect(child.log).toContain(
    'access.yml:1:1: grant: field grant not found in type access.Config, did you mean grants?',
  )
  home.remove()
})
