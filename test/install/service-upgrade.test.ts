// A service of release 0.11.0 is upgraded while it receives samples and has alerts. Then come the steps of the
// changelog. Alone: npm run test:debian -- service-upgrade
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { blindSpotsPath } from '../../protocols/http/blind-spots.ts'
import { largest } from '../../src/core/base/extremes.ts'
import { buildInfo } from '../../src/server/prometheus/build-info.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1, type WireSeries } from '../support/remote-write.ts'
import { bootMachine } from './debian-machine.ts'

const timeout = 600_000
const url = 'http://127.0.0.1:9090'
const alertmanagerUrl = 'http://127.0.0.1:9093'
const login = { Authorization: `Basic ${btoa('admin:long-enough-password')}` }
const seriesCount = 1_000
const writeEveryMs = 1_000
/** Longer than --down-after and the `group_interval` of `init` together. */
const quietMs = 100_000
/** These may be true of the machine that runs the test. */
const alertsOnLoad = 'CpuBusy|MemoryAlmostFull|DiskFullSoon'

const soon = (what, check) => until(what, check, 180_000, 1_000)

async function get(address: string) {
  const response = await fetch(address, { headers: login })
  if (!response.ok) throw new Error(`${address}: ${response.status} ${await response.text()}`)
  return response.json()
}
const query = async (text: string) => (await get(`${url}/api/v1/query?query=${encodeURIComponent(text)}`)).data.result

/** Sends each request only once, so that a retry cannot hide the loss of an acknowledged one. */
function startSender() {
  const acknowledgedMs: number[] = []
  const stopped = new AbortController()

  async function write(timeMs: number): Promise<void> {
    const series = Array.from({ length: seriesCount }, (_, id): WireSeries => ({
      labels: Object.entries({ __name__: 'sent', id: String(id) }),
      samples: [[timeMs + id, timeMs]],
    }))
    const headers = { ...login, 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
    const request = { method: 'POST', headers, body: compressed(encodeV1(series)), signal: AbortSignal.timeout(30_000) }
    const response = await fetch(`${url}/api/v1/write`, request).catch(() => null)
    if (response?.ok) acknowledgedMs.push(timeMs)
  }

  async function run(): Promise<void> {
    while (!stopped.signal.aborted) await Promise.all([write(Date.now()), sleep(writeEveryMs)])
  }

  const ended = run()
  return {
    acknowledgedMs,
    async stop(): Promise<void> {
      stopped.abort()
      await ended
    },
  }
}

describe.skipIf(process.env['DEBIAN_MACHINES'] === undefined)(
  'a service of 0.11.0 under load (skipped unless run by npm run test:debian)',
  { timeout },
  () => {
    const brokenSites = new Set<string>()
    /** One entry for each alert in each notification. */
    const pages: string[] = []
    let machine, server, sender

    const shell = (commands: string): Promise<string> => machine.shell(`umask 077; ${commands}`)
    const untilPaged = (page: string) => soon(page, () => pages.includes(page))
    const alertsAndSilences = async () => ({
      alerts: new Set(
        (await get(`${alertmanagerUrl}/api/v2/alerts`)).map(({ labels, startsAt, status }) => ({
          labels,
          startsAt,
          silencedBy: status.silencedBy,
        })),
      ),
      silences: new Set(await get(`${alertmanagerUrl}/api/v2/silences`)),
    })

    beforeAll(async () => {
      server = createServer((request, response) => {
        if (request.method === 'GET') return void response.writeHead(brokenSites.has(request.url!) ? 500 : 200).end()
        void json(request).then(({ alerts }) => {
          for (const { status, labels } of alerts) pages.push(`${status} ${labels.alertname} ${labels.instance}`)
          response.end()
        })
      }).listen(8000, '192.0.2.1')

      machine = await bootMachine('monitor')
      await shell(`apt-get install ./0.11.0/*.deb prometheus-node-exporter
        echo long-enough-password > password
        promhive init --service --yes --no-test --password-file=password --webhook=http://chat:8000/secret-path \\
          --interval=10s --down-after=40s --disk-threshold=99.9
        sed -i 's/^ARGS="/&--web.enable-remote-write-receiver /' /etc/promhive/promhive.env
        systemctl restart promhive`)
      await soon('the server is ready', () => query('up'))
      sender = startSender()

      await shell('promhive add shop; promhive add tcp://shop:8000')
      const [report] = /curl .*/.exec(await shell('promhive add cron://backup --every=1d'))!
      await soon('the report is accepted', () => shell(`true; ${report}; echo accepted`))
      for (const name of ['healthy', 'firing', 'acknowledged', 'silenced', 'during'])
        await shell(`promhive add http://shop:8000/${name} --name=${name}`)
      await shell('promhive amtool silence add instance=silenced --comment=planned')
      for (const name of ['firing', 'acknowledged', 'silenced']) brokenSites.add(`/${name}`)
      for (const name of ['firing', 'acknowledged']) await untilPaged(`firing SiteDown ${name}`)
      await shell('promhive amtool acknowledge instance=acknowledged --comment=mine')
      await soon('three alerts fire', async () => (await alertsAndSilences()).alerts.size === 3)
    }, timeout)
    afterEach(async ({ task }) => {
      if (task.result.state === 'fail') console.log(pages, await shell('journalctl --unit promhive --lines 60'))
    })
    afterAll(async () => {
      await sender?.stop()
      await machine?.powerOff()
      server?.close().closeAllConnections()
    })

    it('keeps its files, login, alerts and silences, and notifies nobody', async () => {
      const files = () => shell('find /etc/promhive -type f -printf "%u:%g %m " -exec md5sum {} \\; | sort')
      const before = { files: await files(), pages: [...pages], ...(await alertsAndSilences()) }
      expect(before.silences.size).toBe(2)

      await shell('apt-get install ./promhive_*.deb')
      await soon('the new version is scraped', async () => {
        const running = await query(`prometheus_build_info{version="${buildInfo.version}"}`)
        return running.length > 0
      })
      for (const address of [url, alertmanagerUrl]) expect((await fetch(`${address}/metrics`)).status).toBe(401)
      await sleep(quietMs)

      expect({ files: await files(), pages, ...(await alertsAndSilences()) }).toEqual(before)
      expect(await query(`last_over_time(ALERTS{alertname!~"SiteDown|${alertsOnLoad}"}[${quietMs}ms])`)).toEqual([])
      expect((await get(url + blindSpotsPath)).data).toEqual([])
      expect(await shell('promhive status')).toMatch(/Sites: 2 of 5 up[^]*Checks: 2 of 2 up/)
    })

    it("follows the changelog's steps, and pages for an outage that begins meanwhile", async () => {
      const pagesBefore = pages.length
      expect(await shell('promhive keep-availability')).toContain('are kept for 400d')
      expect(await shell('promhive init --git')).toMatch(/Reloaded the service.\nGit will not get the secrets/)
      expect(machine.read('/etc/promhive/alertmanager.yml')).not.toContain('secret-path')

      brokenSites.add('/during')
      await soon('the alert is pending', async () => (await query('ALERTS{instance="during"}')).length > 0)
      await shell("sed -i 's/retry-for=5m/retry-for=72h/' /etc/promhive/promhive.env; systemctl restart promhive")
      await untilPaged('firing SiteDown during')
      // One notification, which lists all alerts of the group that are not silenced
      expect(pages.slice(pagesBefore).sort()).toEqual(['firing SiteDown during', 'firing SiteDown firing'])
      expect(await shell('promhive check')).not.toContain('WARNING')
    })

    it('resolves the alerts from before the upgrade', async () => {
      brokenSites.clear()
      for (const name of ['firing', 'acknowledged', 'during']) await untilPaged(`resolved SiteDown ${name}`)
      expect(pages.filter((page) => !/ SiteDown (firing|acknowledged|during)$/.test(page))).toEqual([])
    })

    it('has every acknowledged sample, and has logged no error', async () => {
      await sender.stop()
      const { acknowledgedMs } = sender
      expect(acknowledgedMs.at(-1)).toBeGreaterThan(Date.now() - 30_000)

      const idsPerQuery = 100
      for (let firstId = 0; firstId < seriesCount; firstId += idsPerQuery) {
        const ids = Array.from({ length: idsPerQuery }, (_, index) => firstId + index)
        const result = await query(`sent{id=~"${ids.join('|')}"}[1h]`)
        expect(result).toHaveLength(idsPerQuery)
        for (const { metric, values } of result) {
          const stored = new Map(values.map(([second, value]) => [Math.round(second * 1000), Number(value)]))
          expect(acknowledgedMs.filter((timeMs) => stored.get(timeMs) !== timeMs + Number(metric.id))).toEqual([])
        }
      }
      const gapsMs = acknowledgedMs.slice(1).map((timeMs, index) => timeMs - acknowledgedMs[index])
      console.log(`${acknowledgedMs.length * seriesCount} samples; longest gap ${largest(gapsMs)} ms`)
      expect(await shell('journalctl --unit promhive')).not.toMatch(/level=error/i)
    })
  },
)
