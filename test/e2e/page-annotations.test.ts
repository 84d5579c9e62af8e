// A posted annotation on dashboards, on the page Query, on an incident, and in What changed.
import { expect, it, onTestFinished } from 'vitest'
import { eventually, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

it.skipIf(missing)(`shows a deployment wherever causes are sought ${missing}`, { timeout: 180_000 }, async () => {
  const panels = [{ id: 1, type: 'timeseries', gridPos: { w: 24, h: 8 }, targets: [{ expr: 'vector(1)' }] }]
  const home = new ServerHome({
    config: 'global: { evaluation_interval: 1s }\nrule_files: [rules.yml]',
    files: {
      'rules.yml': 'groups: [{ name: shop, rules: [{ alert: Slow, expr: vector(1) > 0 }] }]',
      'dashboards/shop.json': JSON.stringify({ uid: 'shop', title: 'Shop', panels }),
    },
  })
  const server = await home.start('--web.enable-silences', `--web.dashboards=${home.path}/dashboards`)
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const browser = await startBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } })

  const time = (Math.floor(Date.now() / 60_000) - 10) * 60_000
  const post = (body) =>
    fetch(`${server.url}/api/annotations`, { method: 'POST', body: JSON.stringify({ time, ...body }) })
  await post({ text: 'Deployed <a href="/run/7">2.4</a> <img src=x>', tags: ['shop'] })
  await post({ text: 'Of another dashboard', dashboardUID: 'bank' })
  const shown = 'Deployed 2.4 <img src=x> (shop)'

  const textAtMiddleOfGraph = async (): Promise<string> => {
    const { x, y, width, height } = await page.locator('.u-over').first().boundingBox()
    await page.mouse.move(x + width / 2, y + height / 2, { steps: 2 })
    return page.innerText('body')
  }
  const [from, to] = [time - 300_000, time + 300_000]
  await page.goto(`${server.url}/dashboard?uid=shop&from=${from}&to=${to}`)
  await eventually(textAtMiddleOfGraph).toContain(shown)
  expect(await textAtMiddleOfGraph()).not.toContain('another dashboard')
  await screenshot(page, 'annotation-dashboard')

  const end = new Date(to).toISOString().slice(0, 19).replace('T', ' ')
  await page.goto(`${server.url}/query?g0.expr=vector(1)&g0.tab=graph&g0.range_input=10m&g0.end_input=${end}`)
  await eventually(textAtMiddleOfGraph).toContain(shown)
  await screenshot(page, 'annotation-query')

  await page.goto(`${server.url}/changes`)
  await eventually(() => page.innerText('main')).toContain(shown)
  await screenshot(page, 'annotation-changes')

  const incidents = async () => (await (await fetch(`${server.url}/api/promhive/incidents`)).json()).data.incidents
  await until('the alert fires', async () => (await incidents()).length > 0)
  await page.goto(`${server.url}/incident?id=${(await incidents())[0].id}`)
  await eventually(() => page.innerText('main')).toContain(shown)
  await screenshot(page, 'annotation-incident')
})
