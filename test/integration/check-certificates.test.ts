// Which certificate's expiry and lifetime a check reports, with real chains and handshakes.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../src/core/model/http-options.ts'
import { nodeProber } from '../../src/core/ports/node/prober.ts'
import { parseCheck } from '../../src/ingest/checks/definition.ts'
import { runCheck } from '../../src/ingest/checks/run.ts'
import { freePort, missingPrograms, temporaryDirectory } from '../support/processes.ts'

const daySeconds = 86_400
const nowSeconds = Math.floor(Date.now() / 1000)
const dateOf = (days: number) => new Date((nowSeconds + days * daySeconds) * 1000).toISOString()

/** The key and subject, the issuer, and the start and end in days from now. */
const certificates = {
  root: ['root', 'root', -1000, 3000],
  oldRoot: ['oldRoot', 'oldRoot', -5000, 20],
  expiredCross: ['root', 'oldRoot', -1000, -30],
  expiringCross: ['root', 'oldRoot', -1000, 5],
  middle: ['middle', 'root', -100, 40],
  renewedMiddle: ['middle', 'root', -1, 900],
  site: ['site', 'root', -10, 80],
  shortSite: ['site', 'root', -1, 6],
  lowerSite: ['site', 'middle', -10, 80],
  oldRootSite: ['site', 'oldRoot', -10, 80],
} as const

const settings =
  '[ca]\ndefault_ca=d\n[d]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\ndefault_md=sha256\n' +
  'policy=p\n[p]\ncommonName=supplied\n[authority]\nbasicConstraints=critical,CA:true\n[site]\nsubjectAltName=IP:127.0.0.1\n'

describe.skipIf(missingPrograms('openssl'))('the certificate of a check', () => {
  const directory = temporaryDirectory()
  const pathOf = (name: string) => `${directory.path}/${name}`
  const pemsOf = (names: string) =>
    names
      .split(' ')
      .map((name) => readFileSync(pathOf(`${name}.pem`), 'utf8'))
      .join('')

  beforeAll(() => {
    const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd: directory.path, stdio: 'pipe' })
    const stamp = (days: number) => dateOf(days).replace(/^\d\d|[-:T]|\.\d+/g, '')
    writeFileSync(pathOf('index'), '')
    writeFileSync(pathOf('ca.cnf'), settings)
    for (const [name, [key, issuer, from, to]] of Object.entries(certificates)) {
      const newKey = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${key}.key`
      if (!existsSync(pathOf(`${key}.key`))) openssl(`req -new ${newKey} -subj /CN=${key} -out ${key}.csr`)
      const signer = `${issuer === key ? '-selfsign' : `-cert ${issuer}.pem`} -keyfile ${issuer}.key`
      const content = `-extensions ${key === 'site' ? 'site' : 'authority'} -startdate ${stamp(from)} -enddate ${stamp(to)}`
      openssl(`ca -batch -notext -config ca.cnf ${signer} ${content} -in ${key}.csr -out ${name}.pem`)
    }
  })
  afterAll(() => directory.remove())

  async function serve(sent: string, location?: string): Promise<string> {
    const server = createServer({ key: readFileSync(pathOf('site.key')), cert: pemsOf(sent) }, (_, response) =>
      (location === undefined ? response : response.writeHead(302, { location })).end(),
    )
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `127.0.0.1:${server.address().port}`
  }

  async function check(address: string, { trusted = 'root', insecure = '', bySystem = false } = {}) {
    writeFileSync(pathOf('trusted.pem'), pemsOf(trusted))
    const environment = { SSL_CERT_FILE: pathOf('trusted.pem'), SSL_CERT_DIR: pathOf('none') }
    const ports = { prober: nodeProber({ environment }), clock: { monotonicMs: () => 0 } }
    const tls = bySystem ? undefined : { ...defaultTlsOptions, ca: pemsOf(trusted) }
    const http = { ...defaultHttpClientOptions, tls }
    const { detail, metrics } = await runCheck(parseCheck(address, { insecure }).value, ports, {
      http,
      timeoutMs: 30_000,
    })
    const values = Object.fromEntries(metrics)
    return {
      detail,
      daysLeft: (values.probe_ssl_last_chain_expiry_timestamp_seconds - nowSeconds) / daySeconds,
      lifetimeDays: values.promhive_check_certificate_lifetime_seconds / daySeconds,
    }
  }

  function expected(name: keyof typeof certificates) {
    const [, , from, to] = certificates[name]
    const detail = expect.stringContaining(`valid until ${dateOf(to).slice(0, 10)}`)
    return { detail, daysLeft: to, lifetimeDays: to - from }
  }

  it.each([
    ['site', 'root', 'site'],
    ['shortSite', 'root', 'shortSite'],
    ['site expiredCross', 'root', 'site'],
    ['site expiringCross', 'root', 'site'],
    ['site expiringCross', 'root oldRoot', 'site'],
    ['site expiringCross', 'oldRoot', 'expiringCross'],
    ['site oldRoot', 'root oldRoot', 'site'],
    ['oldRootSite', 'root oldRoot', 'oldRoot'],
    ['lowerSite middle', 'root', 'middle'],
    ['lowerSite expiringCross middle', 'root', 'middle'],
    ['lowerSite middle renewedMiddle', 'root', 'lowerSite'],
    ['lowerSite', 'middle', 'middle'],
    ['oldRootSite', 'oldRootSite', 'oldRootSite'],
  ] as const)('of a server that sends %s, with trust in %s, is %s', async (sent, trusted, name) => {
    const address = await serve(sent)
    expect(await check(`https://${address}`, { trusted })).toEqual(expected(name))
    expect(await check(`tls://${address}`, { trusted, bySystem: true })).toEqual(expected(name))
  })

  it("is the server's own if any is accepted", async () => {
    const address = await serve('site expiringCross')
    expect(await check(`https://${address}`, { trusted: 'oldRoot', insecure: 'true' })).toEqual(expected('site'))
  })

  it.each([
    ['site', 'shortSite'],
    ['shortSite', 'site'],
  ])('is the first to expire after a redirect from %s to %s', async (first, last) => {
    const address = await serve(first, `https://${await serve(last)}`)
    expect(await check(`https://${address}`)).toEqual(expected('shortSite'))
  })

  it('is not reported while the server behind a redirect cannot be reached', async () => {
    const address = await serve('site', `https://127.0.0.1:${await freePort()}`)
    expect(await check(`https://${address}`)).toMatchObject({ daysLeft: NaN, lifetimeDays: NaN })
  })
})
