// "What changed" on real servers: in a tenant's scope on a hive, beside the previous release, and in a browser.
import { describe, expect, it, onTestFinished } from 'vitest'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { boxInView, eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, ServerHome } from '../support/server.ts'

const minuteMs = 60_000
const endMs = Date.now()
const startMs = endMs - 4 * minuteMs
const range = { start: String(startMs / 1000), end: String(endMs / 1000) }

/** Has a sample every 30 s for 35 minutes. The levels of a counter are its rates. */
function series(labels: Record<string, string>, before: number, during: number) {
  const isCounter = /_(total|sum|count)$/.test(labels.__name__)
  let total = 0
  const samples = Array.from({ length: 70 }, (_, k) => {
    const timeMs = endMs - (69 - k) * 30_000
    const level = timeMs > startMs ? during : before
    return [isCounter ? (total += 30 * level) : level, timeMs]
  })
  return { labels: Object.entries({ instance: 'web1:80', job: 'shop', ...labels }), samples }
}

const seriesOf = (labels = {}) => [
  ...Array.from({ length: 8 }, (_, i) => series({ ...labels, __name__: 'cpu_seconds_total', cpu: `${i}` }, 0.02, 0.95)),
  series({ ...labels, __name__: 'wait_seconds_sum' }, 1, 8),
  series({ ...labels, __name__: 'wait_seconds_count' }, 10, 10),
  series({ ...labels, __name__: 'steady' }, 5, 5),
  series({ ...labels, __name__: 'queue', instance: 'db1:80', job: 'db' }, 10, 20),
]
const expected = [
  ['cpu_seconds_total', expect.closeTo(0.02), expect.closeTo(0.95), 8],
  ['wait_seconds', expect.closeTo(0.1), expect.closeTo(0.8), undefined],
  ['queue', 10, 20, undefined],
]

async function changes(url: string, form = {}, headers = {}) {
  const search = new URLSearchParams({ ...range, group: 'true', ...form })
  return (await fetch(`${url}/api/promhive/changes?${search}`, { headers })).json()
}
const rowsOf = ({ data }) =>
  data.result.map(({ metric, before, during, group }) => [metric.__name__, before, during, group?.series])

describe.skipIf(natsMissing)(`a hive ${natsMissing}`, { timeout: 240_000 }, () => {
  it("compares only a tenant's series, has the limits of a query, and warns of missing shards", async () => {
    const access = {
      scope_label: 'tenant_id',
      tokens: [tokenLine('shop')],
      grants: [{ tokens: ['shop'], may: ['read'], scope: ['shop'] }],
    }
    const hive = await startGuarded({ access, nodes: 2, workers: 2, flags: ['--enable-feature=query-cost'] })
    onTestFinished(() => hive.stop())
    const url = hive.nodes[0].server
    const headers = { ...bearer('admin'), 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    const body = compressed(encodeV1(['shop', 'bank'].flatMap((tenant_id) => seriesOf({ tenant_id }))))
    expect((await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)

    const ask = (form = {}) => changes(url, form, bearer('shop'))
    const own = await ask()
    expect([rowsOf(own), own.data.compared]).toEqual([expected, 12])
    expect((await ask({ 'match[]': '{tenant_id="bank"}' })).data).toMatchObject({ result: [], compared: 0 })

    expect((await ask({ max_series: '5' })).error).toMatch(/too many series/)
    expect((await ask({ max_samples_read: '100' })).error).toMatch(/too many samples/)
    for (const [name, value] of Object.entries({
      start: String(endMs / 1000 + 3_600),
      end: range.start,
      baseline: '0',
      'match[]': '{job=""}',
      limit: '-1',
      group: 'some',
    }))
      expect((await ask({ [name]: value })).error).toContain(`invalid parameter "${name}"`)

    const buckets = ['1', '2', '3'].map((le) =>
      series({ __name__: 'wait_seconds_bucket', le, tenant_id: 'shop' }, 1, 1),
    )
    await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body: compressed(encodeV1(buckets)) })
    const limited = await ask({ max_series: '12' })
    expect([rowsOf(limited), limited.warnings]).toEqual([expected, [expect.stringContaining('buckets')]])

    await hive.nodes[1].process.stop('SIGKILL')
    await expect
      .poll(async () => (await ask({ partial_response: 'true' })).warnings?.join(), { timeout: 120_000 })
      .toMatch(/partial response/)
    expect((await ask()).error).toContain('partial_response=true')
  })
})

it.skipIf(missingPrograms('chromium'))('is on the command line and on the pages', { timeout: 240_000 }, async () => {
  const rules = { groups: [{ name: 'g', interval: '1s', rules: [{ alert: 'Up', expr: 'steady > 1' }] }] }
  const home = new ServerHome({ config: 'rule_files: [rules.yml]', files: { 'rules.yml': JSON.stringify(rules) } })
  const server = await home.start('--web.enable-remote-write-receiver', '--storage.workers=1')
  const browser = await startBrowser()
  onTestFinished(async () => {
    await Promise.all([browser.close(), server.stop('SIGKILL')])
    home.remove()
  })
  expect(await write(server, seriesOf())).toBe(204)

  const times = [`--start=${range.start}`, `--end=${range.end}`]
  const tool = new Process(node, [program, 'tool', 'query', 'changes', ...times, '--match={job="db"}', server.url])
  expect([await tool.exited, tool.log.trim()]).toEqual([
    0,
    '10.0  queue{instance="db1:80", job="db"} rose from 10 to 20',
  ])

  const incident = await until('the alert fires', async () => {
    const { data } = await (await fetch(`${server.url}/api/promhive/incidents`)).json()
    return data.incidents[0]
  })
  const page = await browser.newPage({ viewport: { width: 1366, height: 900 } })
  await page.goto(`${server.url}/incident?id=${incident.id}`)
  const card = page.getByRole('region', { name: 'What changed' })
  const names = () => card.getByRole('link').allInnerTexts()
  await eventually(names).toEqual(['cpu_seconds_total', 'wait_seconds'])
  expect(await card.innerText()).toMatch(/The rate rose from 2% to 95% at about [\d: -]+, and 7 similar series/)
  await card.getByRole('button', { name: 'Everything' }).click()
  await eventually(names).toContain('queue')
  await expectAccessible(page)
  await screenshot(page, 'changes-of-incident', { fullPage: true })

  await page.goto(`${server.url}/alert?alertname=Up&instance=web1:80&job=shop`)
  await eventually(names).toEqual(['cpu_seconds_total', 'wait_seconds'])

  await page.goto(`${server.url}/query?g0.expr=queue&g0.tab=graph&g0.range_input=20m`)
  const { x, y, width } = await boxInView(page.locator('.u-over'))
  await page.mouse.move(x + width * 0.5, y + 40)
  await page.mouse.down()
  await page.mouse.move(x + width * 0.95, y + 40, { steps: 4 })
  await page.mouse.up()
  const offer = page.getByRole('link', { name: /^What changed from/ })
  await offer.waitFor()
  await screenshot(page, 'changes-offer')
  await offer.click()
  await eventually(() => page.innerText('main')).toMatch(/queue\s+Rose from 10 to/)

  await page.goto(`${server.url}/changes?from=${startMs}&to=${endMs}`)
  await page.getByLabel('Series to compare').fill('steady')
  await page.keyboard.press('Enter')
  await eventually(() => page.innerText('main')).toContain('Nothing stands out among 1 series')
})
