// Receivers in a real browser: posted alerts, a failure and its repair, and tests by mail and to a receiver that hangs.
// SCREENSHOTS=‹directory› saves pictures.
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { SMTPServer } from 'smtp-server'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const routes = (pager: string, hanging: string, smtpPort: number) => `
route:
  receiver: pager
  group_by: [alertname]
  group_wait: 0s
  group_interval: 1h
  routes:
    - { matchers: [team=shop], receiver: pager, continue: true }
    - { matchers: [team=shop], receiver: nobody-else }
    - { matchers: [team=office], receiver: office }
    - { matchers: [team=slow], receiver: hanging }
receivers:
  - { name: pager, webhook_configs: [{ url: 'http://${pager}/' }] }
  - { name: hanging, webhook_configs: [{ url: 'http://${hanging}/' }] }
  - name: nobody-else
  - name: office
    email_configs:
      - to: '{{ .CommonLabels.team }}@example.org'
        from: promhive@example.org
        smarthost: 127.0.0.1:${smtpPort}
        require_tls: false
`

describe.skipIf(missing !== '')(`receivers in the browser ${missing}`, { timeout: 90_000 }, () => {
  let home, server, browser, page, pager, hanging, smtp, alertmanagerUrl
  let pagerStatus = 401
  const mails = []

  const main = () => page.innerText('main')
  const receiver = (name) => page.getByRole('listitem').filter({ has: page.getByText(name, { exact: true }) })
  async function sendTest(name) {
    await receiver(name).getByRole('button', { name: 'Send a test' }).click()
    const outcome = receiver(name)
      .getByRole('status')
      .filter({ hasText: /The test|Write/ })
    return outcome.innerText({ timeout: 30_000 })
  }

  beforeAll(async () => {
    pager = await Exporter.start((_, response) => response.writeHead(pagerStatus).end())
    hanging = await Exporter.start(() => {})
    smtp = new SMTPServer({
      disabledCommands: ['AUTH', 'STARTTLS'],
      disableReverseLookup: true,
      onData: (stream, { envelope }, done) =>
        void text(stream).then((message) => {
          mails.push({ to: envelope.rcptTo.map(({ address }) => address), message })
          done()
        }),
    })
    await once(smtp.listen(0, '127.0.0.1'), 'listening')

    const files = { 'alertmanager.yml': routes(pager.address, hanging.address, smtp.server.address().port) }
    home = new ServerHome({ config: '', files })
    alertmanagerUrl = `http://127.0.0.1:${await freePort()}`
    server = await home.start(
      `--alertmanager.config.file=${home.path}/alertmanager.yml`,
      `--alertmanager.web.listen-address=${new URL(alertmanagerUrl).host}`,
      '--web.enable-silences',
    )
    browser = await startBrowser()
    page = await browser.newPage()
  }, 120_000)

  afterAll(async () => {
    await browser?.close()
    await server?.stop()
    home?.remove()
    smtp?.close()
    await Promise.all([pager?.stop(), hanging?.stop()])
  })

  it('lists and counts posted alerts, with the receivers that notify', async () => {
    const alerts = ['BackupFailed', 'DiskGone'].map((alertname) => ({
      labels: { alertname, severity: 'critical', team: 'shop' },
      annotations: { summary: 'Posted by a script' },
    }))
    const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(alerts) }
    expect((await fetch(`${alertmanagerUrl}/api/v2/alerts`, request)).status).toBe(200)

    for (const path of ['overview', 'alerts']) {
      await page.goto(`${server.url}/${path}`)
      const row = page.getByRole('listitem').filter({ hasText: 'BackupFailed Posted by a script' })
      await eventually(() => row.innerText()).toMatch(/Receiver:\s+pager(?!,)/)
      await row.getByRole('button', { name: 'Acknowledge' }).waitFor()
      await page.getByRole('link', { name: '2 firing alerts' }).waitFor()
      await eventually(main).toContain('pager/webhook cannot be reached')
      expect(await main()).toMatch(path === 'overview' ? /2 alerts firing/ : /Firing\s*2/)
      expect(await main()).not.toMatch(/nobody-else|Nothing is firing|NaN/)
      await expectAccessible(page)
      await screenshot(page, `receivers-${path}`)
    }

    await page.getByRole('link', { name: 'BackupFailed' }).click()
    await eventually(main).toMatch(/Posted by a script[^]*Receiver\s+pager(?!,)/)
    await screenshot(page, 'receivers-alert')
  })

  it('no longer says that a receiver cannot be reached after a successful test', async () => {
    pagerStatus = 200
    await page.goto(`${server.url}/notifications?view=receivers`)
    expect(await sendTest('pager')).toContain('The test was sent.')

    for (const path of ['overview', 'alerts', 'notifications']) {
      await Promise.all([page.waitForResponse(/promhive\/deliveries/), page.goto(`${server.url}/${path}`)])
      // The notifications themselves are still lost
      await eventually(main).toContain('Failed to notify pager/webhook')
      await page.waitForLoadState('networkidle')
      expect(await main()).not.toContain('cannot be reached')
    }
  })

  it('sends a test by mail, with labels as they are written in rules', async () => {
    await page.goto(`${server.url}/notifications?view=receivers`)
    await receiver('office').getByText('Labels of the test').click()
    await receiver('office').getByRole('textbox').fill('severity="critical", team="a"')
    expect(await sendTest('office')).toContain('The test was sent.')
    expect(mails).toEqual([
      { to: ['a@example.org'], message: expect.stringMatching(/^Subject: .*TestNotification critical a/m) },
    ])
  })

  it('says that a receiver has not responded', async () => {
    expect(await sendTest('hanging')).toMatch(/The test has failed.*no response within 15s$/)
    await screenshot(page, 'receivers-tests')
  })

  it('marks a receiver without integrations in the routes', async () => {
    await page.goto(`${server.url}/notifications?view=route&labels=team=shop`)
    await eventually(async () => (await main()).match(/\S+(?= has no integrations)/g)).toEqual([
      'nobody-else',
      'nobody-else',
    ])
    await expectAccessible(page)
    await screenshot(page, 'receivers-routing')
  })
})
