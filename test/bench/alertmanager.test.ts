// What an Alertmanager costs: alerts that are renewed again and again, silences, inhibition, groups that are told of,
// pages and scrapes beside it.
// Small in every run; BENCH=1: 10,000 alerts in 1,000 groups, 500 silences, 100 inhibition rules for 75 seconds.
// BENCH_GROUPS=10000 makes it 100,000 alerts.
// BENCH_PEERS=/usr/bin/prometheus-alertmanager,… puts other programs with Alertmanager's flags through the same, one
// after the other.
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { cpuOf, mebibytesOf } from '../support/usage.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const large = process.env['BENCH'] === '1'
const groupsWanted = Number(process.env['BENCH_GROUPS'] ?? 1_000)
const [groups, perGroup, silences, rules, rounds, roundMs] = large
  ? [groupsWanted, 10, 500, 100, 5, 15_000]
  : [10, 5, 5, 5, 2, 500]
const peers = (process.env['BENCH_PEERS'] ?? '').split(',').filter((path) => path !== '')

const { path: root, remove } = temporaryDirectory()
let told = new Map<string, number>()
const receiver = createServer((request, response) => {
  const parts: Buffer[] = []
  request.on('data', (part: Buffer) => parts.push(part))
  request.on('end', () => {
    const { groupKey, alerts } = JSON.parse(Buffer.concat(parts).toString()) as { groupKey: string; alerts: unknown[] }
    told.set(groupKey, alerts.length)
    response.end('ok')
  })
})
beforeAll(() => new Promise<void>((resolve) => receiver.listen(0, '127.0.0.1', resolve)))
afterAll(() => {
  receiver.close()
  remove()
})

function configuration(): string {
  const { port } = receiver.address() as AddressInfo
  return JSON.stringify({
    route: {
      receiver: 'hook',
      group_by: ['alertname', 'job'],
      group_wait: '1s',
      group_interval: large ? '10s' : '1s',
      repeat_interval: '30s',
    },
    receivers: [{ name: 'hook', webhook_configs: [{ url: `http://127.0.0.1:${port}/` }] }],
    inhibit_rules: Array.from({ length: rules }, (_, i) => ({
      source_match: { severity: 'critical', team: `team-${i}` },
      target_match: { severity: 'warning', team: `team-${i}` },
      equal: ['cluster', 'job'],
    })),
  })
}

const alerts = (): object[] =>
  Array.from({ length: groups * perGroup }, (_, i) => {
    const group = i % groups
    const labels = {
      alertname: `HighErrorRate${group % 50}`, job: `job-${group}`, instance: `10.0.${i >> 8}.${i & 255}:9100`, cluster: `eu-${i % 7}`,
      severity: i % 10 === 0 ? 'critical' : 'warning', team: `team-${i % (rules * 2)}`, path: `/api/v1/resource/${i % 97}`,
    } // prettier-ignore
    const annotations = {
      summary: `Errors on ${labels.instance}`,
      description: 'More than a tenth of all requests have failed for five minutes.',
    }
    return {
      labels,
      annotations,
      endsAt: new Date(Date.now() + 240_000).toISOString(),
      generatorURL: 'http://prometheus:9090/graph?g0.expr=rate',
    }
  })

async function post(url: string, path: string, body: unknown): Promise<void> {
  const response = await fetch(url + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`)
  await response.arrayBuffer()
}

/** Seconds of CPU since its start, and its resident memory, MiB: the most it had, and what it has. */
function costOf(pid: number): { cpuSeconds: number; peakMib: number; nowMib: number } {
  const mib = (field): number => Math.round(mebibytesOf(pid, field))
  return { cpuSeconds: cpuOf(pid), peakMib: mib('VmHWM'), nowMib: mib('VmRSS') }
}

it.each([['promhive', [node, program, 'alertmanager']], ...peers.map((path): [string, string[]] => [path, [path]])])(
  '%s tells of every group',
  { timeout: 300_000 },
  async (name, command) => {
    told = new Map()
    const directory = join(root, name.replaceAll('/', '-'))
    const port = await freePort()
    const url = `http://127.0.0.1:${port}`
    writeFileSync(`${directory}.yml`, configuration())
    const flags = [
      `--config.file=${directory}.yml`,
      `--storage.path=${directory}`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--cluster.listen-address=',
    ]
    const server = new Process(command[0]!, [...command.slice(1), ...flags])
    try {
      await until('it is ready', async () => (await fetch(`${url}/-/ready`)).ok).catch((thrown) => {
        throw new Error(server.log, { cause: thrown })
      })
      const idle = costOf(server.pid)
      const endsAt = new Date(Date.now() + 3_600_000).toISOString()
      for (let i = 0; i < silences; i++) {
        const matchers = [
          { name: 'instance', value: `10.0.200.${i & 255}:9100`, isRegex: false },
          { name: 'cluster', value: `eu-.*${i}`, isRegex: true },
        ]
        await post(url, '/api/v2/silences', {
          matchers,
          startsAt: new Date().toISOString(),
          endsAt,
          createdBy: 'bench',
          comment: `silence ${i}`,
        })
      }
      const all = alerts()
      for (let round = 0; round < rounds; round++) {
        const startMs = performance.now()
        for (let at = 0; at < all.length; at += 64) await post(url, '/api/v2/alerts', all.slice(at, at + 64))
        for (const path of ['/metrics', '/api/v2/alerts/groups', '/metrics'])
          await (await fetch(url + path)).arrayBuffer()
        await sleep(Math.max(0, roundMs - (performance.now() - startMs)))
      }
      await until('all groups are told of', () => told.size === groups, 60_000)
      const { cpuSeconds, peakMib } = costOf(server.pid)
      if (large) await sleep(10_000)
      const { nowMib } = costOf(server.pid)
      if (large)
        console.log(
          `${name}: ${cpuSeconds.toFixed(1)} s CPU (${idle.cpuSeconds.toFixed(1)} s of them its start), ${peakMib} MiB at the peak, ${nowMib} MiB ten seconds after it (${idle.nowMib} MiB idle)`,
        )
      expect(told.size).toBe(groups)
    } finally {
      await server.stop()
    }
  },
)
