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
    await eventually(() => page.innerText('main')).toMatch(/shop_seconds[^]*Series in memory/)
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
      /The size limit of 52 MB keeps about[^]*Blocks share[^]*would save about \d\d %[^]*1 block with[^]*blog_seconds/,
    )
    await expectAccessible(page)
    await screenshot(page, 'storage-disk')
  })

  it('opens at the series limits for a link to them', async () => {
    const page = await browser.newPage({ extraHTTPHeaders: bearer('admin'), viewport: { width: 1000, height: 500 } })
    await page.goto(`${url}/status`)
    await page.getByRole('link', { name: 'Series limits' }).click()
    await eventually(() => page.innerText('main')).toMatch(/Space in use[^]*shop_seconds[^]*Series limits/)
    await eventually(() => page.evaluate(() => scrollY)).toBeGreaterThan(0)
  })

  it('shows a tenant only its own series', async () => {
    expect(await (await get('storage/contents', 'admin')).text()).toContain('blog')
    expect(await (await get('storage/contents', 'user')).json()).toMatchObject({
      data: { metrics: [{ name: 'shop_seconds' }], jobs: [{ name: 'shop' }], sampledSeries: 1, dense: null },
    })
    expect((await get('storage', 'user')).status).toBe(403)
    expect(await (await open('user')).innerText('main')).not.toMatch(/blog|Space in use|missing/)
  })
})
