// A real Chromium, and checks of its pages.
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { chromium } from 'playwright-core'
import { expect } from 'vitest'
import { buildUiIfStale } from './build.ts'
import { until } from './processes.ts'

/** Without these, Chromium emulates a GPU. */
const lightFlags = ['--disable-gpu', '--disable-gpu-rasterization', '--disable-software-rasterizer']

/** @param flags further flags of Chromium. */
export async function startBrowser(...flags: readonly string[]) {
  await buildUiIfStale()
  // The headless shell has the same engine, and takes less CPU time because it has no user interface
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium-headless-shell || command -v chromium'], {
    encoding: 'utf8',
  }).trim()
  return chromium.launch({ executablePath, args: ['--no-sandbox', ...lightFlags, ...flags] })
}

/** Like `expect.poll`, with enough time for a busy machine. */
export const eventually = (read) => expect.poll(read, { timeout: 20_000 })

/**
 * Scrolls to an element, and returns its box. A graph is replaced whenever it is drawn anew, and Playwright's own
 * `scrollIntoViewIfNeeded` and `boundingBox` fail if that happens during the call.
 */
export const boxInView = (locator) =>
  until('the element is in view', async () => {
    await locator.scrollIntoViewIfNeeded()
    return locator.boundingBox()
  })

/** Runs axe in both themes. */
export async function expectAccessible(page) {
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'))
  // Themes differ in their colours alone
  for (const [colorScheme, runOnly] of Object.entries({
    dark: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'],
    light: ['color-contrast'],
  })) {
    await page.emulateMedia({ colorScheme })
    const violations = async () => {
      const found = await page.evaluate(
        `axe.run(document, ${JSON.stringify({ runOnly, resultTypes: ['violations'] })})`,
      )
      return found.violations.map(({ id, nodes }) => [id, nodes[0].html, nodes[0].failureSummary])
    }
    // The colours of values follow the theme a moment later
    await expect.poll(violations, { timeout: 15_000, interval: 2_000, message: colorScheme }).toEqual([])
  }
}

/** With SCREENSHOTS=‹directory›, saves the page for a person to look at. */
export async function screenshot(page, name, options = {}) {
  const directory = process.env['SCREENSHOTS']
  if (directory === undefined) return
  mkdirSync(directory, { recursive: true })
  await page.screenshot({ path: join(directory, `${name}.png`), ...options })
}

/** Waits until all panels in view have their data. */
export async function panelsSettled(page) {
  await page.locator('[data-panel]').first().waitFor()
  // A panel is not busy until it has noticed that it is in view, which takes a few frames
  const countInView = (panels) =>
    panels.map((one) => one.getBoundingClientRect()).filter(({ top, bottom }) => bottom > 0 && top < innerHeight).length
  await eventually(() => page.locator('[data-panel][data-away]').evaluateAll(countInView)).toBe(0)
  await page
    .locator('[data-panel][aria-busy="true"], [data-panel] .late:not(:empty)')
    .first()
    .waitFor({ state: 'detached' })
}

/** Clicks a link of the sidebar, which may be below "More". */
export async function followSidebarLink(page, name: string) {
  const sidebar = page.getByRole('navigation', { name: 'Pages' })
  const more = sidebar.getByRole('button', { name: 'More' })
  if ((await more.getAttribute('aria-expanded')) === 'false') await more.click()
  await sidebar.getByRole('link', { name, exact: true }).click()
}
