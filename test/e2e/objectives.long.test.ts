// The guide to objectives on an installation of `promhive init`: a check, a rule file, and the form in a real browser.
// SCREENSHOTS=‹directory› saves pictures.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const missing = missingPrograms('chromium')
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 90_000, interval: 500 })

describe.skipIf(missing)(`objectives ${missing}`, { timeout: 300_000 }, () => {
  const { path: cwd, remove } = temporaryDirectory()
  const promhive = async (...args: string[]) => (await promisify(execFile)(node, [program, ...args], { cwd })).stdout
  const pages: string[] = []
  let isShopUp = true
  let url, origin, server

  /** The shop with its exporter, and the pager. */
  async function respond(request, response) {
    if (request.url === '/pager') {
      for (const { status, labels } of (await json(request)).alerts)
        if (status === 'firing' && /Budget|SiteDown/.test(labels.alertname))
          pages.push(`${labels.alertname} ${labels.instance}`)
    } else if (request.url === '/metrics') {
      const seconds = process.uptime()
      response.setHeader('Content-Type', 'text/plain')
      response.write(`requests_total{code="200"} ${seconds * 9_996}\nrequests_total{code="500"} ${seconds * 4}\n`)
    } else if (!isShopUp) response.statusCode = 502
    response.end()
  }
  const peer = createServer((request, response) => void respond(request, response))
  const query = async (text: string) =>
    (await (await fetch(`${url}/api/v1/query?query=${encodeURIComponent(text)}`)).json()).data.result

  beforeAll(async () => {
    await once(peer.listen(0, '127.0.0.1'), 'listening')
    origin = `http://127.0.0.1:${peer.address().port}`
    url = `http://127.0.0.1:${await freePort()}`
    await promhive(
      'init',
      `--webhook=${origin}/pager`,
      '--interval=1s',
      `--ports=${await freePort()}`,
      `--web.listen-address=${new URL(url).host}`,
      `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
    )
    const routes = join(cwd, 'alertmanager.yml')
    writeFileSync(routes, readFileSync(routes, 'utf8').replace(/(group_wait|group_interval): \w+/g, '$1: 1s'))
    await promhive('add', `${origin}/metrics`, '--job=shop')
    // At 99.999 %, one failed check is a fast burn
    await promhive('add', `${origin}/a`, '--name=flaky', '--objective=99,999')
    await promhive(
      'add',
      `${origin}/b`,
      '--name=pages-itself',
      '--objective=99.999%',
      '--down-after=1s',
      '--team=other',
    )
    await promhive('add', `${origin}/c`, '--name=maintained', '--objective=99.999')

    const objective =
      '{ name: search, objective: 99.99, failed: \'requests_total{code="500"}\', total: requests_total }'
    writeFileSync(join(cwd, 'rules/objectives.yml'), `groups: [{ name: shop, objectives: [${objective}] }]`)
    server = new Process('sh', ['-c', 'cd "$0" && exec "$@" start --web.enable-config-api', cwd, node, program])
    const objectives = () => query('promhive_check_objective_ratio').catch(() => [])
    await until('all checks have run', async () => (await objectives()).length === 3, 120_000)
  }, 240_000)

  afterAll(async () => {
    await server?.stop('SIGKILL')
    peer.close().closeAllConnections()
    remove()
  })

  it('pages for a check that keeps failing briefly, unless its outages page or are maintenance', async () => {
    const silence = ['instance=maintained', '--maintenance', '--comment=update', '--author=ann']
    await promhive('amtool', 'silence', 'add', ...silence, `--alertmanager.url=${url}/alertmanager`)
    for (let i = 0; i < 2; i++) {
      isShopUp = false
      await sleep(6_000)
      isShopUp = true
      await sleep(6_000)
    }
    await eventually(() => pages).toContain('DowntimeBudgetBurnsFast flaky')
    await sleep(20_000)
    expect(new Set(pages)).toEqual(new Set(['DowntimeBudgetBurnsFast flaky', 'SiteDown pages-itself']))
    expect(await query('count_over_time(promhive_check_downtime_seconds{instance="maintained"}[1h])')).toEqual([])
  })

  it('checks, prints, backtests and reports them', async () => {
    expect(await promhive('list')).toMatch(/flaky .*--objective=99.999/)
    expect(await promhive('check')).not.toContain('FAILED')
    writeFileSync(join(cwd, 'printed.yml'), await promhive('rules', 'DowntimeBudgetBurnsFast', 'ErrorBudgetBurnsFast'))
    const backtest = await promhive('tool', 'backtest', 'printed.yml', '--last=10m', `--url=${url}`)
    expect(backtest).toMatch(/DowntimeBudgetBurnsFast +1 [^]*ErrorBudgetBurnsFast +0 /)
    await eventually(() => promhive('report', `--url=${url}`)).toMatch(
      /flaky .*99.999 %, missed[^]*search .*99.9(59|6) % .*missed/,
    )
  })

  it('adds, changes and deletes one on the page', async () => {
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await (await browser.newContext({ viewport: { width: 1280, height: 900 } })).newPage()
    async function look(name: string): Promise<void> {
      for (const [width, colorScheme] of [
        [390, 'dark'],
        [1280, 'light'],
      ]) {
        await page.setViewportSize({ width, height: 900 })
        await page.emulateMedia({ colorScheme })
        await eventually(() => page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
        await screenshot(page, `${name}-${width}`)
      }
      await expectAccessible(page)
    }
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click()

    await page.goto(`${url}/availability`)
    await press('Add an objective for requests')
    await page.getByLabel('Name').fill('checkout')
    await page.getByLabel('Counter of all requests').fill('sum(rate(requests_total[5m]))')
    await page.getByLabel('Counter of failed requests').fill('requests_total{code="500"}')
    await press('Save')
    await page.getByText('"total" must be a counter').waitFor()
    await look('objective-refused')

    await page.getByLabel('Counter of all requests').fill('request_total')
    await press('Save')
    await page.getByText('has no samples in the last five minutes').waitFor()
    await page.getByLabel('Counter of all requests').fill('requests_total')
    await page.getByLabel('Team that gets its alerts').fill('shop')
    await press('Save')
    const row = page.getByRole('row', { name: /checkout/ })
    await row.getByText('objective 99.9 %').waitFor()

    await press('Edit checkout')
    await page.getByLabel('Requests that must succeed').fill('99,5 %')
    await press('Save')
    await row.getByText('objective 99.5 %').waitFor()
    await eventually(() => page.reload().then(() => row.textContent())).toMatch(/team shop.*99.9 % left/)
    await look('objectives')

    await press('Edit checkout')
    await press('Delete')
    await press('Delete the objective')
    await row.getByText('removed').waitFor()
  })
})
