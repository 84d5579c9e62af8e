// A new user sets up a container's volume with `init`, and then uses only the browser: adds one check of each kind,
// breaks it, and reads the cause. SCREENSHOTS=‹directory› saves pictures.
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { createServer } from 'node:tls'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { serverCertificate, serverKey } from '../support/certificates.ts'
import { Exporter } from '../support/exporter.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { newVolume } from '../support/containers/volume.ts'

const missing = process.platform === 'linux' ? missingPrograms('chromium') : 'skipped: needs Linux'
const password = 'correct horse'
const widths = [1280, 390]

const startMachine = (port = 0) =>
  Exporter.start(
    (_, response) => response.writeHead(200, { 'Content-Type': 'text/plain' }).end('node_boot_time_seconds 1\n'),
    port,
  )

describe.skipIf(missing !== '')(`adding targets in the browser ${missing}`, { timeout: 120_000 }, () => {
  let volume, browser, page, shop, database, machine, machinePort, mail, pager, cronCommand
  let shopPage = 'Add to <cart>'
  const summaries = []

  const dialog = () => page.getByRole('dialog')
  const button = (name) => dialog().getByRole('button', { name, exact: true })
  const addedRow = (name) =>
    page.locator('section', { hasText: 'Added targets' }).getByRole('listitem').filter({ hasText: name })
  /** Reloads the page until it has the text, which is quicker than its own refresh. */
  const expectAfterReload = (locator, pattern) =>
    expect
      .poll(
        async () => {
          await page.reload()
          await locator.waitFor()
          await page.waitForLoadState('networkidle', { timeout: 1_000 }).catch(() => {})
          return locator.innerText()
        },
        { timeout: 40_000 },
      )
      .toMatch(pattern)

  async function pictures(name) {
    if (process.env['SCREENSHOTS'] === undefined) return
    const original = page.viewportSize()
    for (const width of widths) {
      for (const colorScheme of ['dark', 'light']) {
        await page.setViewportSize({ width, height: width > 400 ? 1100 : 1500 })
        await page.emulateMedia({ colorScheme })
        await page.waitForTimeout(500)
        await screenshot(page, `targets-${name}-${width}-${colorScheme}`)
      }
    }
    await page.setViewportSize(original)
  }

  /** Opens the dialog, and tries a target. `options` has values by label; true ticks a box. */
  async function tryNew(target, options) {
    await page.getByRole('button', { name: 'Add', exact: true }).click()
    await dialog().getByLabel('Host or URL').fill(target)
    await dialog().getByText('Options').click()
    for (const [label, value] of Object.entries(options)) {
      const input = dialog().getByLabel(label)
      await (value === true ? input.check() : input.fill(value))
    }
    await button('Try').click()
  }

  beforeAll(async () => {
    shop = await Exporter.start((_, response) => response.end(shopPage))
    database = await Exporter.start((_, response) => response.end())
    machine = await startMachine()
    machinePort = machine.address.split(':')[1]
    mail = createServer({ cert: serverCertificate, key: serverKey }, (socket) => socket.on('error', () => {}).resume())
    await once(mail.listen(0, '127.0.0.1'), 'listening')
    pager = await Exporter.start(async (request, response) => {
      for (const { annotations } of JSON.parse(await text(request)).alerts) summaries.push(annotations.summary)
      response.end()
    })

    volume = await newVolume()
    await volume.init(password, `--webhook=http://${pager.address}`, '--no-test', '--interval=1s', '--down-after=2s')
    await volume.start()
    browser = await startBrowser()
    page = await browser.newPage({ extraHTTPHeaders: { Authorization: `Basic ${btoa(`admin:${password}`)}` } })
  }, 180_000)

  afterAll(async () => {
    await browser?.close()
    await volume?.remove()
    mail?.close()
    await Promise.all([shop, database, machine, pager].map((server) => server?.stop()))
  })

  it('leads from the overview to the form', async () => {
    await page.goto(volume.url)
    await page.getByText('Add a machine, a web site or another check').getByRole('link').click()
    await page.getByRole('button', { name: 'Add', exact: true }).click()
    await dialog().getByText('cron://backup').waitFor()
    await pictures('empty')
    await button('Cancel').click()
  })

  it('shows the result of a try, and offers to save only what was tried', async () => {
    await tryNew(`http://${shop.address}`, { 'must contain': 'Add to basket' })
    await eventually(() => dialog().getByRole('alert').innerText()).toContain('text missing')
    await button('Save anyway').waitFor()
    // A second Enter tries again, and saves nothing
    const retried = page.waitForResponse(/added_targets\/try/)
    await dialog().getByLabel('must contain').press('Enter')
    await retried
    await button('Save anyway').waitFor()
    expect(await volume.run('list')).not.toContain(shop.address)
    await expectAccessible(page)
    await pictures('failed-try')

    await dialog().getByLabel('must contain').fill('to <cart>')
    await button('Try').click()
    await button('Save').click()
    await eventually(() => addedRow(shop.address).innerText()).toContain('contains “to <cart>”')
  })

  it('says at the try that a target exists, and offers to change it', async () => {
    await tryNew(`http://${shop.address}`, { 'Expected status': '200 to 299' })
    await dialog().getByText(`http://${shop.address} is already monitored, with other options.`).waitFor()
    expect(await dialog().innerText()).not.toMatch(/Save|\.yml/)
    await pictures('duplicate')

    await button('Change that one').click()
    await button('Try').click()
    await button('Save').click()
    await eventually(() => addedRow(shop.address).innerText()).toContain('contains “to <cart>”, status 200-299')
  })

  it('adds the other kinds on a phone', async () => {
    await page.setViewportSize({ width: 390, height: 800 })
    const targets = {
      web1: [machine.address, {}],
      db1: [`tcp://${database.address}`, {}],
      mail: [`tls://127.0.0.1:${mail.address().port}`, { 'any certificate': true }],
      router: ['ping://127.0.0.1', {}],
    }
    for (const [Name, [target, options]] of Object.entries(targets)) {
      await tryNew(target, { Name, ...options })
      // A machine without a ping program fails that try
      await button(Name === 'router' ? /^Save/ : 'Save').click()
      await addedRow(Name).waitFor()
    }

    await tryNew('cron://backup', { 'Runs every': '1d' })
    await button('Save').click()
    cronCommand = await dialog().locator('pre').innerText()
    await pictures('cron')
    await button('Done').click()
    await expectAfterReload(addedRow('backup'), /Waiting/)
    for (const name of ['web1', 'db1', 'mail', shop.address]) await expectAfterReload(addedRow(name), /^\s*Up/)
  })

  it('names the cause of each failure, on the pages and to the pager', async () => {
    shopPage = 'Closed'
    await Promise.all([database.stop(), machine.stop()])
    const [, token, reportUrl] = /token=(\w+).* '?(http[^']+)/.exec(cronCommand)
    await fetch(reportUrl, { method: 'POST', body: new URLSearchParams({ token, exit_code: '2' }) })

    await page.getByRole('button', { name: 'Change mail' }).click()
    await dialog().getByLabel('any certificate').uncheck()
    await button('Try').click()
    await button('Save anyway').click()
    await dialog().waitFor({ state: 'detached' })

    const causes = { [shop.address]: /text missing/, db1: /refused/, mail: /certificate/, backup: /exit code 2/ }
    for (const [name, cause] of Object.entries({ ...causes, web1: /refused/ }))
      await expectAfterReload(
        addedRow(name).filter({ has: page.getByRole('button') }),
        new RegExp(`Down[^]*${cause.source}`),
      )
    await page.getByRole('link', { name: '5 targets or checks are down' }).waitFor()
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390)
    await expectAccessible(page)
    await pictures('list')

    // Counts, filters and rows agree
    const poolRows = page.locator('main li[data-state]').filter({ hasText: 'took' })
    const failing = new RegExp([...Object.keys(causes), 'web1'].join('|'))
    await page.getByRole('button', { name: /^Down\s*5$/ }).click()
    await eventually(() => poolRows.allInnerTexts()).toEqual(Array(5).fill(expect.stringMatching(/^\s*(Site d|D)own/)))
    await pictures('down')
    await page.goto(`${volume.url}/targets?health=up`)
    const upCount = async () => Number(/\d+/.exec(await page.getByRole('button', { name: /^Up\s*\d/ }).innerText()))
    await poolRows.first().waitFor()
    expect(await poolRows.count()).toBe(await upCount())
    expect((await poolRows.allInnerTexts()).join()).not.toMatch(failing)

    await page.goto(`${volume.url}/overview`)
    const rows = page.getByRole('region', { name: 'Checks', exact: true }).getByRole('listitem')
    for (const [name, cause] of Object.entries(causes))
      await eventually(() => rows.filter({ hasText: name }).innerText()).toMatch(cause)
    await rows.last().scrollIntoViewIfNeeded()
    await pictures('overview')

    await until(
      'the pager has a cause',
      () => summaries.some((summary) => /text missing|exit code|refused/.test(summary)),
      90_000,
    )
  })

  it('has all kinds on the dashboard', async () => {
    await page.setViewportSize({ width: 390, height: 2000 })
    await page.goto(`${volume.url}/dashboard?uid=promhive-sites&from=now-5m`)
    await panelsSettled(page)
    for (const title of ['State', 'Availability']) {
      const panel = await page.locator('[data-panel]', { hasText: title }).innerText()
      for (const name of [shop.address, 'db1', 'mail', 'backup']) expect(panel).toContain(name)
      expect(panel).not.toContain('http://')
    }
    await pictures('dashboard')

    await page.goto(`${volume.url}/dashboard?uid=promhive-sites&from=now-5m&var-instance=cron://backup`)
    await page.setViewportSize({ width: 1280, height: 2000 })
    await panelsSettled(page)
    await page.getByText('No certificate was seen').waitFor()
    expect((await page.locator('[data-panel]').allInnerTexts()).join()).not.toMatch(/No data|db1|mail/)
    await pictures('empty-panels')
  })

  it('keeps the settings and the history of a check through a rename, and shows no twin', async () => {
    const change = async (name, edit) => {
      await page.goto(`${volume.url}/targets`)
      await page.getByRole('button', { name: `Change ${name}` }).click()
      await edit()
      await button('Try').click()
      await button('Save').click()
      await dialog().waitFor({ state: 'detached' })
    }
    shopPage = 'Add to <cart>'
    await change(`http://${shop.address}`, async () => {
      await dialog().getByText('When it alerts').click()
      await dialog().getByLabel('Is behind').fill('router')
      await dialog().getByLabel('Severity').selectOption('warning')
      await expectAccessible(page)
      await pictures('settings')
    })
    await change(`http://${shop.address}`, () => dialog().getByLabel('Name').fill('store'))
    expect(await volume.run('list')).toMatch(/^store .*--severity=warning --behind=router/m)

    await page.goto(`${volume.url}/overview`)
    const checks = page.getByRole('region', { name: 'Checks', exact: true })
    await expectAfterReload(checks, new RegExp(`^(?![^]*${shop.address})[^]*store`))

    // It has been up all the time under its new name
    await page.goto(`${volume.url}/dashboard?uid=promhive-sites&from=now-15m&var-instance=store`)
    await panelsSettled(page)
    expect(await page.locator('[data-panel]', { hasText: 'Availability' }).innerText()).toMatch(
      /store .*unknown\s+\d\d?(\.\d+)?\s*%/,
    )
    await pictures('renamed')

    // All samples of this young server may be in the last step of a long range
    await page.goto(`${volume.url}/dashboard?uid=promhive-sites&from=now-30d&var-instance=store`)
    await panelsSettled(page)
    for (const name of ['Causes of failures', 'Successful probes', 'Response time'])
      await eventually(() => page.getByRole('region', { name }).innerText()).toMatch(/store/)
  })

  it('shows no twin of a check or a machine with a new job', async () => {
    machine = await startMachine(Number(machinePort))
    for (const name of ['mail', 'web1']) {
      await page.goto(`${volume.url}/targets`)
      await page.getByRole('button', { name: `Change ${name}` }).click()
      await dialog().getByLabel('Label "job"').fill('office')
      await button('Try').click()
      await button(/^Save/).click()
      await dialog().waitFor({ state: 'detached' })
    }
    await expectAfterReload(page.locator('main'), /office[^]*office[^]*took[^]*office[^]*took/)

    await page.goto(`${volume.url}/overview`)
    for (const [region, name] of Object.entries({ Checks: 'mail', Machines: 'web1' })) {
      const section = page.getByRole('region', { name: region, exact: true })
      await expectAfterReload(section, new RegExp(`^(?![^]*(No data|job=))[^]*${name}`))
      expect(await section.getByRole('link', { name }).count()).toBe(1)
    }
  })

  it('removes a check, also from the overview', async () => {
    await page.goto(`${volume.url}/targets`)
    await page.getByRole('button', { name: 'Remove db1' }).click()
    await button('Remove').click()
    await page.getByRole('button', { name: 'Remove db1' }).waitFor({ state: 'detached' })
    expect(await volume.run('list')).not.toContain('db1')

    await page.goto(`${volume.url}/overview`)
    await expectAfterReload(page.getByRole('region', { name: 'Checks', exact: true }), /^(?![^]*db1)[^]*mail/)
  })
})
