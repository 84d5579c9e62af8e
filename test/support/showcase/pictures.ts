// Takes the pictures of the README and the manual: `npm run pictures`. It runs site.ts until there are enough samples
// for the graphs.
//
//   MINUTES  how long the exporters are scraped first (60)          SITE  the URL of a site.ts that has run that long already
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBrowser } from '../browser.ts'
import { startNats } from '../nats/server.ts'
import { freePort, temporaryDirectory, until } from '../processes.ts'
import { root, ServerHome } from '../server.ts'
import { startSite } from './site.ts'

const { MINUTES = '60', SITE } = process.env
const range = `from=now-${MINUTES}m&to=now`
await using ends = new AsyncDisposableStack()

async function scrapedSite(): Promise<string> {
  const { path, remove } = temporaryDirectory()
  ends.defer(remove)
  const site = ends.use(await startSite(path, 19090))
  console.log(`Scraping for ${MINUTES} minutes at ${site.url}`)
  await sleep(Number(MINUTES) * 60_000)
  return site.url
}

/** A hive of three nodes, of which one is down. */
async function damagedHive(): Promise<string> {
  const nats = await startNats()
  ends.defer(() => nats.close())
  const nodes = []
  for (const number of [1, 2, 3]) {
    const flags = [`--cluster.nats=${nats.url}`, `--cluster.name=node-${number}`, '--cluster.shards=8']
    const home = new ServerHome({ config: '{}', listen: `127.0.0.1:${await freePort()}`, flags })
    ends.defer(() => home.remove())
    nodes.push(ends.adopt(await home.start(), async (node) => void (await node.stop('SIGKILL'))))
  }
  await until('the hive has settled', async () => (await nodes[0].api('cluster')).settled || null, 300_000, 500)
  await nodes[2].stop('SIGKILL')
  await until(
    'the node is missed',
    async () => (await data(nodes[0].url, 'promhive/alert_counts')).nodesSilent || null,
    60_000,
    500,
  )
  return nodes[0].url
}

const data = async (server: string, path: string) => (await (await fetch(`${server}/api/${path}`)).json()).data

const url = SITE ?? (await scrapedSite())
const browser = ends.adopt(await startBrowser('--font-render-hinting=none'), (one) => one.close())

async function take(
  name: string,
  address: string,
  colorScheme: 'light' | 'dark',
  prepare = async (_page) => {},
): Promise<void> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, colorScheme })
  await page.goto(new URL(address, url).href, { waitUntil: 'networkidle' })
  await prepare(page)
  // Units and small graphs come after the first paint
  await page.waitForTimeout(2_500)
  await page.screenshot({ path: join(root, 'docs/images', `web-${name}.png`) })
  await page.close()
}

const { incidents } = await data(url, 'promhive/incidents')
const incident = incidents.find(({ labels }) => labels.alertname === 'ShopErrors') ?? incidents[0]
const query = new URLSearchParams({
  'g0.expr': 'sum by (route) (rate(http_requests_total[5m]))',
  'g0.tab': 'graph',
  'g0.range_input': `${MINUTES}m`,
})
await take('overview', `overview?${range}`, 'light')
await take('dashboard', `dashboard?uid=promhive-machine&${range}`, 'dark')
await take('incident', `incident?id=${incident.id}`, 'light')
await take('query', `query?${query.toString()}`, 'dark', (page) =>
  page.getByRole('button', { name: 'Time range' }).click(),
)
await take('explore', `explore?job=shop&${range}`, 'light')
await take('hive', `${await damagedHive()}/cluster`, 'light')
