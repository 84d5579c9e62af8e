// Whom a check sends its secrets, and where they are kept.
import { once } from 'node:events'
import { chownSync, globSync, statSync } from 'node:fs'
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { namedPaths } from '../../../../src/config/node/named-paths.ts'
import { SharedTargets } from '../../../../src/config/node/shared-targets.ts'
import { parseServiceFlags } from '../../../../src/cli/join/service-flags.ts'
import { parseCheck, type HttpCheck } from '../../../../src/ingest/checks/definition.ts'
import { readSecrets, withoutQuotations } from '../../../../src/ingest/checks/secrets.ts'
import { nodeConfigFiles } from '../../../../src/server/prometheus/config-files.ts'
import { checksJobYaml, asListItem, machinesJobYaml } from '../../../../src/server/targets/jobs.ts'
import { installationWith } from '../../../support/checks/installation.ts'

const closedPage = 'http://127.0.0.1:1/health'

async function site(respond: RequestListener = (_, response) => response.end('node_load1 1\n')) {
  const requests: (IncomingHttpHeaders & { url: string })[] = []
  const server = createServer((request, response) => {
    requests.push({ ...request.headers, url: request.url! })
    respond(request, response)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

const redirectTo = (location: string) => site((_, response) => response.writeHead(302, { location }).end())

/** @param setting a line for both jobs. */
function setUp(setting = '') {
  const jobs = [machinesJobYaml, checksJobYaml()].map((job) => asListItem(job + setting))
  const home = installationWith({
    'prometheus.yml': `rule_files: [rules/*.yml]\nscrape_configs:\n${jobs.join('')}`,
    'targets/machines/.keep': '',
    'targets/checks/.keep': '',
    password: 'own-password\n',
    headers: 'X-Api-Key: own-key\r\n\r\nAccept: text/html\r\n',
  })
  const login = { user: 'monitor', passwordFile: home.at('password'), headersFile: home.at('headers') }
  const files = (suffix: string) => globSync(`targets/checks/*${suffix}`, { cwd: home.directory })
  return { ...home, login, files }
}

describe("a job's credentials", () => {
  it.each([
    ['basic_auth', '{ username: a, password: b }'],
    ['authorization', '{ credentials: b }'],
    ['oauth2', '{ client_id: a, client_secret: b, token_url: "http://127.0.0.1:1" }'],
    ['http_headers', '{ X-Key: { values: [b] } }'],
  ])('go to no new site or exporter: %s', async (name, value) => {
    const home = setUp(`${name}: ${value}`)
    const { url, requests } = await site()
    const before = home.snapshot()

    await expect(home.add(`${url}/page`)).rejects.toThrow(`it would get the ${name} of the job checks`)
    expect(requests).toEqual([])
    await expect(home.add(`${url}/metrics`)).rejects.toThrow(`it would get the ${name} of the job machines`)
    expect(home.snapshot()).toEqual(before)
    expect(await home.add(url.replace('http', 'tcp'))).toContain('Added')
  })

  it('go to a site on request, and then to its other pages', async () => {
    const home = setUp('authorization: { credentials: of-job }')
    const [known, other] = [await site(), await site()]
    await home.add(`${known.url}/a`, { jobCredentials: true })
    await home.add(`${known.url}/b?page=1`)
    expect(known.requests.map(({ authorization }) => authorization)).toEqual(['Bearer of-job', 'Bearer of-job'])

    await expect(home.add(`${other.url}/a`)).rejects.toThrow('--job-credentials')
    await expect(home.add(`${known.url.replace('http', 'https')}/a`)).rejects.toThrow('--job-credentials')
  })

  it('do not go to a check with a login of its own, nor to its other pages', async () => {
    const home = setUp('http_headers: { X-Job: { secrets: [of-job] } }')
    const { url, requests } = await site()
    await home.add(`${url}/a`, home.login)
    expect(requests).toMatchObject([
      { authorization: `Basic ${btoa('monitor:own-password')}`, 'x-api-key': 'own-key', accept: 'text/html' },
    ])
    expect(JSON.stringify(requests)).not.toContain('of-job')
    await expect(home.add(`${url}/b`)).rejects.toThrow('--job-credentials')
    await expect(home.add(`${url}/a`, { replace: true, user: 'none' })).rejects.toThrow('--job-credentials')
  })

  it('follow no redirect to another host', async () => {
    const home = setUp('authorization: { credentials: of-job }\nhttp_headers: { X-Job: { secrets: [of-job] } }')
    const other = await site()
    const first = await redirectTo(other.url.replace('127.0.0.1', 'localhost'))
    await home.add(`${first.url}/a`, { jobCredentials: true })
    expect(first.requests).toMatchObject([{ 'x-job': 'of-job' }])
    expect(other.requests).toHaveLength(1)
    expect(JSON.stringify(other.requests)).not.toContain('of-job')
  })
})

describe('the login of a check', () => {
  it('follows a redirect only within its origin', async () => {
    const home = setUp()
    const other = await site()
    const first = await site(({ url }, response) =>
      response.writeHead(302, { location: url === '/a' ? '/b' : other.url }).end(),
    )
    await home.add(`${first.url}/a`, home.login)
    expect(first.requests.map((request) => request['x-api-key'])).toEqual(['own-key', 'own-key'])
    expect(other.requests).toHaveLength(1)
    expect(JSON.stringify(other.requests)).not.toMatch(/own-key|Basic/)
  })

  it('changes only with --replace, and ends with the check', async () => {
    const home = setUp()
    await home.add(closedPage, home.login)
    expect(await home.add(closedPage, home.login)).toContain('already in')
    home.write('headers', 'X-Api-Key: second-key')
    await expect(home.add(closedPage, home.login)).rejects.toThrow('--replace')

    await home.add(closedPage, { ...home.login, replace: true, name: 'renamed' })
    expect(home.files('.secret').map(home.read)).toEqual([expect.stringContaining('second-key')])
    expect(await home.add('renamed', { replace: true, user: 'none' })).toContain('headers: x-api-key, authorization')
    expect(home.files('.secret')).toEqual([])

    await home.add(closedPage, { ...home.login, replace: true, name: 'renamed' })
    await home.remove('renamed')
    expect(home.files('.secret')).toEqual([])
  })

  it.each([
    [closedPage, 'token-without-name', 'line 1'],
    [closedPage, 'A: token\na: token', 'line 2'],
    [closedPage, 'A: to\rken', 'line 1'],
    [closedPage, '\n', 'no headers'],
    ['tcp://127.0.0.1:1', 'A: token', 'only the check of a web site'],
    ['127.0.0.1:1', 'A: token', 'only the check of a web site'],
  ])('is refused for %s with %j', async (target, text, message) => {
    const home = setUp()
    home.write('headers', text)
    const refusal = String(await home.add(target, { headersFile: home.at('headers') }).catch(String))
    expect(refusal).toContain(message)
    expect(refusal).not.toContain('token')
  })

  it('reaches other nodes in a private file, and is removed there', async () => {
    const [first, second] = [setUp(), setUp()]
    const share = () => new SharedTargets(second.directory).merge(new SharedTargets(first.directory).scan())
    await first.add(closedPage, first.login)
    share()
    const [name] = first.files('.secret')
    expect(second.read(name!)).toBe(first.read(name!))
    for (const home of [first, second]) expect(statSync(home.at(name!)).mode & 0o777).toBe(0o600)

    await first.remove(closedPage)
    share()
    expect([...second.files('.secret'), ...second.files('.yml')]).toEqual([])
  })

  it('is among the files that `cluster pull` copies after a migration', () => {
    const home = setUp()
    const flags = parseServiceFlags([`--config.file=${home.at('prometheus.yml')}`], 'flags')
    expect(namedPaths(flags, nodeConfigFiles, () => undefined).globs).toContain(home.at('targets/checks/*.secret'))
  })

  it.runIf(process.getuid?.() === 0)("belongs to the folder's owner if root adds the check", async () => {
    const home = setUp()
    chownSync(home.at('targets/checks'), 1234, 1234)
    await home.add(closedPage, home.login)
    expect(statSync(home.at(home.files('.secret')[0]!)).uid).toBe(1234)
  })

  it('is not used for another address, and no label leads to another file', () => {
    const read = () => Buffer.from(JSON.stringify({ url: `${closedPage}?token=a`, headers: {} }))
    const moved = parseCheck('http://127.0.0.1:2/health', { secretFile: 'a.secret' }).value as HttpCheck
    expect(readSecrets(moved, read).problem).toBe('a.secret is for another address')
    for (const secretFile of ['../a.secret', '/a.secret', 'a.yml'])
      expect(parseCheck(closedPage, { secretFile }).problem).toContain('without a directory')
  })
})

describe('the query of a check', () => {
  it('is sent, and kept only in the file of secrets', async () => {
    const home = setUp()
    const { url, requests } = await redirectTo('http://127.0.0.1:1/first-token?next=first-token')
    const outputs = [
      await home.add(`${url}/a?first-token`, { force: false }).catch(String),
      await home.add(`${url}/a?first-token`),
      await home.add(`${url}/a?second-token`),
      await home.add(`${url}/a?first-token`),
      await home.add(`${url}/metrics?first-token`).catch(String),
      await home.add(`${url}/a?first-token`, { status: 'x' }).catch(String),
      await home.add('ftp://host?first-token').catch(String),
      await home.remove(`${url}/a?third-token`).catch(String),
      await home.list(),
    ]
    expect(outputs[0]).toContain('connection refused')
    expect(outputs[3]).toContain('already in')
    expect(requests[0]!.url).toBe('/a?first-token')
    expect(home.files('.yml')).toHaveLength(2)
    expect([outputs, home.files(''), home.files('.yml').map(home.read)].join()).not.toContain('-token')

    await home.remove(`${url}/a?first-token`)
    expect(home.files('.secret').map(home.read)).toEqual([expect.stringContaining('second-token')])
  })

  it('stays when the check is changed by its listed address', async () => {
    const home = setUp()
    const { url, requests } = await site()
    const [, address] = /Added (\S+)/.exec(await home.add(`${url}/a?token=1`))!
    await home.add(address!, { replace: true, keyword: 'node' })
    expect(requests.map((request) => request.url)).toEqual(['/a?token=1', '/a?token=1'])
    await home.remove(address!)
    await expect(home.add(address!)).rejects.toThrow('give the whole URL')
  })

  it('stays in the address of a check that release 0.11 has added', async () => {
    const home = setUp()
    const address = `${closedPage}?token=1`
    home.write('targets/checks/old.yml', `- targets: ["${address}"]\n  labels: { __promhive_check__: "true" }\n`)
    expect(await home.add(address)).toMatch(/already in.*\nEvery viewer sees the query/)
    expect(await home.add(address, { replace: true, keyword: 'a' })).toContain(`Changed ${address} `)
    expect(await home.remove(address)).toBe(`Removed ${address}`)
  })

  it.each([
    ['Get "http://a/b?token=1": EOF', 'Get "http://a/…": EOF'],
    [
      'Get "http://a/?token=1": malformed HTTP response "GET /?token=1"',
      'Get "http://a/…": malformed HTTP response "…"',
    ],
    ['context deadline exceeded', 'context deadline exceeded'],
  ])('is left out of %s', (error, shown) => expect(withoutQuotations(error)).toBe(shown))
})
