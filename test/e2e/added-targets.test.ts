// The API for added targets and its guards, on a server that `init` has set up on loopback without a password.
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, until } from '../support/processes.ts'
import { newVolume } from '../support/containers/volume.ts'

describe.runIf(process.platform === 'linux')('added targets', () => {
  let volume, server, site, config

  /** Unlike `fetch`, this can set the header Host. */
  async function send(method, path, body, headers = {}) {
    const sent = request(`${volume.url}/api/promhive/added_targets${path}`, { method, headers })
    const [response] = await once(sent.end(typeof body === 'object' ? JSON.stringify(body) : body), 'response')
    const content = await text(response)
    return { code: response.statusCode, ...(content.startsWith('{') ? JSON.parse(content) : { error: content }) }
  }
  const listed = async (instance) => (await send('GET', '')).data.targets.find((one) => one.instance === instance)
  const referenceTo = ({ id, version }) => `?${new URLSearchParams({ id, version })}`

  beforeAll(async () => {
    site = await Exporter.start((_, response) => response.end('one two'))
    volume = await newVolume()
    config = `${volume.path}/config`
    await volume.init(null, '--no-notifications')
    server = await volume.start()
  }, 120_000)
  afterAll(() => Promise.all([volume?.remove(), site?.stop()]))

  it('shares its files with the commands', async () => {
    const target = `http://${site.address}/a`
    expect(await send('POST', '', { target, name: 'by-api', keyword: 'one' })).toMatchObject({ code: 200 })
    await volume.run('add', `tcp://${site.address}`, '--name=by-command')
    expect(await volume.run('list')).toContain('by-api')

    expect(await send('DELETE', referenceTo(await listed('by-command')))).toMatchObject({ code: 200 })
    await volume.run('remove', 'by-api')
    expect((await send('GET', '')).data).toEqual({ targets: [], readOnlyReason: null })
  })

  it('saves a target that is down only if it is forced', async () => {
    const settings = { target: `tcp://127.0.0.1:${await freePort()}`, name: 'closed' }
    expect((await send('POST', '/try', settings)).data.problem).toContain('connection refused')
    expect(await send('POST', '', settings)).toMatchObject({ code: 400, error: expect.stringContaining('refused') })
    expect(await listed('closed')).toBeUndefined()

    await send('POST', '?force=true', settings)
    expect(await listed('closed')).toMatchObject({ kind: 'tcp', settings })
  })

  it('accepts one of two changes of the same version', async () => {
    const settings = { target: `http://${site.address}/b`, name: 'edited' }
    await send('POST', '', settings)
    const old = referenceTo(await listed('edited'))
    const keywords = ['one', 'two']
    const responses = await Promise.all(keywords.map((keyword) => send('PUT', old, { ...settings, keyword })))

    const codes = responses.map(({ code }) => code)
    expect(codes).toEqual(expect.arrayContaining([200, 412]))
    expect((await listed('edited')).settings.keyword).toBe(keywords[codes.indexOf(200)])
    expect(await send('DELETE', old)).toMatchObject({ code: 412 })
  })

  it('keeps the token of a cron job, unless a new one is requested', async () => {
    const settings = { target: 'cron://nightly', every: '1d' }
    const commandAfter = async (method, query, body) => (await send(method, query, body)).data.targets[0].cronCommand
    const first = await commandAfter('POST', '', settings)
    const reference = async () => referenceTo(await listed(settings.target))

    expect(await commandAfter('PUT', await reference(), { ...settings, every: '1h' })).toBeNull()
    expect((await listed(settings.target)).settings).toEqual({ ...settings, every: '1h', timezone: expect.any(String) })
    const second = await commandAfter('PUT', `${await reference()}&renew_token=true`, settings)
    expect(second).toContain(`${volume.url.replace('127.0.0.1', 'localhost')}/api/v1/cron/nightly`)
    expect(second).not.toBe(first)
  })

  it('removes no file but that of an added target', async () => {
    for (const id of ['prometheus.yml', 'targets/checks/../../rules.yml'])
      expect(await send('DELETE', referenceTo({ id, version: '' }))).toMatchObject({ code: 404 })
    expect(readdirSync(config)).toEqual(expect.arrayContaining(['prometheus.yml', 'rules.yml']))
  })

  it.each([
    ['{', 400, 'not JSON'],
    [{ target: 'cron://a', evry: '1d' }, 400, 'evry: unknown'],
    [{ target: 'cron://a', every: 'daily' }, 400, 'duration'],
    [{ target: 'cron://a', name: 'x'.repeat(40_000) }, 413, 'bytes'],
  ])('refuses bad body %#', async (body, code, words) => {
    expect(await send('POST', '', body)).toMatchObject({ code, error: expect.stringContaining(words) })
  })

  it.each([
    ['another site', { Origin: 'http://other.example', 'Sec-Fetch-Site': 'cross-site' }],
    ['a name that resolves to loopback', { Host: 'other.example', Origin: 'http://other.example' }],
    ['such a name, through a proxy', { 'X-Forwarded-Host': 'other.example', Origin: 'http://other.example' }],
    ['such a name, in a browser that sends no origin', { Host: '127.0.0.1.other.example' }],
    ['such a name, with a made-up login', { Host: 'other.example', Authorization: `Basic ${btoa('admin:x')}` }],
  ])('contacts nothing for a page of %s', async (_, headers) => {
    const untouched = await Exporter.start((__, response) => response.end())
    onTestFinished(() => untouched.stop())
    for (const path of ['/try', ''])
      expect(await send('POST', path, { target: `http://${untouched.address}` }, headers)).toMatchObject({ code: 403 })
    expect(untouched.scrapes).toBe(0)
  })

  it('writes the audit log without an access file, and leaves out secrets', async () => {
    await send('POST', '/try', { target: `http://kim:s3cret@${site.address}` })
    const { data } = await send('POST', '', { target: 'cron://audited', every: '1d' })
    const [, token] = /token=(\w+)/.exec(data.targets[0].cronCommand)

    await until('the line is logged', () => /Audit.*client=127.0.0.1.*cron:\/\/audited.*outcome=done/.test(server.log))
    expect(server.log).toMatch(/Audit.*outcome=refused.*other\.example/)
    expect(server.log).not.toMatch(new RegExp(`s3cret|${token}`))
    expect(JSON.stringify(await send('GET', ''))).not.toContain(token)
  })

  it('does not change the configuration, but names the command that does', async () => {
    const path = `${config}/prometheus.yml`
    const original = readFileSync(path, 'utf8')
    onTestFinished(() => writeFileSync(path, original))
    writeFileSync(path, '{}\n')

    const { error } = await send('POST', '', { target: `tcp://${site.address}` })
    expect(error).toContain('promhive add')
    expect(readFileSync(path, 'utf8')).toBe('{}\n')
  })

  it('says why it cannot save', async () => {
    renameSync(`${config}/targets`, `${config}/moved`)
    mkdirSync(`${config}/targets`)
    onTestFinished(() => renameSync(`${config}/moved`, `${config}/targets`))
    expect((await send('GET', '')).data.readOnlyReason).toContain('no directories for added targets')
    expect((await send('POST', '', { target: 'cron://a', every: '1d' })).error).toContain('no directories')
  })

  it('needs the right admin, and the flag', async () => {
    await server.stop('SIGKILL')
    const tokens = [{ name: 'editor', sha256: hash('sha256', 'a-token') }]
    const grants = [{ tokens: ['editor'], may: ['read', 'write', 'silence', 'edit', 'configure'] }]
    writeFileSync(`${config}/access.yml`, JSON.stringify({ tokens, grants }))
    const cases = { '--web.access.file=access.yml': '"admin"', '--no-web.enable-target-editing': 'target-editing' }
    for (const [flag, words] of Object.entries(cases)) {
      server = await volume.start(flag)
      for (const method of ['GET', 'POST', 'PUT', 'DELETE'])
        expect(await send(method, '', '', { Authorization: 'Bearer a-token' })).toMatchObject({
          code: 403,
          error: expect.stringContaining(words),
        })
      await server.stop('SIGKILL')
    }
  }, 120_000)
})
