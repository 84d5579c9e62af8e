// What the web application costs a browser, against its budgets: bytes to the first page, and CPU time of the main
// thread for large answers, which are always the same. With BENCH=1 beside the interface of the `prometheus` on the
// PATH.
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { chromium, type Browser, type Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { ActiveTarget } from '../../protocols/bus/status.ts'
import { targetsOverview } from '../../src/web/api/prometheus/targets/target-overview.ts'
import { countTargets, selectTargets } from '../../src/web/api/prometheus/target-selection.ts'
import { buildUiIfStale } from '../support/build.ts'
import { queryBatchApi } from '../../protocols/http/dashboards/query-batch.ts'
import { dashboardOf } from '../../src/web/dashboards/dashboard.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { root } from '../support/server.ts'

const isBench = process.env['BENCH'] === '1'
const missing = missingPrograms('chromium')
const end = Math.floor(Date.now() / 1000)
const built = join(root, 'dist/ui')
beforeAll(buildUiIfStale)

// In all, the overview fetches about 70 KB, a dashboard 110 KB, and Query with a graph 230 KB. Fonts add 53 KB
it('loads any page with less than 60 KB, and the editor with less than 170 KB', () => {
  const assets = new Map(
    readdirSync(join(built, 'assets')).map((name) => [name, readFileSync(join(built, 'assets', name))] as const),
  )
  /** With everything that it cannot run without. */
  const closure = (name: string, found = new Set<string>()): Set<string> => {
    if (found.has(name)) return found
    found.add(name)
    for (const [, other] of assets
      .get(name)!
      .toString()
      .matchAll(/(?:\bfrom|\bimport)\s*["`]\.\/([^"`]+)["`]/g))
      closure(other!, found)
    return found
  }
  const names = [...assets.keys()].filter((name) => !name.endsWith('.gz'))
  const always = [
    ...closure(names.find((name) => name.startsWith('main'))!),
    names.find((name) => name.endsWith('.css'))!,
  ]
  const chunks = names.filter((name) => name.endsWith('.js') && !name.startsWith('main'))
  expect(chunks.length).toBeGreaterThan(10)
  const pages = readdirSync(join(root, 'src/web/ui/pages')).map((file) => file.replace(/\.tsx$/, ''))
  const isPage = (name: string): boolean => pages.includes(name.replace(/-[\w-]{8}\.js$/, ''))
  /** A part that a page loads later may import from that page, which is there already. */
  const loadedWith = (chunk: string): string[] => {
    const before = isPage(chunk) ? [] : [...closure(chunk)].filter(isPage).flatMap((page) => [...closure(page)])
    // No panel is drawn before the code that prepares its data, which is a part with a limit of its own
    const preparation = names.find((name) => name.startsWith('prepare-'))!
    if (chunk !== preparation && before.some((name) => /^dashboard-[\w-]{8}\.js$/.test(name)))
      before.push(...closure(preparation))
    return [...closure(chunk)].filter((name) => !before.includes(name))
  }
  const bytesOf = (chunk: string): number =>
    [...new Set([...always, ...loadedWith(chunk)])].reduce((sum, name) => sum + assets.get(`${name}.gz`)!.length, 0)
  const sizes = chunks.map((chunk) => [chunk, bytesOf(chunk)] as const).sort((a, b) => b[1] - a[1])
  if (isBench)
    console.table(
      Object.fromEntries(sizes.slice(0, 8).map(([name, bytes]) => [name, `${Math.round(bytes / 1000)} KB`])),
    )
  for (const [chunk, bytes] of sizes)
    expect([chunk, bytes < (chunk.startsWith('editor') ? 170_000 : 60_000)]).toEqual([chunk, true])
})

type TraceEvent = Readonly<{
  name: string
  pid: number
  tid: number
  tdur?: number
  args?: Readonly<{ name?: string }>
}>

const answer = (data: unknown): string => JSON.stringify({ status: 'success', data })
const series = (count: number, more: (i: number) => object): object[] =>
  Array.from({ length: count }, (_, i) => ({
    metric: { __name__: 'm', instance: `host-${i}`, job: 'app' },
    ...more(i),
  }))

async function hundredThousandTargets(): Promise<string> {
  const targets = Array.from({ length: 100_000 }, (_, i): ActiveTarget => ({
    scrapePool: `pool-${i % 20}`,
    scrapeUrl: `http://host-${i}/metrics`,
    labels: ['instance', `host-${i}`, 'job', 'app'],
    discoveredLabels: [],
    health: i % 100 === 0 ? 'down' : 'up',
    lastError: i % 100 === 0 ? 'connection refused' : '',
    lastScrapeMs: end * 1000,
    lastScrapeDurationMs: 5,
    scrapeInterval: '15s',
    scrapeTimeout: '10s',
  }))
  const source = {
    active: async (one) => selectTargets(targets, one),
    counts: async (one) => countTargets(targets, one),
  }
  return answer(await targetsOverview(source, {}))
}

/** A dashboard of the usual kinds of panels, three beside each other. */
function dashboardWith(panels: number): string {
  const kinds = [
    'timeseries',
    'timeseries',
    'timeseries',
    'stat',
    'timeseries',
    'gauge',
    'timeseries',
    'table',
    'timeseries',
    'bargauge',
  ]
  const file = {
    title: `${panels} panels`,
    time: { from: 'now-6h', to: 'now' },
    panels: Array.from({ length: panels }, (_, i) => {
      const type = kinds[i % kinds.length]!
      const target = {
        refId: 'A',
        expr: `few${i}`,
        legendFormat: '{{instance}}',
        ...(type === 'table' && { format: 'table', instant: true }),
      }
      const gridPos = { x: (i % 3) * 8, y: Math.floor(i / 3) * 8, w: 8, h: 8 }
      return {
        id: i + 1,
        type,
        title: `Panel ${i + 1}`,
        gridPos,
        targets: [target],
        fieldConfig: { defaults: { unit: 'bytes' } },
      }
    }),
  }
  return answer({ ...dashboardOf(file, { uid: String(panels), folder: '', isOwn: false }), scrapeInterval: '15s' })
}

/** Eight series, as long as they are asked for. */
function fewSeries(parameters: URLSearchParams): string {
  const [start = 0, last = 0, step = 1] = ['start', 'end', 'step'].map((name) => Number(parameters.get(name)))
  if (!parameters.has('step'))
    return answer({ resultType: 'vector', result: series(8, (i) => ({ value: [end, String(i + 1)] })) })
  const length = Math.floor((last - start) / step) + 1
  const column = (i: number): number[] =>
    Array.from({ length }, (_, at) => 1e6 * (i + 1) + 1e5 * Math.sin((at + 40 * i) / 25))
  return answer({ resultType: 'columns', result: series(8, (i) => ({ column: column(i) })) })
}

const fewSeriesOf = ({ queries }): string =>
  queries
    .map(({ parameters }, index) => `{"index":${index},"response":${fewSeries(new URLSearchParams(parameters))}}\n`)
    .join('')

const skipped = missing || (isBench || process.env['LONG'] === '1' ? '' : 'skipped unless LONG=1: it measures time')

describe.skipIf(skipped !== '')(`web application${skipped === '' ? '' : ` (${skipped})`}`, async () => {
  let browser: Browser
  let server: Server
  let url = ''
  /** Where everything comes from that is no answer; '' : from the files that were built. */
  let upstream = ''
  const answers: Readonly<Record<string, string>> = {
    '/api/v1/query_range?columns': answer({
      resultType: 'columns',
      result: series(100, (i) => ({ column: Array.from({ length: 1000 }, (_, step) => i + Math.sin(step / 50)) })),
    }),
    '/api/v1/query_range': answer({
      resultType: 'matrix',
      result: series(100, (i) => ({
        values: Array.from({ length: 1000 }, (_, step) => [end - 3600 + step * 3.6, String(i + Math.sin(step / 50))]),
      })),
    }),
    '/api/v1/query': answer({ resultType: 'vector', result: series(10_000, (i) => ({ value: [end, String(i)] })) }),
    '/api/v1/targets/overview': await hundredThousandTargets(),
    '/api/v1/notifications': answer([]),
    '/api/promhive/alert_counts': answer({
      firing: 3,
      pending: 1,
      severities: { page: 3 },
      targetsDown: 2,
      nodesSilent: 0,
    }),
    '/api/v1/status/flags': answer({}),
  }

  beforeAll(async () => {
    const types: Readonly<Record<string, string>> = { js: 'text/javascript', css: 'text/css', html: 'text/html' }
    server = createServer((request, response) => {
      const { pathname, search, searchParams } = new URL(request.url!, 'http://localhost')
      if (pathname === `/${queryBatchApi}`) return void json(request).then((batch) => response.end(fewSeriesOf(batch)))
      const isFew = searchParams.get('query')?.startsWith('few') === true
      const found = isFew
        ? fewSeries(searchParams)
        : pathname === '/api/promhive/dashboard'
          ? dashboardWith(Number(searchParams.get('uid')))
          : answers[search.includes('columns=1') ? `${pathname}?columns` : pathname]
      if (found !== undefined) return response.setHeader('Content-Type', 'application/json').end(found)
      if (upstream !== '') {
        void fetch(upstream + pathname + search).then(async (got) => {
          response.statusCode = got.status
          response
            .setHeader('Content-Type', got.headers.get('content-type') ?? '')
            .end(Buffer.from(await got.arrayBuffer()))
        })
        return
      }
      // the editor comes after what is measured
      if (pathname.startsWith('/api/') || pathname.startsWith('/assets/editor')) return response.writeHead(404).end()
      const name = pathname.startsWith('/assets/') ? pathname : '/index.html'
      response.setHeader('Content-Type', types[name.split('.').at(-1)!] ?? '').end(readFileSync(built + name))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    browser = await chromium.launch({
      executablePath: execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim(),
      args: ['--no-sandbox'],
    })
  })
  afterAll(async () => {
    await browser?.close()
    server?.close()
  })

  /**
   * CPU time of the page's main thread until what is looked for is there, in ms; the least of some attempts, the others
   * were disturbed.
   */
  const cpuOf = async (address: string, seen: string): Promise<number> => {
    const all: number[] = []
    for (let i = 0; i < (isBench ? 7 : 1); i++) {
      const page = await browser.newPage({ viewport: { width: 1280, height: 800 } })
      const session = await page.context().newCDPSession(page)
      await session.send('Performance.enable', { timeDomain: 'threadTicks' })
      await page.goto(url + address)
      await page.locator(seen).first().waitFor({ timeout: 30_000 })
      await page.waitForTimeout(100)
      const { metrics } = await session.send('Performance.getMetrics')
      all.push(metrics.find(({ name }) => name === 'TaskDuration')!.value * 1000)
      await page.close()
    }
    return Math.round(Math.min(...all))
  }

  it(
    'draws 100 lines of 1,000 points, a table of 10,000 series and 100,000 targets within its budgets',
    { timeout: 120_000 },
    async () => {
      const rows = [
        ['100 lines of 1,000 points', '/query?g0.expr=m&g0.tab=graph&g0.step_input=3.6', '[data-plot] canvas', 300],
        ['table of 10,000 series', '/query?g0.expr=m&g0.tab=table', 'text=10,000 series', 150],
        ['100,000 targets', '/targets', 'text=connection refused', 200],
      ] as const
      // a machine with other work to do needs more for the same
      const room = isBench ? 1 : 6
      const spent: Record<string, number> = {}
      for (const [what, address, seen] of rows) spent[what] = await cpuOf(address, seen)
      if (isBench) console.table(spent)
      for (const [what, , , budget] of rows) expect(spent[what], what).toBeLessThan(budget * room)
    },
  )

  /**
   * The longest time that the page's main thread was busy without a break, in ms of CPU time: others may work on this
   * machine.
   */
  const longestTask = async (page: Page, work: () => Promise<void>): Promise<number> => {
    await browser.startTracing(page, { categories: ['toplevel'] })
    await work()
    const { traceEvents } = JSON.parse((await browser.stopTracing()).toString()) as { traceEvents: TraceEvent[] }
    const main = new Set(
      traceEvents
        .filter(({ name, args }) => name === 'thread_name' && args?.name === 'CrRendererMain')
        .map(({ pid, tid }) => `${pid} ${tid}`),
    )
    return Math.round(
      Math.max(...traceEvents.filter(({ pid, tid }) => main.has(`${pid} ${tid}`)).map(({ tdur = 0 }) => tdur)) / 1000,
    )
  }

  it(
    'shows the first of 30 panels within a second, and scrolls over 100 without a pause above 100 ms',
    { timeout: 300_000 },
    async () => {
      const drawn = '[data-panel]:has(canvas, [data-value], td)'
      const opened: number[] = []
      for (let i = 0; i < (isBench ? 7 : 1); i++) {
        const page = await browser.newPage({ viewport: { width: 1280, height: 900 } })
        await page.goto(`${url}/dashboard?uid=30`, { waitUntil: 'commit' })
        // nine panels are on the first screen
        await page.waitForFunction(`document.querySelectorAll(${JSON.stringify(drawn)}).length >= 9`, undefined, {
          polling: 'raf',
        })
        opened.push((await page.evaluate('performance.now()')) as number)
        await page.close()
      }
      const page = await browser.newPage({ viewport: { width: 1280, height: 900 } })
      await page.goto(`${url}/dashboard?uid=${isBench ? 100 : 30}`)
      await page.locator(drawn).nth(8).waitFor()
      await page.mouse.move(640, 600)
      const pauseMs = await longestTask(page, async () => {
        while ((await page.evaluate('scrollY + innerHeight < document.documentElement.scrollHeight - 5')) === true) {
          await page.mouse.wheel(0, 300)
          await page.waitForTimeout(50)
        }
        await page.locator('[data-panel]').last().locator(':is(canvas, [data-value], td)').first().waitFor()
      })
      await page.close()
      const figures = { 'first panels of 30': Math.round(Math.min(...opened)), 'longest pause over 100': pauseMs }
      if (isBench) console.table(figures)
      const room = isBench ? 1 : 20
      expect(figures['first panels of 30']).toBeLessThan(1_000 * room)
      expect(figures['longest pause over 100']).toBeLessThan(100 * (isBench ? 1 : 5))
    },
  )

  it.skipIf(!isBench || missingPrograms('prometheus') !== '')(
    'draws the same with less than Prometheus',
    { timeout: 300_000 },
    async () => {
      const home = temporaryDirectory()
      const port = await freePort()
      writeFileSync(join(home.path, 'prometheus.yml'), '{}')
      const prometheus = new Process('prometheus', [
        `--config.file=${join(home.path, 'prometheus.yml')}`,
        `--storage.tsdb.path=${join(home.path, 'data')}`,
        `--web.listen-address=127.0.0.1:${port}`,
      ])
      const address = `http://127.0.0.1:${port}`
      try {
        await until(
          'Prometheus answers',
          async () => (await fetch(`${address}/-/ready`).catch(() => null))?.ok === true,
          60_000,
        )
        const own = {
          lines: await cpuOf('/query?g0.expr=m&g0.tab=graph&g0.step_input=3.6', '[data-plot] canvas'),
          table: await cpuOf('/query?g0.expr=m&g0.tab=table', 'text=10,000 series'),
        }
        upstream = address
        const theirs = {
          lines: await cpuOf('/graph?g0.expr=m&g0.tab=0&g0.range_input=1h', 'svg path, canvas'),
          table: await cpuOf('/graph?g0.expr=m&g0.tab=1', 'td:has-text("host-9999")'),
        }
        console.table({ Promhive: own, Prometheus: theirs })
        expect(own.lines).toBeLessThan(theirs.lines)
        expect(own.table).toBeLessThan(theirs.table)
      } finally {
        upstream = ''
        prometheus.signal('SIGTERM')
        await prometheus.exited
        home.remove()
      }
    },
  )
})
