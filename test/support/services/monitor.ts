// A server from `promhive init` with its defaults, in a sandbox. Its notifications go to a webhook.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { serviceFile } from '../../../src/config/built-in-rules/service-files.ts'
import { minuteMs } from '../../../src/core/base/time/units.ts'
import { node, program } from '../server.ts'
import { responds } from './programs.ts'
import type { Sandbox } from './sandbox.ts'

const webhook = `import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
createServer(async (request, response) => {
  console.log((await text(request)).trim())
  response.end()
}).listen(8300, '127.0.0.1')
`

/** A sandbox shares its CPUs, memory and disk with whatever else runs. */
const alertsOfTheHost = ['CpuBusy', 'MemoryAlmostFull', 'BlindSpot failing-disk']

/** @param reportsKills whether to list kills for memory, which the kernel counts for the whole host. */
export async function startMonitor(sandbox: Sandbox, { reportsKills = false } = {}) {
  const ignored = reportsKills ? alertsOfTheHost : [...alertsOfTheHost, 'ProcessKilledForMemory']
  const promhive = (args: string) => sandbox.run(`cd monitor && ${node} ${program} ${args}`)
  const start = async (): Promise<void> => {
    await sandbox.start('promhive', `env --chdir=monitor ${node} ${program} start`)
    await responds(sandbox, 'http://127.0.0.1:9090/-/ready')
  }

  sandbox.write('webhook.mjs', webhook)
  await sandbox.start('webhook', 'node webhook.mjs')
  await sandbox.run('mkdir monitor')
  await promhive('init --webhook=http://127.0.0.1:8300/ --no-test --ports=1')
  await start()

  const monitor = {
    ignored,
    promhive,
    start,
    async api(path: string, parameters: Readonly<Record<string, string>> = {}) {
      const form = new URLSearchParams(parameters)
      const body = JSON.parse(await sandbox.run(`curl -sS 'http://127.0.0.1:9090/api/v1/${path}?${form}'`))
      if (body.status !== 'success') throw new Error(`${path} ${JSON.stringify(parameters)}: ${body.error}`)
      return body.data
    },
    /** Such as `firing NginxDown`. A notification repeats the other alerts of its group, so only changes are listed. */
    notified(): string[] {
      const lines = readFileSync(join(sandbox.path, 'webhook.log'), 'utf8').split('\n').slice(0, -1)
      const states = new Map<string, string>()
      const changes: string[] = []
      for (const { status, labels } of lines.flatMap((line) => JSON.parse(line).alerts)) {
        const subject = labels.proxy ?? labels.name ?? labels.mountpoint ?? labels.kind
        if (states.get(JSON.stringify(labels)) !== status)
          changes.push([status, labels.alertname, subject].join(' ').trim())
        states.set(JSON.stringify(labels), status)
      }
      return changes.filter((change) => !ignored.some((alert) => change.includes(alert)))
    },
    /** Waits until each of the alerts was notified with the status. */
    async notifies(status: string, alerts: readonly string[], minutes: number): Promise<void> {
      const expected = expect.arrayContaining(alerts.map((alert) => `${status} ${alert}`))
      // Unlike `expect.poll`, this works in concurrent tests
      await vi.waitFor(() => expect(monitor.notified()).toEqual(expected), {
        timeout: minutes * minuteMs,
        interval: 5_000,
      })
    },
    /** Waits until the alerts have resolved. Each must have fired once, and no other. */
    async resolvesExactly(alerts: readonly string[], minutes: number): Promise<void> {
      await monitor.notifies('resolved', alerts, minutes)
      const expected = alerts.flatMap((alert) => [`firing ${alert}`, `resolved ${alert}`])
      expect(monitor.notified().sort()).toEqual(expected.sort())
    },
    /** The titles of the panels without a series. */
    async emptyPanels(service: string, instance: string): Promise<string[]> {
      const values = { instance, __rate_interval: '1m', __range_s: '3600', __range: '1h' }
      const empty = []
      for (const { title, queries } of serviceFile(service, 'dashboard.yml').rows.flatMap(({ panels }) => panels)) {
        const query = Object.values(queries)[0].replaceAll(/\$(\w+)/g, (_, name) => values[name])
        if ((await monitor.api('query', { query })).result.length === 0) empty.push(title)
      }
      return empty
    },
  }
  return monitor
}

export type Monitor = Awaited<ReturnType<typeof startMonitor>>
