// `promhive add` and `promhive remove` with a running server from `promhive init`, and the real blackbox exporter.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { caCertificate, serverCertificate, serverKey } from '../support/certificates.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'
import { skipReason } from './skip-reason.ts'

const missing = skipReason('prometheus-blackbox-exporter')

describe.skipIf(missing)(`a server with a password, below a path ${missing}`, { timeout: 180_000 }, () => {
  let directory, own, other, server, url, blackbox
  const at = (name) => join(directory.path, name)
  const freeAddress = async () => `127.0.0.1:${await freePort()}`
  const portOf = ({ address }) => address.split(':')[1]
  const promhive = (line, input = '') =>
    new Promise((resolve) => {
      const done = (error, stdout, stderr) => resolve(`${error?.code ?? 0}: ${stdout}${stderr}`)
      execFile(node, [program, ...line.split(' ')], { cwd: directory.path }, done).stdin.end(input)
    })
  const send = (path, init = {}, password = 'first') =>
    fetch(url + path, {
      ...init,
      headers: { authorization: `Basic ${btoa(`admin:${password}`)}`, 'content-type': 'application/json' },
    })
  const count = async (query) =>
    (await (await send(`/api/v1/query?${new URLSearchParams({ query })}`)).json()).data.result.length
  const untilCount = (query, expected) => until(query, async () => (await count(query)) === expected, 60_000)

  beforeAll(async () => {
    directory = temporaryDirectory()
    own = await Exporter.start((_, response) =>
      response.writeHead(200, { 'content-type': 'text/plain' }).end('node_load1 1\n'),
    )
    other = await Exporter.start((_, response) =>
      response.writeHead(200, { 'content-type': 'text/plain' }).end('pg_up 1\n'),
    )
    const address = await freeAddress()
    url = `http://${address}/monitor`
    blackbox = await freeAddress()
    writeFileSync(at('password'), '\ufefffirst\r\n')
    const output = await promhive(
      `init --no-notifications --interval=3s --ports=${portOf(own)} --password-file=password --blackbox=${blackbox} ` +
        `--web.external-url=${url}/ --web.listen-address=${address} --alertmanager.web.listen-address=${await freeAddress()}`,
    )
    const start = /promhive (start)\n\n/.exec(output)[1]
    server = new Process('sh', ['-c', `cd "$0" && exec "$@" ${start}`, directory.path, node, program])
  })
  afterAll(async () => {
    await Promise.all([server?.stop('SIGKILL'), own.stop(), other.stop()])
    directory.remove()
  })

  it('scrapes itself, and takes silences but no other orders', async () => {
    await untilCount('up == 1', 3)
    expect((await send('/metrics', {}, 'wrong')).status).toBe(401)
    const times = { startsAt: new Date(), endsAt: new Date(Date.now() + 3_600_000) }
    const body = JSON.stringify({
      matchers: [{ name: 'a', value: 'b', isRegex: false }],
      createdBy: 'kim',
      comment: 'c',
      ...times,
    })
    expect((await send('/alertmanager/api/v2/silences', { method: 'POST', body })).status).toBe(200)
    expect(await (await send('/alertmanager/api/promhive/groups/flush', { method: 'POST' })).text()).toContain(
      '--web.enable-admin-api',
    )
  })

  it('gets the exporters of a machine once, and loses them again', async () => {
    const output = await promhive(`add 127.0.0.1 --name=db --ports=${portOf(own)},${portOf(other)}`)
    expect(output).toMatch(/^0: .* is already in .*prometheus.yml\nAdded db:\d+ \(postgres\)/)
    expect(await promhive(`add http://${other.address}/metrics`)).toMatch(/^0: db:\d+ is already in/)
    await untilCount(`pg_up{job="postgres", instance="db:${portOf(other)}"}`, 1)
    expect(await promhive(`remove ${own.address}`)).toMatch(/^1: .*Edit .*prometheus.yml/)
    expect(await promhive('remove db')).toMatch(/^0: Removed db:/)
    await until(
      'the target is gone',
      async () => !(await (await send('/api/v1/targets')).text()).includes('postgres'),
      60_000,
    )
    const closed = await freeAddress()
    expect(await promhive(`add ${closed}`)).toMatch(/^1: .*refused[^]*--force/i)
    expect(readdirSync(at('targets/machines')).filter((name) => name.endsWith('.yml'))).toEqual([])
    expect(await promhive(`add ${closed} --force`)).toMatch(/^0: Added .*down/)
  })

  it('gives one exporter the job that is named', async () => {
    expect(await promhive(`add 127.0.0.1 --job=shop --ports=${portOf(own)},${portOf(other)}`)).toMatch(
      /^1: .*several exporters/,
    )
    expect(await promhive(`add http://${other.address}/ --job=shop`)).toMatch(/^1: .*web sites/)
    expect(await promhive(`add ${other.address} --job=shop`)).toMatch(/^0: Added .*\(shop\)/)
    await untilCount('pg_up{job="shop"}', 1)
    expect(await promhive(`add ${other.address} --job=db`)).toMatch(/^0: [^]*keeps its job/)
    expect(await promhive(`remove ${other.address}`)).toMatch(/^0: Removed/)
  })

  it('gets a site only if the blackbox exporter accepts it', async () => {
    const port = await freePort()
    const site = createServer({ key: serverKey, cert: serverCertificate }, (request, response) =>
      response.writeHead(request.url === '/a&b' ? 200 : 503).end(),
    )
    site.listen(port, '127.0.0.1')
    onTestFinished(() => site.close().closeAllConnections())
    const origin = `https://127.0.0.1:${port}`
    expect(await promhive(`add ${origin}`)).toMatch(/^1: [^]*install prometheus-blackbox-exporter/)
    writeFileSync(at('ca.pem'), caCertificate)
    writeFileSync(
      at('blackbox.yml'),
      `modules: {http_2xx: {prober: http, http: {tls_config: {ca_file: '${at('ca.pem')}'}}}}`,
    )
    const exporter = new Process('prometheus-blackbox-exporter', [
      `--config.file=${at('blackbox.yml')}`,
      `--web.listen-address=${blackbox}`,
    ])
    onTestFinished(() => exporter.stop())
    await until('the exporter listens', () => fetch(`http://${blackbox}`), 60_000)
    // Repeated, because a probe may exceed this test's short interval on a busy machine
    const adding = (target) => expect.poll(() => promhive(`add ${target}`), { timeout: 60_000 })
    await adding(origin).toMatch(/^1: .*HTTP status 503/)
    await adding(`https://${own.address}`).toMatch(/^1: .*HTTP response to HTTPS client/)
    await adding(`${origin}/a&b#top`).toMatch(/^0: Added .*HTTP status 200, certificate valid until 2126/)
    await untilCount(`probe_success{job="sites", instance="${origin}/a&b"} == 1`, 1)
    expect(await promhive(`remove ${origin}/a&b`)).toMatch(/^0: Removed/)

    // The address of a probe is visible to every viewer, so a URL with a query gets a check of the server's own
    expect(await promhive(`add ${origin}/?token=secret --force`)).toMatch(
      /^0: [^]*\?hidden-[^]* in .*targets\/checks\//,
    )
    expect(await promhive(`remove ${origin}/?token=secret`)).toMatch(/^0: Removed/)
  })

  it('warns of an exporter given as a site, and keeps sites apart that were appended by hand', async () => {
    const output = await promhive(`add http://${own.address} --force`)
    expect(output).toContain(`add http://${own.address}/metrics`)
    const file = / in (.*)/.exec(output)[1]
    writeFileSync(file, readFileSync(file, 'utf8').replace(']', `, "http://${other.address}"]`))
    await promhive(`add http://${own.address}/shop --name=shop --force`)
    await untilCount(`up{job="sites", instance=~"http://${own.address}|http://${other.address}|shop"}`, 3)
    writeFileSync(file, '# paused\n')
    expect(await promhive(`add http://${own.address} --force`)).toContain(`Edit or delete ${file}`)
  })

  it('removes a target whose name is no valid host', async () => {
    expect(await promhive(`add ${other.address} --name=ubuntu-24.04`)).toMatch(/^0: Added/)
    expect(await promhive(`add ${other.address} --name=db`)).toContain('keeps its name')
    expect(await promhive('remove ubuntu-24.04')).toMatch(/^0: Removed/)
  })

  it('accepts a new hash without a restart', async () => {
    expect(await promhive('tool hash-password', 'ü'.repeat(37))).toMatch(/^1: .*72 bytes/)
    const password = 'x'.repeat(72)
    const hash = (await promhive('tool hash-password', `${password}\n`)).slice(3)
    writeFileSync(
      at('web.yml'),
      readFileSync(at('web.yml'), 'utf8').replace(/(?<=admin: ).*\n/, () => hash),
    )
    await until('the new password works', async () => (await send('/metrics', {}, password)).ok, 60_000)
    expect((await send('/metrics')).status).toBe(401)
  })

  it('refuses to add what no job would read', async () => {
    writeFileSync(at('prometheus.yml'), 'scrape_configs: []')
    expect(await promhive(`add ${other.address}`)).toMatch(/^1: No job in [^]*job_name: machines/)
  })
})
