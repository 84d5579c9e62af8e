// Everyday changes in a real browser: a maintenance, a higher threshold, and a machine that is retired.
// SCREENSHOTS=‹directory› saves pictures.
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { fileNameFor } from '../../src/server/targets/file-name.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')
const fileOf = (name: string): string => `targets/machines/${fileNameFor(`${name}.example.org:9100`)}`

describe.skipIf(missing)(`everyday changes ${missing}`, { timeout: 120_000 }, () => {
  let exporter, home, server, browser

  beforeAll(async () => {
    browser = await startBrowser()
    exporter = await Exporter.text(() => 'node_boot_time_seconds 1\nnode_uname_info 1\nnode_load1 3\n')
    const targetFile = (name: string) => [
      fileOf(name),
      `- targets: ['${exporter.address}']\n  labels: { instance: '${name}.example.org:9100' }\n`,
    ]
    home = new ServerHome({
      config: `global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [rules.yml]
scrape_configs: [{ job_name: node, file_sd_configs: [{ files: [targets/machines/*.yml] }] }]`,
      files: {
        'alertmanager.yml': 'route: { receiver: nobody }\nreceivers: [{ name: nobody }]',
        'rules.yml': 'groups: [{ name: load, rules: [{ alert: HighLoad, expr: node_load1 > 5, for: 1m }] }]',
        ...Object.fromEntries(['web1', 'retired', 'vanished'].map(targetFile)),
      },
    })
    server = await home.start(
      `--alertmanager.config.file=${home.path}/alertmanager.yml`,
      '--alertmanager.web.listen-address=127.0.0.1:0',
      '--web.enable-silences',
      '--web.enable-config-api',
    )
    await until('all machines are scraped', async () => (await server.query('node_uname_info')).length === 3)
  }, 240_000)

  afterAll(async () => {
    await Promise.all([browser?.close(), server?.stop(), exporter?.stop()])
    home?.remove()
  })

  async function open(path: string) {
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 } })
    onTestFinished(() => context.close())
    const page = await context.newPage()
    await page.goto(`${server.url}/${path}`)
    return page
  }

  async function expectFits(page, name: string): Promise<void> {
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 800 })
      await eventually(() => page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
      await screenshot(page, `${name}-${width}`)
    }
  }

  it('warns of a value that nothing has, and suggests the machine', async () => {
    const page = await open('silences')
    await page.getByRole('button', { name: 'New silence' }).first().click()
    const matchers = page.getByRole('textbox', { name: 'Matchers' })
    await matchers.fill('alertname="HighLoad", instance="web1.example.org"')
    await page.getByText('No known target or alert has instance="web1.example.org"').waitFor()
    expect(await page.getByText('No known target').count()).toBe(1)
    await expectFits(page, 'silence-unknown')
    await expectAccessible(page)

    await page.getByRole('button', { name: 'all of web1.example.org' }).click()
    await page.getByText('Covers web1.example.org:9100.').waitFor()

    await matchers.fill('instance=')
    await page.getByRole('button', { name: 'web1.example.org:9100' }).waitFor()
    await expectFits(page, 'silence-suggestions')
    await page.getByRole('button', { name: 'web1.example.org:9100' }).click()
    expect(await matchers.inputValue()).toBe('instance="web1.example.org:9100"')
  })

  it("silences all ports and checks from a machine's page", async () => {
    const page = await open('dashboard?uid=promhive-machine&var-instance=web1.example.org:9100')
    await page.getByRole('button', { name: 'Silence this machine' }).waitFor()
    await expectFits(page, 'machine')
    await page.getByRole('button', { name: 'Silence this machine' }).click()
    await page.getByLabel('Your name').fill('ann')
    await page.getByLabel('Comment').fill('new disks')
    await page.getByText('Covers web1.example.org:9100.').waitFor()
    await expectFits(page, 'machine-silence')
    await page.getByRole('button', { name: /^Silence for/ }).click()
    await page.getByText('The silence is set.').waitFor()

    const instances = ['web1.example.org:9113', 'https://web1.example.org/', 'web1.example.org.uk:9100']
    const silences = await (await fetch(`${server.url}/alertmanager/api/v2/silences`)).json()
    const pattern = new RegExp(`^(?:${silences[0].matchers[0].value})$`)
    expect(instances.map((instance) => pattern.test(instance))).toEqual([true, true, false])
  })

  it('marks a silence as public maintenance, and takes that back', async () => {
    const windows = async () => (await (await fetch(`${server.url}/api/promhive/maintenance`)).json()).data.windows
    const page = await open('silences')
    await page.getByRole('button', { name: 'New silence' }).first().click()
    await page.getByRole('textbox', { name: 'Matchers' }).fill('job="node"')
    await page.getByLabel('Your name').fill('ann')
    await page.getByLabel('Comment').fill('kernel')
    const mark = page.getByRole('checkbox', { name: 'Maintenance' })
    await page.getByText('Every day').click()
    expect(await mark.isChecked()).toBe(true)
    await page.getByText('Once').click()
    expect(await mark.isChecked()).toBe(false)

    await mark.check()
    await page.getByLabel('Public text').fill('Faster servers')
    await expectFits(page, 'silence-maintenance')
    await expectAccessible(page)
    await page.getByRole('button', { name: /^Silence for/ }).click()
    await eventually(windows).toMatchObject([{ matchers: '{job="node"}', publicText: 'Faster servers' }])

    await page.getByRole('listitem').filter({ hasText: 'public maintenance' }).getByText('Edit').click()
    await mark.uncheck()
    await page.getByRole('button', { name: /^Silence for/ }).click()
    await eventually(windows).toEqual([])
  })

  it('names the file of a rule, instead of saving a second one', async () => {
    const page = await open('rules')
    await page.locator('a[href^="draft?name=HighLoad"]').dispatchEvent('click')
    await page.getByText(`HighLoad is defined in ${home.path}/rules.yml`).waitFor()
    await page.getByText(`Replace the rule in ${home.path}/rules.yml`).waitFor()
    expect(await page.getByRole('button', { name: 'Save rule' }).count()).toBe(0)
    await expectFits(page, 'rule-of-file')

    await page.goto(page.url().replace('name=HighLoad', 'name=HigherLoad'))
    await page.getByRole('button', { name: 'Save rule' }).waitFor()
  })

  it('forgets a removed machine, but not one that has vanished', async () => {
    execFileSync(node, [program, 'remove', 'retired.example.org', `--directory=${home.path}`])
    rmSync(join(home.path, fileOf('vanished')))
    await until('both have no data', async () => (await server.query('node_boot_time_seconds')).length === 1)

    const page = await open('overview')
    await page.getByText('1 machine without data').waitFor()
    await page.getByText('1 of 2 up').waitFor()
    expect(
      await page
        .getByRole('rowheader')
        .getByRole('link', { name: /^\w+\.example\.org:9100$/ })
        .allTextContents(),
    ).toEqual(['vanished.example.org:9100', 'web1.example.org:9100'])
  })

  it('shows the costs of the queries that belong to no dashboard', async () => {
    const page = await open('status')
    await page.getByText('All other queries').scrollIntoViewIfNeeded()
    await expectFits(page, 'costs')
    expect(String(execFileSync(node, [program, 'tool', 'query', 'costs', server.url]))).toContain('all other queries')
  })
})
