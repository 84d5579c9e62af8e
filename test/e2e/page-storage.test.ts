// The page Storage and its API on a real server, beside `du` and `df`.
import { execFileSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms } from '../support/processes.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const missing = missingPrograms('chromium')
const dayMs = 86_400_000
const minTime = Date.now() - 3 * dayMs
const rulesText = `rules:
  - { match: shop_seconds, time: 12h }
  - { match: '{job="shopp"}', time: 1y }
  - { time: 30d }`

describe.skipIf(missing)(`the page Storage ${missing}`, { timeout: 120_000 }, () => {
  let browser, guarded, url, data, block
  beforeAll(async () => {
    browser = await startBrowser()
    guarded = await startGuarded({
      access: {
        scope_label: 'team',
        tokens: [tokenLine('user')],
        grants: [{ tokens: ['user'], may: ['read'], scope: ['shop'] }],
      },
      flags: ['--storage.tsdb.retention.time=10y', '--storage.tsdb.retention.size=50MB'],
      prepare(home) {
        data = home.dataDirectory
        mkdirSync(`${data}/snapshots/old`, { recursive: true })
        const samples = Array.from({ length: (2 * dayMs) / 15_000 }, (_, i) => [minTime + i * 15_000, i / 100])
        const rows = ['shop', 'blog'].map((team) => ({
          labels: { __name__: `${team}_seconds`, job: team, team },
          samples,
        }))
        block = `${data}/${writeBlock(nodeDisk(), data, rows, { minTime, maxTime: minTime + 2 * dayMs }).ulid}`
        execFileSync('cp', ['-al', block, `${data}/snapshots/old`])
        symlinkSync(data, `${data}/snapshots/loop`)
      },
    })
    url = guarded.nodes[0].server
  }, 120_000)
  afterAll(() => Promise.all([browser?.close(), guarded?.stop()]))

  const get = (path, token) => fetch(`${url}/api/promhive/${path}`, { headers: bearer(token) })
  const usage = async () => (await (await get('storage', 'admin')).json()).data
  const numbersOf = (command, ...args) =>
    String(execFileSync(command, ['-B1', ...args]))
      .match(/\d+/g)
      .map(Number)
  const du = (path) => numbersOf('du', '-s', path)[0]
  async function open(token) {
    const page = await browser.newPage({ extraHTTPHeaders: bearer(token) })
    await page.goto(`${url}/tsdb-status`)
    await eventually(() => page.innerText('main')).toContain('shop_seconds')
    return page
  }

  it('agrees with du and df', async () => {
    await eventually(
      async () => Object.values((await usage()).directory.bytes).reduce((a, b) => a + b) - du(data),
    ).toBe(0)
    const { directory, disk, oldestMs } = await usage()
    expect([directory.bytes.blocks, directory.isComplete, oldestMs]).toEqual([du(block), true, minTime])

    const [used, available] = numbersOf('df', '--output=used,avail', data)
    expect(disk.usedBytes / (disk.usedBytes + disk.freeBytes)).toBeCloseTo(used / (used + available), 1)
  })

  it('warns that the retention does not fit', async () => {
    const page = await open('admin')
    await eventually(() => page.innerText('main')).toMatch(
      /The size limit of 52 MB keeps about[^]*Blocks share[^]*1 block with[^]*blog_seconds[^]*would save about \d\d %/,
    )
    await expectAccessible(page)
    await screenshot(page, 'storage-disk')
  })

  it('tries retention rules while they are typed', async () => {
    const page = await open('admin')
    await page.getByRole('button', { name: 'Try rules' }).click()
    const [editor, copy] = [page.getByLabel('Rules to try'), page.getByRole('button', { name: 'Copy the file' })]
    await editor.fill('rules:\n  - { match: shop_seconds }')
    await eventually(() => page.innerText('main')).toMatch(/retention\.yml:2.*missing "time"/)
    expect(await copy.isDisabled()).toBe(true)

    await editor.fill(rulesText)
    await eventually(() => page.innerText('main')).toMatch(
      /less than the present retention[^]*shopp.* matches no series[^]*shop_seconds\s+12 hours\s+1\s[^]*in 2 days/,
    )
    expect(await copy.isEnabled()).toBe(true)
    await expectAccessible(page)
  })

  it('opens at the series limits for a link to them', async () => {
    const page = await browser.newPage({ extraHTTPHeaders: bearer('admin'), viewport: { width: 1000, height: 300 } })
    await page.goto(`${url}/status`)
    await page.getByRole('link', { name: 'Series limits' }).click()
    await eventually(() => page.innerText('main')).toMatch(/Series in memory[^]*Series limits/)
    await eventually(() => page.evaluate(() => scrollY)).toBeGreaterThan(0)
  })

  it('shows a tenant only its own series', async () => {
    expect(await (await get('storage/contents', 'admin')).text()).toContain('blog')
    expect(await (await get('storage/contents', 'user')).json()).toMatchObject({
      data: { metrics: [{ name: 'shop_seconds' }], jobs: [{ name: 'shop' }], sampledSeries: 1, dense: null },
    })
    for (const path of ['storage', 'storage/preview']) expect((await get(path, 'user')).status).toBe(403)
    expect(await (await open('user')).innerText('main')).not.toMatch(/blog|Space in use|missing/)
  })
})
