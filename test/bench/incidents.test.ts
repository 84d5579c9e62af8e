// A server with 100,000 incidents, each with labels of its own: its start, the time of requests, and its memory. Build
// it first. The server gets GOMEMLIMIT, if that is set.
import { mkdirSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { encodeFrame } from '../../protocols/bus/incident-records.ts'
import { incidentRecord, pageEvent } from '../support/paging/incident-records.ts'
import { ServerHome } from '../support/server.ts'

function fileOf(count: number): Buffer {
  const sinceMs = Date.now() - 89 * 86_400_000
  const frames = Array.from({ length: count }, (_, i) => {
    const startMs = sinceMs + Math.floor((i / count) * 88 * 86_400_000)
    const instance = `host-${i}.example.org:9100`
    const labels = {
      alertname: `Rule${i % 200}`,
      instance,
      job: 'node',
      namespace: `team-${i % 20}`,
      severity: 'warning',
    }
    const annotations = [
      'description',
      `${instance} has less than 5 % of its disk left, and will be full in four hours.`,
      'runbook_url',
      'https://runbooks.example.org/node/disk-filling-up',
    ]
    const rule = {
      expr: 'node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.05',
      forMs: 0,
      group: 'node',
      file: 'node.yml',
      value: '0.04',
    }
    const events = [
      pageEvent(startMs + 30_000),
      pageEvent(startMs + 330_000, { status: 'resolved', reason: 'all alerts resolved' }),
    ]
    const changes = {
      source: 'rule',
      details: { rank: 2, annotations, generatorUrl: '', rule },
      events,
      addedLabels: ['cluster', 'eu'],
    }
    return encodeFrame({ kind: 'incident', record: incidentRecord(labels, startMs, startMs + 240_000, changes) })
  })
  return Buffer.concat([encodeFrame({ kind: 'bounds', beganMs: sinceMs, floors: [] }), ...frames])
}

it.skipIf(process.env['BENCH'] !== '1').each([0, 100_000])('%i incidents', { timeout: 280_000 }, async (count) => {
  const home = new ServerHome({ config: '', flags: ['--storage.workers=1'] })
  const file = fileOf(count)
  mkdirSync(`${home.dataDirectory}/incidents`, { recursive: true })
  writeFileSync(`${home.dataDirectory}/incidents/records`, file)
  const startedMs = performance.now()
  const server = await home.start()
  onTestFinished(() => server.stop().then(() => home.remove()))
  const figures: Record<string, unknown> = {
    count,
    fileMiB: file.length >> 20,
    readyMs: Math.round(performance.now() - startedMs),
  }
  await expect.poll(() => server.metric('promhive_incidents'), { timeout: 120_000, interval: 250 }).toBe(count)
  const cpuMs = async () => Math.round((await server.metric('process_cpu_seconds_total')) * 1000)
  Object.assign(figures, { loadedMs: Math.round(performance.now() - startedMs), cpuMs: await cpuMs() })
  for (const path of [
    '',
    '?match[]={namespace="team-3"}',
    '?receiver=pager&limit=1000',
    '/summary?timezone=Europe/Berlin',
  ]) {
    const beforeCpuMs = await cpuMs()
    const beforeMs = performance.now()
    const { data } = await (await fetch(`${server.url}/api/promhive/incidents${path}`)).json()
    figures[path || 'list'] =
      `${Math.round(performance.now() - beforeMs)} ms, ${(await cpuMs()) - beforeCpuMs} ms of CPU`
    expect(data.total.incidents ?? data.total).toBe(path.includes('team-3') ? count / 20 : count)
  }
  await sleep(10_000)
  const mebibytes = async (name: string) => Math.round((await server.metric(name)) / 2 ** 20)
  console.log({
    ...figures,
    sizeMiB: await mebibytes('promhive_incidents_size_bytes'),
    residentMiB: await mebibytes('process_resident_memory_bytes'),
  })
})
