// The pages of alerts in a real browser, for tenants and for users who act on the same alert.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { acknowledgementPath } from '../../protocols/http/acknowledgements.ts'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { eventually, startBrowser } from '../support/browser.ts'
import { missingPrograms, until } from '../support/processes.ts'

const missing = missingPrograms('chromium')

describe.skipIf(missing !== '')(`pages of alerts with several users ${missing}`, () => {
  let browser, guarded
  beforeAll(async () => {
    const tenants = ['shop', 'bank']
    const rules = ['Watched', 'Contested'].map((alert) => ({
      alert,
      expr: 'label_replace(vector(1), "team", "shop", "", "")',
    }))
    const grants = [
      ...tenants.map((name) => ({ tokens: [name], may: ['read', 'silence'], scope: [name] })),
      { tokens: ['viewer'], may: ['read'] },
    ]
    browser = await startBrowser()
    guarded = await startGuarded({
      access: { scope_label: 'team', tokens: [...tenants, 'viewer'].map(tokenLine), grants },
      config: JSON.stringify({ rule_files: ['rules.yml'] }),
      files: { 'rules.yml': JSON.stringify({ groups: [{ name: 'shared', interval: '1s', rules }] }) },
    })
    await until('both alerts', async () => (await sentAlerts()).length === 2, 30_000)
  })
  afterAll(() => Promise.all([browser?.close(), guarded?.stop()]))

  const headers = { ...bearer('admin'), 'Content-Type': 'application/json' }
  const request = async (path, options) =>
    (await fetch(`${guarded.nodes[0].alertmanager}/${path}`, { headers, ...options })).json()
  const sentAlerts = () => request('api/v2/alerts')
  async function acknowledgeAsAdmin(name) {
    const { fingerprint } = (await sentAlerts()).find(({ labels }) => labels.alertname === name)
    await request(acknowledgementPath(fingerprint), { method: 'POST', body: '{"note":"on it"}' })
  }

  async function open(tenant, path) {
    const page = await browser.newPage({ extraHTTPHeaders: bearer(tenant) })
    onTestFinished(() => page.close())
    await page.clock.install()
    await page.goto(`${guarded.nodes[0].server}/${path}`)
    return page
  }

  it.each([
    ['overview', 'Nothing is firing'],
    ['alerts', 'Nothing is firing'],
    ['rules', 'no rules of your own'],
  ])('do not tell a tenant without alerts that there are no rules: %s', async (path, text) => {
    const page = await open('bank', path)
    await eventually(() => page.innerText('main')).toContain(text)
  })

  it('tell a viewer who follows a link to a new silence which right is missing', async () => {
    const page = await open('viewer', 'silences?new=1')
    await eventually(() => page.innerText('main')).toContain('your account lacks the right silence')
  })

  it('do not tell a user whose login is gone of an outage', async () => {
    const page = await open('viewer', 'alerts')
    await page.getByText('Watched').waitFor()
    await page.waitForLoadState('networkidle')
    await page.setExtraHTTPHeaders(bearer('removed'))
    await page.clock.fastForward(10_000)
    await eventually(() => page.innerText('body')).toContain('no longer accepts your login')
    expect(await page.innerText('body')).not.toMatch(/responded|cannot be reached/)
  })

  it('say that another user has signed in since they were loaded', async () => {
    const page = await open('viewer', 'alerts')
    await page.getByText('Watched').waitFor()
    await page.waitForLoadState('networkidle')
    expect(await page.getByRole('button', { name: 'Reload' }).count()).toBe(0)
    await page.setExtraHTTPHeaders(bearer('shop'))
    await page.clock.fastForward(15_000)
    await page.getByText('You are now signed in as shop.').waitFor()
    await page.getByRole('button', { name: 'Reload' }).click()
    await page.getByRole('button', { name: 'Acknowledge' }).first().waitFor()
  })

  it('show an acknowledgement of another user before the next poll of silences', async () => {
    const page = await open('shop', 'alerts?search=Watched')
    await page.getByRole('button', { name: 'Acknowledge' }).waitFor()
    await page.waitForLoadState('networkidle')
    await acknowledgeAsAdmin('Watched')
    await page.clock.fastForward(10_000)
    await expect.poll(() => page.innerText('main'), { timeout: 12_000 }).toContain('by admin: on it')
  })

  it('say that another user has acknowledged first, and keep the note', async () => {
    const page = await open('shop', 'alerts?search=Contested')
    await page.getByRole('button', { name: 'Acknowledge' }).click()
    await page.getByLabel('Note').fill('rolling back')
    await acknowledgeAsAdmin('Contested')
    await page.keyboard.press('Enter')
    await eventually(() => page.innerText('main')).toContain('admin has already acknowledged')
    expect(await page.getByLabel('Note').inputValue()).toBe('rolling back')
  })
})
