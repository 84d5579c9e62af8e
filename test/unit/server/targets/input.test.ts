// Targets as people type them: each is accepted, or the message names the mistake and its cure.
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { createServer } from 'node:https'
import { describe, expect, it, onTestFinished } from 'vitest'
import { asListItem, checksJobYaml, machinesJobYaml } from '../../../../src/server/targets/jobs.ts'
import { serverCertificate, serverKey } from '../../../support/certificates.ts'
import { installationWith } from '../../../support/checks/installation.ts'
import { Exporter } from '../../../support/exporter.ts'
import { freePort } from '../../../support/processes.ts'

const site = 'http://127.0.0.1:1/shop'
const unforced = { force: undefined }

function setUp() {
  const jobs = [machinesJobYaml, checksJobYaml()].map(asListItem).join('')
  return installationWith({
    'prometheus.yml': `global: { scrape_interval: 15s }\nrule_files: [rules/*.yml]\nscrape_configs:\n${jobs}`,
    'targets/machines/.keep': '',
    'targets/checks/.keep': '',
  })
}

async function startPlainServer(): Promise<string> {
  const server = await Exporter.start((_, response) => response.end('up 1\n'))
  onTestFinished(() => server.stop())
  return server.address
}

it.each([
  ['http://127.0.0.1 :8080/', 'has no spaces'],
  ['http:// 127.0.0.1/', 'has no spaces'],
  ['My shop', 'has no spaces'],
  ['http://127.0.0.1:201100', 'port must be a number from 1 to 65535'],
  ['127.0.0.1:201100', 'port must be a number from 1 to 65535'],
  ['[::1]:80a', 'port must be a number from 1 to 65535'],
  ['http://127.0.0.1:0/', 'port must be a number from 1 to 65535'],
  ['tcp://127.0.0.1:201100', 'port from 1 to 65535'],
  ['127.0.0.1/health', 'for a web site, give a URL that begins with http:// or https://'],
  ['htps://127.0.0.1', 'give a URL that begins with http://, https://, tcp://'],
  ['https:/127.0.0.1', 'give a URL that begins with http://, https://, tcp://'],
  ['http://127.0.0.256/', 'neither a valid name nor an IP address'],
])('names the mistake in %s', (target, message) => expect(setUp().add(target)).rejects.toThrow(message))

describe('a failed trial', () => {
  it.each(['http://', 'tcp://', ''])('explains a closed port of %j', async (scheme) => {
    const adding = setUp().add(`${scheme}127.0.0.1:${await freePort()}`, unforced)
    await expect(adding).rejects.toThrow(/connection refused\nNothing listens on that port/)
  })

  it.each(['http://', ''])('suggests https:// for a TLS port, in place of %j', async (scheme) => {
    const server = createServer({ cert: serverCertificate, key: serverKey })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const adding = setUp().add(`${scheme}127.0.0.1:${server.address().port}`, unforced)
    await expect(adding).rejects.toThrow('If that port expects TLS, give a URL that begins with https://')
  })

  it.each([
    ['https://', 'begins with http://'],
    ['tls://', 'with tcp://'],
  ])('suggests another scheme than %s for a port without TLS', async (scheme, message) => {
    await expect(setUp().add(scheme + (await startPlainServer()), unforced)).rejects.toThrow(message)
  })
})

describe('a name with spaces', () => {
  it('selects a check, and can be what another is behind', async () => {
    const home = setUp()
    await home.add(site, { name: 'My shop' })
    await home.add('tcp://127.0.0.1:2', { behind: 'My shop' })
    await home.add('My shop', { replace: true, keyword: 'cart' })
    expect(await home.list()).toMatch(/^My shop .*--keyword=cart/m)
    expect(await home.list()).toContain("--behind='My shop'")
    expect(await home.remove('My shop')).toContain('Removed My shop')
  })

  it('selects a machine, and with a port one of its exporters', async () => {
    const home = setUp()
    await home.add('127.0.0.1:1', { name: 'My server', job: 'node' })
    await home.add('127.0.0.1:2', { name: 'My server', job: 'redis', machine: 'My server' })
    await home.add('My server', { replace: true, team: 'ops' })
    await home.add('My server:2', { replace: true, job: 'cache' })
    expect(await home.list()).toMatch(/^My server:2 .*cache.*--machine='My server' --team=ops/m)
    expect(await home.remove('My server:2')).toBe('Removed My server:2')
    expect(await home.remove('My server')).toBe('Removed My server:1')
  })

  it.each([' shop', 'shop ', 'My  shop', 'My\tshop', ' '])('cannot be %j', (name) =>
    expect(setUp().add(site, { name })).rejects.toThrow('single spaces'),
  )
})

it('checks a range of statuses', async () => {
  const home = setUp()
  const address = `http://${await startPlainServer()}/health`
  await expect(home.add(address, { ...unforced, status: '4xx' })).rejects.toThrow('expected 400 to 499')
  await home.add(address, { ...unforced, status: '200 to 299' })
  expect(await home.list()).toContain('--status=200-299')
})

describe('--replace', () => {
  it('removes only the keyword or the status with none', async () => {
    const home = setUp()
    await home.add(site, { name: 'shop', keyword: 'cart', status: '401' })
    expect(await home.add(site, { replace: true, keyword: 'none' })).toMatch(/shop no longer has --keyword=cart$/m)
    expect(await home.add('shop', { replace: true, status: 'none' })).toMatch(/shop no longer has --status=401$/m)
    expect(await home.list()).not.toMatch(/--keyword|--status/)
  })

  it('keeps a keyword that is the word none', async () => {
    const home = setUp()
    await home.add(site, { keyword: 'none' })
    await home.add(site, { replace: true, team: 'ops' })
    expect(await home.list()).toContain('--keyword=none')
  })

  it.each(['10m', '2d'])('keeps a handwritten interval of %s, but sets no such one', async (interval) => {
    const home = setUp()
    await home.add(site, { interval: '1m' })
    const [file] = globSync('targets/checks/*.yml', { cwd: home.directory })
    home.write(file, home.read(file).replace(/(__scrape_interval__\W+)1m/, `$1${interval}`))

    expect(await home.add(site, { replace: true, keyword: 'cart' })).toContain(`Warning: the interval of ${interval}`)
    expect(await home.list()).toContain(`--keyword=cart --interval=${interval}`)
    await expect(home.add(site, { replace: true, interval: '20m' })).rejects.toThrow('lookback')
  })
})
