// The manual in a browser and without one, behind a path prefix, and for a user who is only a tenant.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { heartbeatRules } from '../../src/cli/init/starter-rules.ts'
import { bearer, tokenLine } from '../support/access/guarded.ts'
import { eventually, expectAccessible, startBrowser } from '../support/browser.ts'
import { freePort, missingPrograms } from '../support/processes.ts'
import { root, ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const files = {
  'rules.yml': heartbeatRules,
  'am.yml': JSON.stringify({ route: { receiver: 'team' }, receivers: [{ name: 'team' }] }),
  'access.yml': JSON.stringify({
    scope_label: 'team',
    tokens: [tokenLine('admin'), tokenLine('tenant')],
    grants: [
      { tokens: ['admin'], may: ['admin'] },
      { tokens: ['tenant'], may: ['read'], scope: ['shop'] },
    ],
  }),
}

describe.skipIf(missing !== '')(`the manual ${missing}`, { timeout: 120_000 }, () => {
  const urls = { server: '', alertmanager: '' }
  let home, server, browser, page, problems

  beforeAll(async () => {
    browser = await startBrowser()
    const listen = `127.0.0.1:${await freePort()}`
    const alertmanager = `127.0.0.1:${await freePort()}`
    urls.server = `http://${listen}/some/prefix`
    urls.alertmanager = `http://${alertmanager}/am`

    const config = JSON.stringify({ global: { evaluation_interval: '1s' }, rule_files: ['rules.yml'] })
    home = new ServerHome({ config, files, listen, flags: ['--storage.workers=1', '--web.enable-lifecycle'] })
    server = await home.start(
      `--web.external-url=${urls.server}/`,
      `--web.access.file=${join(home.path, 'access.yml')}`,
      `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
      `--alertmanager.web.listen-address=${alertmanager}`,
      `--alertmanager.web.external-url=${urls.alertmanager}`,
    )
  }, 300_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop('SIGKILL')
    home?.remove()
  })
  beforeEach(async () => {
    page = await browser.newPage({ extraHTTPHeaders: bearer('tenant'), viewport: { width: 1440, height: 700 } })
    problems = []
    page.on('pageerror', (error) => problems.push(error))
    page.on('console', (message) => message.text().includes('Content Security Policy') && problems.push(message.text()))
  })
  afterEach(async () => {
    await page.close()
    expect(problems).toEqual([])
  })

  const expectInView = (anchor) =>
    eventually(() =>
      page.locator(`#${anchor}`).evaluate((heading) => {
        const { left, bottom } = heading.getBoundingClientRect()
        return heading.contains(document.elementFromPoint(left + 5, bottom - 10))
      }),
    ).toBe(true)

  it.each(['server', 'alertmanager'])('the %s gives text to curl, after a login', async (program) => {
    const get = (path) => fetch(`${urls[program]}/${path}`, { headers: bearer('tenant') })
    const text = async (path) => (await get(path)).text()

    expect(await text('manual/')).toContain('(manual?page=runbook)')
    expect(await text('manual?page=migration')).toMatch(/^# Migration/)
    expect(await text('manual?page=reference/alerts')).toContain('[#hivetargetslost](manual?page=runbook#')
    expect((await get('manual?page=none')).status).toBe(404)
    expect((await get('manual?page=../../../../README')).status).toBe(404)
    expect((await fetch(`${urls[program]}/manual/search.json`)).status).toBe(401)

    const example = 'examples/redis-exporter/rules.yml'
    expect(await text('manual?page=examples/redis-exporter')).toContain(`(manual/files/${example})`)
    const file = await get(`manual/files/${example}`)
    expect(file.headers.get('content-type')).toBe('text/plain; charset=utf-8')
    expect(await file.text()).toBe(readFileSync(join(root, example), 'utf8'))
  })

  it('loads nothing until "Go to" searches it', async () => {
    const requests = []
    page.on('request', (request) => requests.push(request.url()))
    await page.goto(`${urls.server}/targets`)
    await page.getByRole('button', { name: 'Go to' }).click()
    await page.getByRole('option', { name: 'Overview' }).waitFor()
    // manual-topics has only the addresses to which notices link
    expect(requests.filter((url) => /manual(?!-topics)|search-index/.test(url))).toEqual([])

    await page.keyboard.type('editing dashboards')
    await page.getByRole('option', { name: 'Web application: Editing dashboards' }).click()
    await expectInView('editing-dashboards')

    const image = page.locator('article img').first()
    await image.scrollIntoViewIfNeeded()
    await eventually(() => image.evaluate(({ naturalWidth }) => naturalWidth)).toBeGreaterThan(0)
  })

  it('can be searched and browsed on a phone', async () => {
    await page.setViewportSize({ width: 390, height: 700 })
    await page.goto(`${urls.alertmanager}/manual`)
    await page.getByRole('searchbox').pressSequentially('drafting alert')
    await page.getByRole('link', { name: 'Web application: Drafting an alert' }).click()
    await expectInView('drafting-an-alert')

    await page.goBack()
    await eventually(() => page.getByRole('searchbox').inputValue()).toBe('drafting alert')

    await page.getByRole('button', { name: 'Contents' }).click()
    await page.getByRole('group', { name: 'Operate' }).getByRole('link', { name: 'Upgrades' }).click()
    await eventually(() => page.title()).toMatch(/^Upgrades – Manual/)
    await expectAccessible(page)

    await page.goto(`${urls.alertmanager}/manual?page=none`)
    await page.getByText('has no such page').waitFor()
  })

  it.each([
    { former: 'reference/alerts#hivetargetslost', present: 'runbook#targets-are-lost' },
    { former: 'reference/alerts#blindspot-1', present: 'reference/alerts#blindspot' },
  ])('leads from the former address $former to its text', async ({ former, present }) => {
    await page.goto(`${urls.server}/manual?page=${former}`)

    await expectInView(present.split('#')[1])
    expect(page.url()).toBe(`${urls.server}/manual?page=${present}`)
  })

  it('opens at the section that an alert or a notice names', async () => {
    const headers = bearer('admin')
    await page.setExtraHTTPHeaders(headers)
    const alerts = async () => (await (await fetch(`${urls.server}/api/v1/alerts`, { headers })).json()).data.alerts
    await eventually(alerts).toHaveLength(1)
    home.write('rules.yml', 'groups: 1')
    await fetch(`${urls.server}/-/reload`, { method: 'POST', headers })

    await page.goto((await alerts())[0].annotations.runbook_url)
    await expectInView('the-heartbeat-has-stopped')

    await page.getByRole('status').getByRole('link', { name: 'Manual' }).click()
    await expectInView('a-reload-has-failed')
  })
})
