// Soaks of checks. A round is one check with the expected result.
import assert from 'node:assert/strict'
import { gzipSync } from 'node:zlib'
import type { CheckOptions } from '../../../src/ingest/checks/definition.ts'
import { checkGroup, checksJob, cronGroup, reportCron } from '../checks/check-files.ts'
import { startOddServers } from '../checks/odd-servers.ts'
import { until } from '../processes.ts'
import { programAddress, rate, repeat, type Site, type Soak } from './site.ts'

const intervalSeconds = 3
const keyword = 'Add to cart'
const page = {
  status: 200,
  headers: { 'content-encoding': 'gzip' },
  text: gzipSync(`${'<p>Text</p>'.repeat(999)}${keyword}`),
}

async function startChecks(site: Site, addresses: readonly string[], options: CheckOptions, success: 0 | 1) {
  const groups = Array.from({ length: rate * intervalSeconds }, (_, i) =>
    checkGroup(addresses[i % addresses.length]!, options, { instance: `check-${i}` }),
  )
  await site.startServer({ global: { scrape_interval: `${intervalSeconds}s` }, scrape_configs: [checksJob(groups)] })

  const successes = 'sum(sum_over_time(probe_success[1d]))'
  const query = success === 1 ? successes : `sum(count_over_time(probe_success[1d])) - ${successes}`
  return async () => {
    const response = await fetch(`http://${programAddress}/api/v1/query?${new URLSearchParams({ query })}`)
    return Number((await response.json()).data.result[0]?.value[1] ?? 0)
  }
}

const working =
  (protocol: 'http' | 'https' | 'h2', address: string, options: CheckOptions = {}): Soak =>
  async (site) => {
    await site.serve(protocol, 8000, () => page)
    return startChecks(site, [address], options, 1)
  }

export const checkSoaks: Readonly<Record<string, Soak>> = {
  http: working('http', 'http://localhost:8000/', { keyword }),
  https: working('https', 'https://localhost:8000/', { keyword }),
  'HTTP/2': working('h2', 'https://localhost:8000/', { keyword }),
  tcp: working('http', 'tcp://localhost:8000'),
  tls: working('https', 'tls://localhost:8000'),
  ping: (site) => startChecks(site, ['ping://localhost'], {}, 1),

  async failures(site) {
    const { ports } = await startOddServers(site.directory, { hasIpv6: false })
    const addresses = [
      ...['status/500', 'damaged', 'truncated', 'stalled', 'silent'].map(
        (path) => `http://localhost:${ports.http}/${path}`,
      ),
      ...[ports.expired, ports.selfSigned, ports.ssh, ports.closing, ports.closed].map(
        (port) => `https://localhost:${port}/`,
      ),
    ]
    return startChecks(site, addresses, { keyword }, 0)
  },

  async cron(site) {
    const job = checksJob([cronGroup('backup', '1h', '1h')])
    await site.startServer({ global: { scrape_interval: '1s' }, scrape_configs: [job] })
    const report = () => reportCron(`http://${programAddress}`, 'backup', 0)
    await until('the job is known', async () => (await report()) < 300)
    return repeat(async () => assert((await report()) < 300))
  },
}
