// From `promhive init` to a public status page: a site breaks, somebody posts a note, and nothing private is published.
// SCREENSHOTS=‹directory› saves pictures of the setup page.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { pageFiles } from '../../src/analysis/status-page/files/page-files.ts'
import { expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'
import { brokenStatus } from '../support/availability/status-page.ts'

const missing = missingPrograms('chromium')
const run = promisify(execFile)
const eventually = (read) => expect.poll(read, { timeout: 90_000, interval: 500 })

describe.skipIf(missing !== '')(`a status page ${missing}`, { timeout: 180_000 }, () => {
  const { path: base, remove } = temporaryDirectory()
  const [cwd, www] = ['promhive', 'www'].map((name) => join(base, name))
  let server, url, publicUrl, siteUrl, browser, page
  let isBroken = false
  const site = createServer((request, response) =>
    response.writeHead(isBroken && request.url === '/private-shop' ? 503 : 200).end('private-keyword'),
  )

  const promhive = async (...args: string[]) => (await run(node, [program, ...args], { cwd })).stdout
  const statusPage = (...args: string[]) => promhive('status-page', ...args)
  const published = async () => (await fetch(`${publicUrl}/status.json`)).json()
  const states = async () => Object.fromEntries((await published()).services.map(({ name, state }) => [name, state]))
  const dialog = () => page.getByRole('dialog')
  const post = (path, form) =>
    fetch(`${url}/api/promhive/status_page/${path}`, { method: 'POST', body: new URLSearchParams(form) })

  async function start() {
    server = new Process('sh', ['-c', 'cd "$0" && exec "$@" start', cwd, node, program])
    await until('the server is ready', () => server.log.includes('Server is ready'), 60_000)
  }
  async function confirm(name) {
    await dialog().getByRole('button', { name, exact: true }).click()
    await dialog().waitFor({ state: 'detached' })
  }
  async function pictures(name) {
    if (process.env['SCREENSHOTS'] === undefined) return
    const original = page.viewportSize()
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 1000 })
      for (const colorScheme of ['dark', 'light']) {
        await page.emulateMedia({ colorScheme })
        await screenshot(page, `status-${name}-${width}-${colorScheme}`, { animations: 'disabled' })
      }
    }
    await page.setViewportSize(original)
  }
  async function silence(comment, annotations) {
    const times = { startsAt: new Date(), endsAt: new Date(Date.now() + 3_600_000) }
    const matchers = [{ name: 'team', value: 'private-team', isRegex: false }]
    const body = JSON.stringify({ ...times, matchers, comment, annotations, createdBy: 'private-author' })
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${url}/alertmanager/api/v2/silences`, { method: 'POST', headers, body })
    return (await response.json()).silenceID
  }

  beforeAll(async () => {
    await once(site.listen(0, '127.0.0.1'), 'listening')
    siteUrl = `http://127.0.0.1:${site.address().port}`
    url = `http://127.0.0.1:${await freePort()}`
    publicUrl = `http://127.0.0.1:${await freePort()}`
    mkdirSync(cwd)
    await promhive(
      'init',
      `--webhook=${siteUrl}/private-hook`,
      '--interval=2s',
      '--down-after=1s',
      `--ports=${site.address().port}`,
      `--web.listen-address=${new URL(url).host}`,
      `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
    )
    await promhive('add', `${siteUrl}/private-shop`, '--keyword=private-keyword', '--team=private-team')
    await promhive('add', `${siteUrl}/private-api`, '--name=private-name')
    await promhive('add', `${siteUrl}/private-unlisted`)
    await start()
    browser = await startBrowser()
    page = await browser.newPage()
  }, 300_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop('SIGKILL')
    site.close().closeAllConnections()
    remove()
  })

  it('a new user publishes it in the browser', async () => {
    await page.goto(`${url}/status-page`)
    await page.getByRole('button', { name: 'Add a service' }).waitFor()
    await pictures('setup-empty')
    await page.getByRole('button', { name: 'Add a service' }).click()
    await dialog().getByLabel('Public name').fill('Shop')
    await dialog()
      .getByRole('combobox')
      .selectOption({ label: `${siteUrl}/private-shop (sites)` })
    await pictures('setup-service')
    await confirm('Save')

    await page.getByRole('button', { name: 'Publish: An address' }).click()
    await dialog().getByLabel('Listen address').fill(new URL(url).host)
    await dialog().getByRole('button', { name: 'Publish' }).click()
    await dialog().getByText('the port is in use').waitFor()
    await dialog().getByLabel('Listen address').fill(new URL(publicUrl).host)
    await confirm('Publish')

    await page.getByRole('button', { name: 'Change the appearance' }).click()
    await dialog().getByLabel('Title', { exact: true }).fill('Books & more')
    const buffer = Buffer.from(
      '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r="1" fill="teal"/></svg>',
    )
    await dialog().getByLabel('Logo').setInputFiles({ name: 'logo.svg', mimeType: 'image/svg+xml', buffer })
    await confirm('Save')
    await page.getByAltText('Logo').waitFor()
    await expectAccessible(page)
    expect(await published()).toMatchObject({ title: 'Books & more', state: 'up' })
  })

  it('its address serves nothing else', async () => {
    for (const path of ['metrics', 'api/v1/targets', 'api/promhive/status_page', '-/ready', '.promhive-status-page'])
      expect((await fetch(`${publicUrl}/${path}`)).status, path).toBe(404)
    expect((await fetch(publicUrl, { method: 'POST' })).status).toBe(405)
    expect((await fetch(`${publicUrl}/shop.svg`)).headers.get('content-type')).toBe('image/svg+xml')
  })

  it("a directory must not be the server's, nor have other files", async () => {
    symlinkSync(join(cwd, 'targets'), join(base, 'link'))
    mkdirSync(join(base, 'site'))
    writeFileSync(join(base, 'site/index.html'), 'theirs')
    for (const [directory, why] of [
      [join(cwd, 'data/page'), 'the server has its data there'],
      [join(base, 'link/page'), 'the server has its configuration there'],
      [join(base, 'site'), 'it has other files'],
      ['www', 'give a full path'],
    ])
      expect((await (await post('destinations', { directory })).json()).error).toContain(why)
    expect(readdirSync(join(base, 'site'))).toEqual(['index.html'])

    await statusPage('add', `${siteUrl}/private-api`, '--as=API')
    expect(await statusPage('publish', '--directory=../www')).toContain(`It is public at ${publicUrl}/ and ${www}`)
  })

  it('a silenced outage is red, and a phone posts a note from its incident', async () => {
    await silence('private-comment', {})
    isBroken = true
    await eventually(states).toEqual({ Shop: 'down', API: 'up' })
    expect((await published()).services[0].availability.downMs).toBeGreaterThan(0)

    const { incidents } = (await (await fetch(`${url}/api/promhive/incidents`)).json()).data
    await page.setViewportSize({ width: 390, height: 800 })
    await page.goto(`${url}/incident?id=${incidents.find(({ labels }) => labels.alertname === 'SiteDown').id}`)
    await page.getByRole('button', { name: 'Post a note' }).waitFor()
    await pictures('incident')
    await page.getByRole('button', { name: 'Post a note' }).click()
    await dialog().getByLabel('Text').fill('We are <investigating>.')
    await pictures('incident-note')
    await confirm('Post')
    await statusPage('note', '--update', 'We have found the cause.')
    const updates = [{ text: 'We are <investigating>.' }, { text: 'We have found the cause.' }]
    expect((await published()).notes).toMatchObject([{ services: ['shop'], endedAt: null, updates }])

    await page.goto(`${url}/status-page`)
    await page.getByText('We have found the cause.').waitFor()
    await pictures('setup')
    await page.goto(publicUrl)
    expect(await page.locator('main').innerText()).toMatch(/^Outage affecting Shop[^]*We are <investigating>\./)
    await pictures('real-outage')
    await page.goto('about:blank')
  })

  it('no published file has a private address, label or comment', async () => {
    const silenceIds = [
      await silence('private-maintenance', { promhive_maintenance: 'true' }),
      await silence('private-reason', { promhive_maintenance: 'true', promhive_public_text: 'We are moving.' }),
    ]
    await eventually(states).toEqual({ Shop: 'maintenance', API: 'up' })
    await eventually(() => readFileSync(join(www, 'feed.atom'), 'utf8')).toContain('We are moving.')

    const { data: series } = await (
      await fetch(`${url}/api/v1/series?match[]={__name__=~"up|ALERTS|promhive_check_.*"}`)
    ).json()
    const labelValues = series.flatMap(({ __name__, ...labels }) => Object.values(labels))
    expect(labelValues).toEqual(expect.arrayContaining(['private-team', 'private-name', 'SiteDown', 'status 503']))
    // Some labels are words that every status page has, such as `http`
    const anyPage = JSON.stringify(pageFiles(brokenStatus(Date.now())))
    const telling = [...labelValues, hostname()].filter(
      (text) => !anyPage.toLowerCase().includes(text.toLowerCase()) && text.length > 3,
    )
    const secrets = [...telling, ...silenceIds, 'private-', '127.0.0.1', base]

    const names = readdirSync(www)
    expect(names).toEqual(['.promhive-status-page', 'api.svg', 'feed.atom', 'index.html', 'shop.svg', 'status.json'])
    for (const name of names) {
      const response = await fetch(`${publicUrl}/${name}`)
      const text =
        readFileSync(join(www, name), 'utf8') + JSON.stringify([...response.headers]) + (await response.text())
      expect(
        secrets.filter((secret) => text.includes(secret)),
        name,
      ).toEqual([])
    }
  })

  it('a service follows its renamed check through a restart, and is not green without one', async () => {
    const { since } = (await published()).services[1].availability
    await promhive('add', `${siteUrl}/private-api`, '--name=private-other', '--replace')
    await server.stop()
    expect(readFileSync(join(www, 'index.html'), 'utf8')).not.toMatch(/operational/i)

    await start()
    await eventually(() => states().catch(String)).toMatchObject({ API: 'up' })
    expect(await statusPage('list')).toMatch(/API +operational +api\.svg +private-other/)
    expect((await published()).services[1].availability.since).toBe(since)

    await promhive('remove', 'private-other')
    await eventually(states).toMatchObject({ API: 'unknown' })
  })

  it('removing a service and turning the page off remove only its files', async () => {
    writeFileSync(join(www, 'logo.svg'), 'theirs')
    await statusPage('remove', 'API')
    expect(existsSync(join(www, 'api.svg'))).toBe(false)
    await statusPage('off')
    expect(readdirSync(www)).toEqual(['logo.svg'])
    await expect(fetch(publicUrl)).rejects.toThrow()
  })
})
