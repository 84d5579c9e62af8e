// The forms as people use them: key by key, with pauses, Enter, Tab, the clipboard and the back button. `fill` would
// skip all that.
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { eventually, screenshot, startBrowser } from '../support/browser.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const rules = [
  ...['up', 'up_total', 'backup', 'queue_bytes'].map((record) => ({
    record,
    expr: 'vector(7)',
    labels: { job: 'shop' },
  })),
  { alert: 'DiskFull', expr: 'vector(1)', labels: { team: 'db' } },
]
const board = {
  title: 'Board',
  templating: {
    list: [
      { name: 'factor', type: 'textbox', query: '1' },
      { name: 'site', type: 'custom', query: 'North : n,South : s', multi: true },
      { name: 'filters', type: 'adhoc' },
    ],
  },
  panels: [{ type: 'stat', title: 'Product', targets: [{ expr: 'vector(2) * $factor', instant: true }] }],
}
const files = {
  'rules.yml': JSON.stringify({ groups: [{ name: 'g', interval: '2s', rules }] }),
  'am.yml': JSON.stringify({ route: { receiver: 'team' }, receivers: [{ name: 'team' }] }),
  'boards/board.json': JSON.stringify(board),
}

describe.skipIf(missing !== '')(
  `typing into forms${missing === '' ? '' : ` (${missing})`}`,
  { timeout: 90_000 },
  () => {
    let home, server, browser, page
    const errors = []

    beforeAll(async () => {
      home = new ServerHome({ config: 'rule_files: [rules.yml]', files, flags: ['--storage.workers=1'] })
      browser = await startBrowser()
      server = await home.start(
        `--web.dashboards=${join(home.path, 'boards')}`,
        `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
        `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
        ...['admin-api', 'config-api', 'dashboard-editing'].map((name) => `--web.enable-${name}`),
      )
      page = await browser.newPage({
        viewport: { width: 1280, height: 800 },
        permissions: ['clipboard-read', 'clipboard-write'],
      })
      page.setDefaultTimeout(20_000)
      page.on('pageerror', (error) => errors.push(String(error)))
      await until('the alert fires', async () => (await server.query('ALERTS'))[0] ?? null, 60_000, 200)
    }, 120_000)
    afterAll(async () => {
      await browser?.close()
      await server?.stop('SIGKILL')
      home?.remove()
    })
    afterEach(async ({ task }) => {
      await screenshot(page, `typing-${task.name.replace(/\W+/g, '-')}`)
      expect(errors.splice(0)).toEqual([])
    })

    const open = (path) => page.goto(`${server.url}/${path}`)
    const parameter = (name) => new URL(page.url()).searchParams.get(name)
    const button = (name) => page.getByRole('button', { name, exact: true }).first()
    const field = (name) => page.getByLabel(name, { exact: true })
    const editor = () => page.locator('.cm-content')
    const get = async (path) => (await fetch(`${server.url}/${path}`)).text()

    const press = (key) => page.keyboard.press(key)
    const type = (text) => page.keyboard.type(text, { delay: 10 })
    /** Longer than the delays of suggestions and previews. */
    const pause = () => page.waitForTimeout(400)
    async function paste(text) {
      await page.evaluate((copied) => navigator.clipboard.writeText(copied), text)
      await press('Control+v')
    }
    async function retype(input, text) {
      await input.focus()
      await press('Control+a')
      await press('Delete')
      await type(text)
    }

    describe('a query', () => {
      beforeAll(() => open('query'))

      it.each(['sum(rate(up[5m]))', 'up', 'up ', 'up{job="shop"}', 'up offset 5m', 'up > 1'])(
        'runs %j on Enter after a pause',
        async (query) => {
          await retype(editor(), query)
          await pause()
          await press('Enter')

          await eventually(() => parameter('g0.expr')).toBe(query)
          expect(await editor().textContent()).toBe(query)
        },
      )

      it.each([
        { typed: 'queue_b', offered: 'queue_bytes', keys: ['Enter'], completed: 'queue_bytes' },
        { typed: 'up{job="sh', offered: 'shop', keys: ['Tab'], completed: 'up{job="shop"}' },
        { typed: 'up', offered: 'up_total', keys: ['ArrowDown', 'ArrowDown', 'Enter'], completed: 'up_total' },
      ])('completes $typed by $keys', async ({ typed, offered, keys, completed }) => {
        await retype(editor(), typed)
        // The list for earlier letters stays, disabled, until the server has responded
        const list = page.locator('.cm-tooltip-autocomplete:not(.cm-tooltip-autocomplete-disabled)')
        await list.getByRole('option').filter({ hasText: offered }).first().waitFor()
        await pause()
        for (const key of keys) await press(key)

        expect(await editor().textContent()).toBe(completed)
      })

      it('runs pasted lines, and keeps unsent text over back and forward', async () => {
        await retype(editor(), '')
        await paste('sum(\r\n  up\r\n)')
        await press('Enter')
        await eventually(() => parameter('g0.expr')).toBe('sum(\n  up\n)')

        await type(' * 2')
        await page.goBack()
        await eventually(() => editor().textContent()).not.toContain('sum')
        await page.goForward()
        await eventually(() => editor().textContent()).toContain(') * 2')
      })

      it('takes a time, a step and a name', async () => {
        await open('query?g0.expr=up&g0.tab=table')
        await button(/^Evaluation time/).click()
        await retype(page.getByRole('textbox', { name: 'Time' }), '2026-03-04 12:00\n')
        await eventually(() => page.url()).toContain('2026-03-0')

        await page.getByRole('tab', { name: 'Graph' }).click()
        await button('Graph options').click()
        await retype(field('Step'), '45s\n')
        await page.getByText(/step 45 ?s/).waitFor()

        await button('Saved queries').click()
        await retype(field('Name for this query'), 'go again?\n')
        await page.getByText('“go again?” is saved').waitFor()
      })
    })

    it.each(['alerts', 'rules', 'targets', 'flags', 'explore', 'dashboards', 'silences', 'incidents'])(
      'keeps the filter of %s after going elsewhere and back',
      async (name) => {
        await open(name)
        await retype(page.getByRole('searchbox'), 'g a\n')
        await eventually(() => page.url()).toContain('g+a')

        await press('Control+k')
        await retype(page.getByRole('combobox', { name: 'Page, query' }), 'configuration\n')
        await page.waitForURL(/config$/)
        await page.goBack()
        await eventually(() => page.getByRole('searchbox').inputValue()).toBe('g a')
      },
    )

    it('keeps the note of an acknowledgement over a reload', async () => {
      await open('alerts')
      await button(/^Acknowledge/).click()
      await retype(field('Note (optional)'), 'on it')
      await page.reload()

      await button(/^Acknowledge/).click()
      await retype(field('Your name'), 'Ada\n')
      await eventually(() => page.getByRole('dialog').count()).toBe(0)
      await eventually(() => page.content()).toContain('on it')
    })

    it('sets a silence from pasted lines, and does not return to its form', async () => {
      await open('silences')
      await button('New silence').click()
      await page.getByRole('textbox', { name: 'Matchers' }).focus()
      await paste('alertname="DiskFull"\nteam = db\n')
      await page.getByText('It matches one alert now').waitFor()
      await press('Tab')
      await press('Tab')
      await type('90m')
      await retype(field('Your name'), 'Ada')
      await press('Tab')
      await type('new disk\n')
      await page.getByText('The silence is set.').waitFor()

      const [silence] = JSON.parse(await get('alertmanager/api/v2/silences'))
      expect(silence).toMatchObject({ comment: 'new disk', matchers: [{ value: 'DiskFull' }, { value: 'db' }] })
      expect((Date.parse(silence.endsAt) - Date.parse(silence.startsAt)) / 60_000).toBeCloseTo(90, 0)
      await page.goBack()
      expect(parameter('new')).toBeNull()
    })

    it('adds a schedule for some days, skips a window, edits it and ends it', async () => {
      const schedules = async () => JSON.parse(await get('alertmanager/api/promhive/schedules'))
      const confirm = (name) => page.getByRole('dialog').getByRole('button', { name }).click()
      await open('silences?new=1&filter=team="shop"&comment=backup')
      await retype(field('Your name'), 'Ada')
      await button('Every day').click()
      await retype(field('Duration'), '1d')
      await page.getByText('it would mute without a break').waitFor()

      await retype(field('Duration'), '3h')
      for (const name of ['On these days', 'Sun', 'Wed']) await button(name).click()
      await page.getByLabel('Time zone').last().selectOption('Asia/Tokyo')
      await eventually(() => page.getByText(/^(Wed|Sun) \S+ 02:00 – 05:00/).count()).toBe(3)
      await button('Add schedule').click()
      await page.getByText('Every Wed, Sun at 02:00 for 3h').waitFor()
      expect(await schedules()).toMatchObject([{ cron: '0 2 * * WED,SUN', timezone: 'Asia/Tokyo', comment: 'backup' }])

      await page
        .getByRole('button', { name: /^Skip (Wed|Sun)/ })
        .last()
        .click()
      await confirm('Skip window')
      await page.getByText('Skipped').waitFor()
      expect((await schedules())[0].next.map(({ state }) => state === 'skipped')).toEqual([false, false, true])

      await page.getByRole('link', { name: 'Edit', exact: true }).last().click()
      await page.getByText('A new schedule replaces this one').waitFor()
      await retype(field('Duration'), '4h')
      await button('Replace schedule').click()
      await eventually(schedules).toMatchObject([{ cron: '0 2 * * WED,SUN', duration: '4h', timezone: 'Asia/Tokyo' }])
      await page.getByText('Every Wed, Sun at 02:00 for 4h').waitFor()
      await button('End').click()
      await confirm('End schedule')
      await eventually(schedules).toEqual([])
    })

    it('backtests a rule on Enter in the value of a label, and saves it', async () => {
      await open('draft')
      await retype(editor(), 'sum(up)')
      await pause()
      await press('Tab')
      await press('Tab')
      await type('5')
      await retype(field('Value of label 1'), 'page\n')
      await eventually(() => parameter('expr')).toBe('sum(up) > 5')
      expect(await field('Value of label 1').inputValue()).toBe('page')

      await button('Save rule').click()
      await retype(field('Group'), 'typed\n')
      await page.getByText('Saved: the rule runs.').waitFor()
    })

    it.each([
      { path: 'rule-group', text: 'name: mine\nrules:\n- {record: a, expr: up}', saved: 'api/promhive/saved_rules' },
      {
        path: 'routes',
        text: 'route: {receiver: mine}\nreceivers:\n- name: mine',
        saved: 'alertmanager/api/v2/receivers',
      },
    ])('keeps the YAML of $path after going elsewhere and back, and saves it', async ({ path, text, saved }) => {
      await open(path)
      await retype(page.locator('textarea').first(), text)
      await page.getByRole('link', { name: 'Dashboards', exact: true }).click()
      await button('Leave').click()
      await page.getByRole('heading', { name: 'Dashboards', exact: true }).waitFor()
      await page.goBack()

      await button('Save').click()
      await eventually(() => get(saved)).toContain('mine')
    })

    it('deletes no samples on a second Enter', async () => {
      await open('tsdb-status')
      const requested = []
      page.on('request', (request) => requested.push(request.url()))
      await retype(page.getByRole('textbox', { name: 'Series' }), 'backup\n')
      await page.getByRole('dialog').waitFor()
      await press('Enter')

      await page.getByRole('dialog').waitFor({ state: 'detached' })
      expect(requested.join()).not.toContain('delete_series')
    })

    it('keeps the text of a variable while its dashboard refreshes', async () => {
      await open('d/board')
      await retype(field('factor'), '2')
      // As the timer does, without taking the focus
      await button(/^Refresh/).dispatchEvent('click')
      await pause()
      await type('1\n')
      await page.getByRole('region', { name: 'Product' }).getByText('42').waitFor()

      await page.goBack()
      await eventually(() => field('factor').inputValue()).toBe('1')
    })

    it('takes a pasted value, a filter and a range for a dashboard', async () => {
      await open('d/board')
      await button(/^site:/).click()
      await page.getByRole('searchbox').focus()
      await paste('South ')
      await press('Enter')
      await press('Escape')
      await eventually(() => new URL(page.url()).searchParams.getAll('var-site')).toEqual(['n', 's'])

      await button(/^Add a filter/).click()
      await retype(field('Label'), 'job')
      await press('Tab')
      await press('Tab')
      await type('shop\n')
      await eventually(() => parameter('var-filters')).toBe('job|=|shop')

      await button(/^Time range/).click()
      await retype(field('From'), 'now-3h')
      await press('Tab')
      await type('now-1h\n')
      await eventually(() => page.url()).toContain('from=now-3h&to=now-1h')
    })

    it('imports pasted JSON', async () => {
      await open('dashboards')
      await button(/^Import/).click()
      await page.locator('textarea').focus()
      await paste(JSON.stringify({ ...board, uid: 'pasted' }, null, 2))
      await press('Tab')
      await press('Tab')
      await press('Enter')

      await eventually(() => parameter('uid')).toBe('pasted')
    })

    it('builds a dashboard, whose metric Enter chooses', async () => {
      await open('dashboards')
      await button('New dashboard').click()
      await retype(field('Title'), 'Typed\n')
      await button(/^Add a panel/).click()
      await button('Choose a metric').click()
      await page.getByRole('searchbox').waitFor()
      await type('up\n')
      await eventually(() => editor().textContent()).toMatch(/\bup\b/)

      // The metric's title comes with the server's response, and would end the selection of the old one
      const title = page.getByRole('textbox', { name: 'Title', exact: true })
      await eventually(() => title.inputValue()).not.toBe('New panel')
      await retype(title, 'Shops ')
      await pause()
      await type('online\n')
      await button('Save').click()
      await eventually(() => get(`api/promhive/dashboard/source?uid=${parameter('uid')}`)).toContain('"Shops online"')
    })
  },
)
