// A cloud that answers 429 when it is asked too often: the refresh waits as it is told, and ends with all targets.
import { expect, it } from 'vitest'
import { Secret } from '../../../../src/core/base/secret.ts'
import { Collection } from '../../../../src/ingest/discovery/kubernetes/collection.ts'
import { openMechanism } from '../../../../src/ingest/discovery/open.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import type { TargetGroup } from '../../../../src/core/model/target-group.ts'
import { discoveryBench } from '../../../support/discovery/discovery.ts'

const json = (value: unknown) => ({ status: 200, body: new TextEncoder().encode(JSON.stringify(value)) })
const nic = { properties: { primary: true, ipConfigurations: [{ properties: { privateIPAddress: '10.0.0.1' } }] } }

it.each([
  ['in seconds', () => ({ 'retry-after': '7' }), 7_000],
  ['as a date', (nowMs: number) => ({ 'retry-after': new Date(nowMs + 7_000).toUTCString() }), 7_000],
  ['in milliseconds', () => ({ 'x-ms-retry-after-ms': '7000' }), 7_000],
  ['not at all', () => ({}), 500],
])(
  '1,000 machines of Azure are found at the first refresh; how long to wait is said %s',
  async (_, headers, firstWaitMs) => {
    const { network, ports, clock, logged } = discoveryBench()
    const machines = Array.from({ length: 1000 }, (__, i) => ({
      id: `/vm/${i}`,
      name: `vm${i}`,
      properties: { networkProfile: { networkInterfaces: [{ id: `/nic/${i}` }] } },
    }))
    let window = 0
    let asked = 0
    /** The times of the requests for each network interface. */
    const requests = new Map<string, number[]>()
    network.serve('login.microsoftonline.com', () => json({ access_token: 't', expires_in: 3600 }))
    network.serve('management.azure.com', ({ url }) => {
      const now = Math.floor(clock.nowMs() / 5_000)
      if (now !== window) {
        window = now
        asked = 0
      }
      if (url.pathname.startsWith('/nic/'))
        requests.set(url.pathname, [...(requests.get(url.pathname) ?? []), clock.nowMs()])
      if (++asked > 100) return { status: 429, headers: headers(clock.nowMs()) }
      if (url.pathname.startsWith('/nic/')) return json(nic)
      return json({ value: url.pathname.endsWith('/virtualMachines') ? machines : [] })
    })
    const found: TargetGroup[] = []
    const section = {
    kind: 'azure', environment: 'AzurePublicCloud', subscriptionId: 's', tenantId: 't', clientId: 'c', clientSecret: new Secret('s'),
    authenticationMethod: 'OAuth', resourceGroup: '', port: 80, refreshIntervalMs: 300_000, http: defaultHttpClientOptions,
  } as const // prettier-ignore
    const mechanism = openMechanism(section, 'j', ports)
    mechanism.start((groups) => found.push(...groups))
    for (let i = 0; i < 280 && found.length === 0; i++) await clock.advance(1_000)
    expect(logged).toEqual([])
    expect(found[0]?.targets).toHaveLength(1000)
    const firstWaitsMs = [...requests.values()]
      .filter((times) => times.length > 1)
      .map(([first, second]) => second - first)
    expect(firstWaitsMs.length).toBeGreaterThan(0)
    // A date has only whole seconds.
    expect(firstWaitsMs.filter((waitMs) => waitMs <= Math.max(0, firstWaitMs - 1_000) || waitMs > firstWaitMs)).toEqual(
      [],
    )
    mechanism.stop()
  },
)

it('a list of Kubernetes continues with the page that was refused', async () => {
  const { network, ports, clock } = discoveryBench()
  const requests = []
  network.serve('kubernetes', ({ url }) => {
    if (url.searchParams.has('watch')) return new Promise(() => {})
    const page = Number(url.searchParams.get('continue'))
    if (requests.push([page, Math.floor(clock.monotonicMs() / 1000)]) % 4 === 0)
      return { status: 429, headers: { 'retry-after': '3' } }
    return json({
      metadata: { resourceVersion: '9', continue: page < 4 ? String(page + 1) : '' },
      items: [{ metadata: { name: `s${page}` } }],
    })
  })
  const failures = []
  const collection = new Collection({
    client: ports.http.client(defaultHttpClientOptions),
    clock,
    log: ports.log,
    url: 'http://kubernetes/api/v1/services',
    userAgent: '',
    selector: { label: '', field: '' },
    metadataOnly: false,
    read: (raw) => raw,
    changed() {},
    synced() {},
    failed: (why) => failures.push(why),
  })
  collection.start()
  await clock.advance(10_000)
  collection.stop()
  expect(requests.join(' ')).toBe('0,0 1,0 2,0 3,0 3,3 4,3')
  expect([collection.size, failures]).toEqual([5, []])
})
