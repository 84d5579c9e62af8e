// A member of a team, in a real browser and on a hive: signs in, saves routes, a rule and a dashboard, and is notified.
// Then the hive restarts, and is restored from a backup.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, startGuarded, tokenOf } from '../support/access/guarded.ts'
import { clientSecret, startProvider } from '../support/access/oidc-provider.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { launcher } from '../support/hive/real-hive.ts'
import { node } from '../support/server.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const missing = natsMissing + missingPrograms('chromium')

describe.skipIf(missing !== '')(`a team that serves itself ${missing}`, { timeout: 300_000 }, () => {
  let options, hive, provider, pager, browser, page, directory
  const paged = []
  const click = (role, name) => page.getByRole(role, { name, exact: true }).click()
  const open = (path, at = 0) => page.goto(`${hive.nodes[at].server}/${path}`)
  const shows = (text) => page.locator('main').getByText(text).first().waitFor()
  const tool = async (...words) => {
    const child = new Process(node, [
      launcher,
      'cluster',
      `--url=${hive.nodes[0].server}`,
      `--http.config.file=${directory}/client.yml`,
      ...words,
    ])
    expect(await child.exited, child.log).toBe(0)
  }
  const write = async (queue, ageMs = 0) => {
    const series = ['shop', 'shop-test', 'bank'].map((team) => ({
      labels: Object.entries({ __name__: 'waiting', queue, team }),
      samples: [[7, Date.now() - ageMs]],
    }))
    const request = { method: 'POST', headers: bearer('admin'), body: compressed(encodeV1(series)) }
    await until(
      'the write is accepted',
      async () => (await fetch(`${hive.nodes[0].server}/api/v1/write`, request)).ok,
      60_000,
      500,
    )
  }
  const expectPaged = async (queue) => {
    const alert = await until(
      `the team is notified of ${queue}`,
      () => paged.find(({ labels }) => labels.queue === queue) ?? null,
      120_000,
    )
    expect(alert).toMatchObject({
      labels: { alertname: 'QueueLong', team: 'shop' },
      annotations: { summary: 'QueueLong: the value is 7' },
    })
  }
  const expectAllThere = async (queue) => {
    await write(queue)
    await expectPaged(queue)
    await open('rules')
    await shows('sum by (queue) (waiting) > 6')
    await open('dashboards', 1)
    await shows('Our queues')
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'promhive-teams-'))
    writeFileSync(join(directory, 'client.yml'), `authorization: { credentials: ${tokenOf('admin')} }`)
    pager = await Exporter.start(async (request, response) => {
      paged.push(...(await json(request)).alerts)
      response.end()
    })
    const providerPort = await freePort()
    const port = await freePort()
    provider = await startProvider(providerPort, [`http://127.0.0.1:${port}/login/callback`], {
      dora: { email: 'dora@example.org', groups: ['shop'] },
    })
    browser = await startBrowser('--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1')
    options = {
      nodes: 2,
      ports: [port],
      access: {
        scope_label: 'team',
        oidc: { issuer: `http://127.0.0.1:${providerPort}`, client_id: 'promhive', client_secret_file: 'oidc-secret' },
        grants: [{ groups: ['shop'], may: ['read', 'edit', 'configure'], scope: ['shop-test', 'shop'] }],
      },
      config: 'global: {evaluation_interval: 2s}',
      files: { 'oidc-secret': clientSecret, 'limits.yml': 'tenants: { max_rules: 20 }' },
      flags: [
        '--web.enable-admin-api',
        '--web.enable-config-api',
        '--web.enable-dashboard-editing',
        `--alertmanager.allowed-destination=http://${pager.address}`,
      ],
    }
    hive = await startGuarded(options)
    page = await browser.newPage()
    page.setDefaultTimeout(30_000)
  }, 300_000)
  afterAll(async () => {
    await Promise.all([browser?.close(), hive?.stop(), provider?.stop(), pager?.stop()])
    rmSync(directory, { recursive: true })
  })

  it('signs in, saves routes, backtests and saves a rule, and is notified', async () => {
    await open('routes?tenant=shop')
    await page.locator('[name=user]').fill('dora')
    await click('button', 'Continue')
    const receivers = [{ name: 'our-pager', webhook_configs: [{ url: `http://${pager.address}/` }] }]
    await page
      .getByLabel('Configuration')
      .fill(JSON.stringify({ route: { receiver: 'our-pager', group_by: ['queue'], group_wait: '0s' }, receivers }))
    await click('button', 'Save')
    await shows('Saved')

    await write('first', 30_000)
    await open('draft?expr=sum by (queue) (waiting)&last=1h')
    await page.getByLabel('Tenant').selectOption('shop')
    await page.getByLabel('For', { exact: true }).fill('')
    await page.getByLabel('Name', { exact: true }).fill('QueueLong')
    // The second save replaces the rule
    for (const threshold of ['5', '6']) {
      await page.getByLabel('Threshold').fill(threshold)
      await click('button', 'Backtest')
      await shows('our-pager')
      await click('button', 'Save rule')
      await click('button', 'Save')
      await shows('Saved: the rule runs')
    }
    await screenshot(page, 'saved-draft', { fullPage: true })
    await expectPaged('first')
  })

  it('creates a dashboard, and sees its limits and series', async () => {
    await open('dashboards')
    await page.getByRole('button', { name: /^New/ }).click()
    await page.getByRole('dialog').getByLabel('Title').fill('Our queues')
    await page.getByLabel('Tenant').selectOption('shop')
    await click('button', 'Create')
    await page.getByRole('button', { name: 'Save', exact: true }).waitFor()
    expect(new URL(page.url()).searchParams.get('uid')).toMatch(/^our-queues-\w+@shop$/)
    await open('tsdb-status')
    await eventually(() => page.locator('main').innerText()).toMatch(/shop\s+1\s+20\s.*waiting/s)
    expect(await page.locator('main').innerText()).not.toMatch(/bank|restricted/)
    await screenshot(page, 'tenant-storage')
  })

  it('has everything after a restart', async () => {
    for (const i of [0, 1]) await hive.restart(i)
    await expectAllThere('restarted')
  })

  it('has everything in a hive that is restored from a backup', async () => {
    await tool('backup', join(directory, 'backup'))
    await hive.stop()
    hive = await startGuarded({
      ...options,
      prepare: ({ dataDirectory }) => tool('restore-backup', join(directory, 'backup'), dataDirectory),
    })
    await expectAllThere('restored')
  })

  it('edits and deletes the group', async () => {
    await open('rules', 1)
    await click('link', 'Edit or delete the group')
    await shows('by dora@example.org')
    const area = page.getByLabel('The group')
    const text = await area.inputValue()
    await area.fill(text.replace('> 6', '>'))
    await click('button', 'Save')
    await shows('line 4')
    await expectAccessible(page)
    await screenshot(page, 'rule-group')
    await area.fill(text.replace('> 6', '> 9'))
    await click('button', 'Save')
    await page.locator('pre', { hasText: '> 9' }).waitFor()
    await screenshot(page, 'saved-rules')
    await click('link', 'Edit or delete the group')
    await click('button', 'Delete')
    await click('button', 'Delete the group')
    await shows('You have no rules of your own')
  })
})
