// The web application and the API behind a real nginx, with the configuration of the manual.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { pagesOfPrometheus } from '../../protocols/http/pages.ts'
import { eventually, startBrowser } from '../support/browser.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { root, ServerHome } from '../support/server.ts'

const missing = missingPrograms('nginx', 'chromium')
const location = /```nginx\n([^`]*)```/.exec(readFileSync(join(root, 'docs/network.md'), 'utf8'))[1]

const nginxConfig = (directory, port, upstream) => `
daemon off; master_process off; pid ${directory}/nginx.pid; events {}
http {
  access_log off;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${directory}/${kind};`).join(' ')}
  server { listen 127.0.0.1:${port}; ${location.replace('http://127.0.0.1:9090', upstream)} location / { return 404; } }
}`

describe.skipIf(missing !== '').each([
  ['passes the prefix on', '', []],
  ['strips the prefix', '/', ['--web.route-prefix=/']],
])('nginx %s', (_, slash, flags) => {
  let home, server, nginx, browser, url
  beforeAll(async () => {
    browser = await startBrowser()
    const port = await freePort()
    url = `http://127.0.0.1:${port}/prom`
    home = new ServerHome({
      config: '{}',
      flags: [`--web.external-url=${url}/`, '--web.enable-lifecycle', '--web.enable-config-api', ...flags],
    })
    server = await home.start()
    home.write('nginx.conf', nginxConfig(home.path, port, server.url + slash))
    nginx = new Process('nginx', ['-e', 'stderr', '-c', join(home.path, 'nginx.conf')])
    await until('nginx listens', async () => (await fetch(`${url}/-/ready`)).ok)
  })
  afterAll(async () => {
    await Promise.all([browser?.close(), nginx?.stop(), server?.stop('SIGKILL')])
    home?.remove()
  })

  it.each([
    ['', '/query'],
    ['/', '/query'],
    ['/alerts/?a=b', '/alerts?a=b'],
    ['/api/v1/labels/', '/api/v1/labels'],
    ['/graph', '/query'],
    ['/debug/pprof', '/debug/pprof/'],
  ])('/prom%s leads to /prom%s', async (from, to) => {
    const response = await fetch(url + from)
    expect([response.status, response.url.replace(/\?$/, '')]).toEqual([200, url + to])
  })

  it('keeps pages, their requests and their links below the prefix', async () => {
    const page = await browser.newPage()
    const problems = []
    page.on('pageerror', (error) => problems.push(error.message))
    page.on(
      'response',
      (response) => response.status() >= 400 && problems.push(`${response.status()} ${response.url()}`),
    )
    for (const name of ['overview', 'query', 'dashboards', 'alerts/', 'targets', 'status']) {
      await page.goto(`${url}/${name}`)
      await eventually(() => page.title()).toContain(pagesOfPrometheus[name.replace('/', '')].title)
      await eventually(() => page.locator('main').innerText()).not.toBe('')
      const links = await page.locator('a[href]').evaluateAll((all) => all.map(({ href }) => href))
      expect(links.filter((link) => link.startsWith(new URL(url).origin) && !link.startsWith(`${url}/`))).toEqual([])
    }
    const save = (to) =>
      fetch(to, { method: 'POST', body: 'name: g\nrules: [{record: r, expr: up}]' }).then(({ status }) => status)
    expect(await page.evaluate(save, `${url}/config/v1/rules/n`)).toBe(202)
    expect(problems).toEqual([])
  })

  it('passes a notification on at once', async () => {
    const events = await fetch(`${url}/api/v1/notifications/live`, { signal: AbortSignal.timeout(20_000) })
    home.write('prometheus.yml', 'nonsense')
    await fetch(`${url}/-/reload`, { method: 'POST' })
    let text = ''
    for await (const part of events.body.pipeThrough(new TextDecoderStream())) if (/reload/i.test((text += part))) break
    expect(text).toMatch(/^data: /)
  })

  it('passes a large body on', async () => {
    const response = await fetch(`${url}/api/v1/query`, {
      method: 'POST',
      body: new URLSearchParams({ query: '1', a: 'a'.repeat(2 << 20) }),
    })
    expect(response.status).toBe(200)
  })
})
