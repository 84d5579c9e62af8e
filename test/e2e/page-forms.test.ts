// What all forms, buttons and the navigation share, and the forms of silences and rules, in a real browser.
// SCREENSHOTS=‹directory› saves pictures.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { acknowledgementPath } from '../../protocols/http/acknowledgements.ts'
import { pagesOfPrometheus } from '../../protocols/http/pages.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')
const rules = [
  { alert: 'DiskFull', expr: 'vector(1)' },
  { alert: 'LoadHigh', expr: `vector(1)${' or absent(vector(1))'.repeat(30)} or vector(42)` },
  ...['db1', 'db2'].map((instance) => ({ alert: 'Slow', expr: 'vector(1)', for: '1h', labels: { instance } })),
]

describe.skipIf(missing)(`forms and navigation ${missing}`, { timeout: 90_000 }, () => {
  let home, server, browser, page

  beforeAll(async () => {
    browser = await startBrowser()
    home = new ServerHome({
      config: 'global: { evaluation_interval: 1s, external_labels: { site: north } }\nrule_files: [rules.yml]',
      files: {
        'alertmanager.yml': 'route: { receiver: nobody }\nreceivers: [{ name: nobody }]',
        'rules.yml': JSON.stringify({ groups: [{ name: 'fixed', rules }] }),
        'boards/board.json': JSON.stringify({ uid: 'board', title: 'Board', panels: [] }),
      },
      flags: ['--storage.workers=1'],
    })
    server = await home.start(
      `--alertmanager.config.file=${home.path}/alertmanager.yml`,
      '--alertmanager.web.listen-address=127.0.0.1:0',
      `--web.dashboards=${home.path}/boards`,
      ...['silences', 'config-api', 'dashboard-editing'].map((name) => `--web.enable-${name}`),
    )
    await until('both alerts fire', async () => (await request('alertmanager/api/v2/alerts')).length === 2)
  }, 240_000)

  afterAll(async () => {
    await Promise.all([browser?.close(), server?.stop()])
    home?.remove()
  })

  /** With a body, it is a POST. */
  async function request(path: string, body?: object, method = body === undefined ? 'GET' : 'POST') {
    const headers = { 'Content-Type': 'application/json' }
    const response = await fetch(`${server.url}/${path}`, { method, headers, body: JSON.stringify(body) })
    const text = await response.text()
    expect(response.ok, text).toBe(true)
    return text === '' ? null : JSON.parse(text)
  }
  const activeSilences = async (comment: string) =>
    (await request('alertmanager/api/v2/silences')).filter(
      (silence) => silence.comment === comment && silence.status.state === 'active',
    )
  const equalMatchers = (labels) => Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false }))
  async function addSilence(comment: string, labels) {
    const times = { startsAt: new Date().toISOString(), endsAt: new Date(Date.now() + 3_600_000).toISOString() }
    const silence = { matchers: equalMatchers(labels), createdBy: 'colleague', comment, ...times }
    return (await request('alertmanager/api/v2/silences', silence)).silenceID
  }
  const expire = (id: string) => request(`alertmanager/api/v2/silence/${id}`, undefined, 'DELETE')
  const savedRules = async (group: string) =>
    (await request(`api/v1/rules?rule_group[]=${group}`)).data.groups.flatMap((found) => found.rules)
  const ruleNames = async (group: string) => (await savedRules(group)).map(({ name }) => name)

  async function open(path: string) {
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 } })
    const errors = []
    onTestFinished(async () => {
      await context.close()
      expect(errors).toEqual([])
    })
    page = await context.newPage()
    page.setDefaultTimeout(15_000)
    page.on('pageerror', (error) => errors.push(String(error)))
    await page.goto(`${server.url}/${path}`)
  }
  const button = (name) => page.getByRole('button', { name, exact: true })
  const field = (name) => page.getByLabel(name, { exact: true })
  const pageLink = (name) => page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name, exact: true })
  const row = (text) => page.getByRole('listitem').filter({ hasText: text })
  const press = (key) => page.keyboard.press(key)
  const question = () => page.getByText('Your changes are not saved.')
  const shownPage = () => new URL(page.url()).pathname.slice(1)

  async function expectFits(name: string): Promise<void> {
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 800 })
      await eventually(() => page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
      await screenshot(page, `forms-${name}-${width}`)
    }
  }
  async function goToByPalette(text: string): Promise<void> {
    await press('Control+k')
    await page.getByRole('combobox', { name: 'Page, query' }).fill(text)
    await press('Enter')
  }

  describe('the navigation', () => {
    it('shows seven pages and the open one, and the rest after one click', async () => {
      const shown = async () =>
        (await page.locator('nav[aria-label=Pages] a:not([data-state])').allInnerTexts()).map((text) => text.trim())
      const everyday = ['Overview', 'Availability', 'Dashboards', 'Alerts', 'Incidents', 'Silences', 'Targets']
      await open('alerts')
      await eventually(shown).toEqual(everyday)
      await goToByPalette('flags')
      await eventually(shown).toEqual([...everyday, 'Flags'])
      await expectFits('folded')

      await page.setViewportSize({ width: 390, height: 800 })
      await button('Menu').click()
      await screenshot(page, 'forms-menu-390')
      await button('More').click()
      await pageLink('Query').waitFor()
      await expectFits('unfolded')
      await expectAccessible(page)
      await page.reload()
      await pageLink('Query').waitFor()
    })

    it('shows a page that was chosen during an outage when the server is back', async () => {
      await open('flags')
      await page.getByRole('heading', { name: 'Flags' }).waitFor()
      await page.context().setOffline(true)
      await page.getByText('The server cannot be reached').waitFor()
      await pageLink('Incidents').click()
      await page.getByText('This page cannot be loaded').waitFor()
      await page.context().setOffline(false)
      await page.getByRole('heading', { name: 'Incidents', exact: true }).waitFor()
    })

    it('finds every page by its title and by its address', async () => {
      await open('flags')
      await button('Go to').click()
      for (const [address, { title }] of Object.entries(pagesOfPrometheus))
        for (const typed of [title, address]) {
          await page.getByRole('combobox', { name: 'Page, query' }).fill(typed)
          await page.getByRole('option', { name: `${title} Page`, exact: true }).waitFor()
        }
    })

    it.each([
      ['receivers', 'Receivers'],
      ['routing', 'Routing'],
      ['notification history', 'History'],
      ['storage series', 'Series'],
    ])('finds the tab of a page: %s', async (typed, name) => {
      await open('flags')
      await button('Go to').waitFor()
      await goToByPalette(typed)
      await page.getByRole('tab', { name, selected: true }).waitFor()
    })

    it.each(['Tab', 'Enter', 'ArrowDown'])('leads from the search of the manual to its results by %s', async (key) => {
      const result = (i: number) => page.locator('[data-results] a').nth(i)
      const hasFocus = (i: number) => result(i).evaluate((link) => link === document.activeElement)
      await open('manual')
      await field('Search the manual').fill('silence')
      await result(1).waitFor()
      await press(key)
      expect(await hasFocus(0)).toBe(true)
      await press('ArrowDown')
      expect(await hasFocus(1)).toBe(true)
    })
  })

  describe('unsaved edits', () => {
    const editors = {
      'rule-group': () => page.locator('textarea').fill('name: unsaved'),
      routes: () => page.locator('textarea').first().fill('route: {}'),
      draft: () => field('Name').fill('Unsaved'),
      'dashboard?uid=board&edit=1': async () => {
        await button('Add a row').click()
        await page.locator('[data-sheet]').waitFor()
      },
    }

    it.each(Object.keys(editors))('are not left by a link or by Ctrl+K without a question: %s', async (path) => {
      await open(path)
      await editors[path]()
      await pageLink('Targets').click()
      await button('Keep editing').click()
      expect(shownPage()).toBe(path.split('?')[0])

      await goToByPalette('flags')
      await button('Leave').click()
      await eventually(shownPage).toBe('flags')
    })

    it('stay on the screen if a dialog cannot be loaded', async () => {
      await open('draft')
      await editors.draft()
      await page.route('**/assets/**', (route) => route.abort())
      await press('Control+k')
      await page.getByText('This dialog cannot be loaded').waitFor()
      expect(await field('Name').inputValue()).toBe('Unsaved')
    })

    it('are not left by the back button or a reload without a question', async () => {
      await open('rules')
      await page.getByRole('link', { name: 'New group' }).click()
      await editors['rule-group']()
      await page.evaluate('history.back()')
      await question().waitFor()
      await expectFits('leave')
      await press('Escape')
      expect([shownPage(), await page.locator('textarea').inputValue()]).toEqual(['rule-group', 'name: unsaved'])

      const asked = []
      page.on('dialog', (dialog) => (asked.push(dialog.type()), dialog.accept()))
      await page.reload()
      expect(asked).toEqual(['beforeunload'])

      await page.locator('textarea').waitFor()
      await page.evaluate('history.back()')
      await button('Leave').click()
      await page.getByRole('heading', { name: 'Rules', exact: true }).waitFor()
    })

    it('are not discarded by closing their dialog without a question', async () => {
      await open('silences')
      await button('New silence').click()
      await field('Comment').waitFor()
      await press('Escape')
      await page.getByRole('dialog').waitFor({ state: 'detached' })

      await button('New silence').click()
      await field('Comment').fill('half a thought')
      for (let i = 0; i < 3; i++) {
        await press('Escape')
        await question().waitFor()
        await press('Escape')
        await question().waitFor({ state: 'detached' })
      }
      expect(await field('Comment').inputValue()).toBe('half a thought')

      await button('Close').click()
      await button('Discard').click()
      await button('New silence').click()
      expect(await field('Comment').inputValue()).toBe('')
    })
  })

  describe('a double tap', () => {
    it('does not hit the row that moves under the pointer', async () => {
      for (const job of ['a', 'b']) await addSilence('neighbour', { job })
      await open('silences?search=neighbour')
      await button('Expire').first().click()
      await eventually(() => button('Expire').count()).toBe(1)

      await button('Expire').hover()
      await page.mouse.down({ clickCount: 2 })
      await page.mouse.up({ clickCount: 2 })
      await button('Undo').dblclick()
      await eventually(() => button('Expire').count()).toBe(2)
      expect(await activeSilences('neighbour')).toHaveLength(2)
    })

    it('sends one request while the server is slow', async () => {
      await addSilence('slow', { job: 'c' })
      await open('silences?search=slow')
      await button('Expire').click()
      const { promise: released, resolve: release } = Promise.withResolvers()
      let requestCount = 0
      await page.route('**/api/v2/silences', async (route) => {
        if (route.request().method() === 'POST') requestCount += await released
        await route.continue()
      })
      for (let i = 0; i < 3; i++) await button('Undo').press('Enter')
      release(1)

      await button('Expire').waitFor()
      await page.unrouteAll({ behavior: 'wait' })
      expect([requestCount, (await activeSilences('slow')).length]).toEqual([1, 1])
    })

    it('moves a calendar by two months', async () => {
      await open('incidents')
      await button(/^Time range/).click()
      const shown = () => page.getByRole('group', { name: 'Time range', exact: true }).textContent()
      await button('Previous month').waitFor()
      const before = await shown()
      await button('Previous month').dblclick()
      for (let i = 0; i < 2; i++) await button('Next month').click()
      expect(await shown()).toBe(before)
    })
  })

  describe('silences', () => {
    it("records a change of a colleague's silence under the user's name, which is not only spaces", async () => {
      await open(`silences?new=1&id=${await addSilence('theirs', { job: 'd' })}`)
      expect(await field('Your name').inputValue()).toBe('')
      for (const name of ['Your name', 'Comment']) await field(name).fill('  ')
      await page.getByText('Still missing: your name, a comment.').waitFor()

      await field('Your name').fill(' me ')
      await field('Comment').fill('extended')
      await field('Duration').fill('1h 30m')
      await button('Silence for 1 h 30 min').click()
      await eventually(() => activeSilences('extended')).toMatchObject([{ createdBy: 'me' }])

      await pageLink('Alerts').click()
      await button('Acknowledge').first().click()
      expect(await field('Your name').inputValue()).toBe('me')
    })

    it('keeps the dialog open when its alert leaves the list', async () => {
      await request('config/v1/rules/alerts', { name: 'brief', rules: [{ alert: 'Brief', expr: 'vector(1)' }] })
      await until('it fires', async () => (await savedRules('brief'))[0]?.state === 'firing')
      await open('alerts?search=Brief')
      await button('Silence').click()
      await field('Comment').fill('still typing')

      await request('config/v1/rules/alerts/brief', undefined, 'DELETE')
      await page.getByText('No alerts match the filter').waitFor({ timeout: 30_000 })
      expect(await field('Comment').inputValue()).toBe('still typing')
    })

    it('recreates an acknowledgement as an ordinary silence', async () => {
      const { fingerprint } = (await request('alertmanager/api/v2/alerts?filter=alertname=LoadHigh'))[0]
      const path = `alertmanager/${acknowledgementPath(fingerprint)}`
      await request(path, { name: 'colleague', note: 'more CPUs' })
      await request(path, undefined, 'DELETE')

      await open('silences?state=expired')
      await row('more CPUs').getByText('Recreate').click()
      await field('Your name').fill('me')
      await button(/^Silence for/).click()
      await eventually(() => activeSilences('more CPUs')).toHaveLength(1)
      expect((await activeSilences('more CPUs'))[0].annotations ?? {}).toEqual({})
    })

    it('skips a window four weeks ahead, and offers no window of the ended schedule again', async () => {
      const schedules = () => request('alertmanager/api/promhive/schedules')
      await open('silences?new=1&filter=job="e"&comment=backup')
      await field('Your name').fill('me')
      await button('Every day').click()
      await page.getByLabel('Time zone').last().selectOption('UTC')
      await field('Duration').fill('90 min')
      await button('Add schedule').click()

      const day = new Date(Date.now() + 28 * 86_400_000).toISOString().slice(0, 10)
      await button('Skip a later day …').click()
      await field('Day').fill(day)
      await expectFits('skip')
      await button('Skip day').click()
      await page.getByText(`${day} 02:00 – 03:30`).waitFor()
      await expectFits('schedule')
      const [schedule] = await schedules()
      expect(schedule.skipped).toMatchObject([{ startsAt: `${day}T02:00:00.000Z` }])

      await expire(schedule.id)
      expect(JSON.stringify(await request('alertmanager/api/v2/silences'))).toContain('promhive_schedule')
      await page.goto(`${server.url}/silences?state=expired`)
      await page.getByText('Recreate').first().waitFor()
      expect(await page.innerText('main')).not.toContain('promhive_schedule')
    })

    it('shows that a pending alert is silenced, also by an external label', async () => {
      await addSilence('new disks', { instance: 'db1', site: 'north' })
      await addSilence('other sites', { instance: 'db2', site: 'south' })
      await open('alerts?search=Slow')
      await row('db1').getByText('by colleague: new disks').waitFor()
      expect(await row('db2').innerText()).not.toMatch(/silenced/i)
      await expectFits('pending')

      await row('db1').getByRole('link', { name: 'Slow' }).click()
      await page.getByRole('heading', { name: 'Slow' }).waitFor()
      await page.getByText('by colleague: new disks').waitFor()
    })

    it('says under Incidents that a silence has ended', async () => {
      const id = await addSilence('briefly', { alertname: 'DiskFull' })
      await open('incidents?search=DiskFull')
      await row('DiskFull').getByText('Silenced', { exact: true }).waitFor({ timeout: 30_000 })
      await expire(id)
      await page.reload()
      await row('DiskFull').getByText('Was silenced until').waitFor({ timeout: 30_000 })
      await expectFits('incidents')
    })
  })

  it('counts no more incidents at night than were notified', async () => {
    await open('flags')
    // A test cannot wait for the night
    await page.route('**/incidents/summary*', async (route) => {
      const json = await (await route.fetch()).json()
      Object.assign(json.data.total, { incidents: 9, paged: 3, atNight: 7, pagedAtNight: 2 })
      await route.fulfill({ json })
    })
    await pageLink('Incidents').click()
    await eventually(() => page.innerText('main')).toMatch(/Notified\s+3\s+Notified at night\s+2\s/)
    await page.unrouteAll({ behavior: 'ignoreErrors' })
  })

  describe('rules', () => {
    const saved = () => page.getByText('Saved: the rule runs.')
    async function backtestAndOpenSave(): Promise<void> {
      await button('Backtest').click()
      await button('Save rule').click()
    }

    it('shows the end of a long expression only on request', async () => {
      await open('rules?search=LoadHigh')
      const more = row('LoadHigh').getByRole('button', { name: /^\d+ more$/ })
      await more.waitFor()
      expect(await row('LoadHigh').innerText()).not.toContain('vector(42)')
      await more.click()
      await eventually(() => row('LoadHigh').innerText()).toContain('vector(42)')
    })

    it('reads a threshold and a duration as they are typed', async () => {
      const parameter = (name) => new URL(page.url()).searchParams.get(name)
      await open('draft?expr=used_bytes')
      await field('Threshold').fill('80%')
      await button('Backtest').click()
      await page.getByText('Write 0.8 if the values go from 0 to 1').waitFor()
      expect(parameter('for')).toBeNull()

      await field('Threshold').fill('5GB')
      await field('For').fill('1.5h')
      await button('Backtest').click()
      await eventually(() => ['expr', 'for'].map(parameter)).toEqual(['used_bytes > 5000000000', '1h30m'])
      await expectFits('threshold')
    })

    it('saves a renamed draft as a new rule, and replaces the old one only on request', async () => {
      await open('draft?expr=up>1&name=First')
      await backtestAndOpenSave()
      await field('Group').fill('mine')
      await button('Save').click()
      await saved().waitFor()

      await field('Name').fill('Second')
      await backtestAndOpenSave()
      expect(await saved().count()).toBe(0)
      await expectFits('save-as-new')
      await button('Save as new').click()
      await saved().waitFor()
      expect(await ruleNames('mine')).toEqual(['First', 'Second'])

      await field('Name').fill('Third')
      await backtestAndOpenSave()
      await button('Replace the saved rule').click()
      await eventually(() => ruleNames('mine')).toEqual(['First', 'Third'])
    })

    it("does not replace a colleague's change without saying so", async () => {
      const save = (expr) => request('config/v1/rules/alerts', { name: 'shared', rules: [{ alert: 'Both', expr }] })
      await save('up > 1')
      await open('rules?search=shared')
      await page.getByRole('link', { name: 'Edit', exact: true }).click()
      await button('Save rule').click()
      await save('up > 2')
      await button('Save').click()
      await page.getByText('The group has changed since you opened this rule.').waitFor()
      expect(await savedRules('shared')).toMatchObject([{ query: 'up > 2' }])

      await button('Replace anyway').click()
      await eventually(() => savedRules('shared')).toMatchObject([{ query: 'up > 1' }])
    })

    it('edits and deletes one rule, lists the rules of a group before deleting it, and saves one again', async () => {
      const group = { name: 'ours', rules: ['One', 'Two', 'Three'].map((alert) => ({ alert, expr: 'up > 1' })) }
      await request('config/v1/rules/alerts', group)
      await open('rules?search=ours')
      await button('Delete Two').waitFor()
      await expectFits('rules')
      await button('Delete Two').click()
      await button('Delete the rule').click()
      await button('Delete Two').waitFor({ state: 'detached' })
      expect(await ruleNames('ours')).toEqual(['One', 'Three'])

      await row('Three').getByRole('link', { name: 'Edit' }).click()
      await field('Threshold').fill('2')
      await backtestAndOpenSave()
      await button('Save').click()
      await saved().waitFor()
      expect((await savedRules('ours')).map(({ query }) => query)).toEqual(['up > 1', 'up > 2'])

      await page.getByRole('link', { name: 'Edit or delete the group' }).click()
      await button('Delete').click()
      await page.getByRole('dialog').getByText('One, Three').waitFor()
      await expectFits('delete-group')
      await button('Delete the group').click()
      await eventually(shownPage).toBe('rules')

      await page.evaluate('history.go(-2)')
      await button('Save rule').click()
      expect(await saved().count()).toBe(0)
      await button('Save').click()
      await eventually(() => ruleNames('ours')).toEqual(['Three'])
    })
  })
})
