// An Alertmanager among real programs: a real Prometheus pages through it, a stock Alertmanager is its peer, and takes
// over its files.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

type Notice = Readonly<{
  status: string
  groupLabels: Record<string, string>
  alerts: readonly Readonly<{ labels: Record<string, string> }>[]
  receivedMs: number
}>
const stock = '/usr/bin/prometheus-alertmanager'
const own = [node, program, 'alertmanager']
const missing = missingPrograms('prometheus', stock)

describe.skipIf(missing !== '')(`alertmanager among real programs${missing === '' ? '' : ` (${missing})`}`, () => {
  const { path: root, remove } = temporaryDirectory()
  const running: Process[] = []
  const notices: Notice[] = []
  let webhook: Exporter

  beforeAll(async () => {
    webhook = await Exporter.start((request, response) => {
      let body = ''
      request.on('data', (chunk: Buffer) => (body += chunk.toString()))
      request.on('end', () => {
        notices.push({ ...JSON.parse(body), receivedMs: Date.now() })
        response.end()
      })
    })
    const route = {
      receiver: 'hook',
      group_by: ['alertname'],
      group_wait: '500ms',
      group_interval: '1s',
      repeat_interval: '1h',
    }
    writeFileSync(
      join(root, 'am.yml'),
      JSON.stringify({
        route,
        receivers: [{ name: 'hook', webhook_configs: [{ url: `http://${webhook.address}/` }] }],
      }),
    )
  })
  afterAll(async () => {
    await Promise.all(running.filter((child) => !child.ended).map((child) => child.stop()))
    await webhook.stop()
    remove()
  })

  const run = (command: readonly string[], ...flags: string[]): Process => {
    const child = new Process(command[0]!, [...command.slice(1), ...flags])
    running.push(child)
    return child
  }
  async function start(
    command: readonly string[],
    data: string,
    ...cluster: string[]
  ): Promise<{ url: string; process: Process }> {
    const port = await freePort()
    const flags = [
      `--config.file=${join(root, 'am.yml')}`,
      `--storage.path=${join(root, data)}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    const process = run(command, ...flags, ...(cluster.length === 0 ? ['--cluster.listen-address='] : cluster))
    const url = `http://127.0.0.1:${port}`
    await until('it is ready', async () => (await fetch(`${url}/-/ready`)).ok, 20_000)
    return { url, process }
  }
  const post = async (url: string, path: string, body: unknown): Promise<unknown> => {
    const answer = await fetch(url + path, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    })
    expect(answer.status).toBe(200)
    return answer.json().catch(() => null)
  }
  const alert = (alertname: string): object => ({
    labels: { alertname },
    endsAt: new Date(Date.now() + 600_000).toISOString(),
  })
  const silence = async (url: string, alertname: string): Promise<string> => {
    const times = { startsAt: new Date().toISOString(), endsAt: new Date(Date.now() + 3_600_000).toISOString() }
    const matchers = [{ name: 'alertname', value: alertname, isRegex: false }]
    const made = await post(url, '/api/v2/silences', { matchers, ...times, createdBy: 'test', comment: 'test' })
    return (made as { silenceID: string }).silenceID
  }
  const told = (alertname: string): number =>
    notices.filter(({ groupLabels }) => groupLabels['alertname'] === alertname).length
  const get = async (url: string, path: string) => (await fetch(url + path)).json()
  const flags = (port: number, peer: number): string[] => [
    `--cluster.listen-address=127.0.0.1:${port}`, `--cluster.advertise-address=127.0.0.1:${port}`, `--cluster.peer=127.0.0.1:${peer}`,
    '--cluster.peer-timeout=2s', '--cluster.gossip-interval=50ms', '--cluster.reconnect-interval=1s', '--cluster.pushpull-interval=2s',
  ] // prettier-ignore
  async function untilPaired(peers: readonly Readonly<{ url: string }>[]): Promise<void> {
    for (const { url } of peers) {
      const cluster = async () => (await get(url, '/api/v2/status')).cluster
      await until('both are members', async () => (await cluster()).peers.length === 2, 20_000)
      await until('it has settled', async () => (await cluster()).status === 'ready', 20_000)
    }
  }

  it.concurrent('a real Prometheus pages through it', { timeout: 60_000 }, async () => {
    const { url } = await start(own, 'alone')
    const rules = [
      { name: 'g', rules: [{ alert: 'Always', expr: 'vector(1)', annotations: { summary: 'it is {{ $value }}' } }] },
    ]
    writeFileSync(join(root, 'rules.yml'), JSON.stringify({ groups: rules }))
    const targets = [{ targets: [url.slice('http://'.length)] }]
    const alerting = { alertmanagers: [{ static_configs: targets }] }
    writeFileSync(
      join(root, 'prometheus.yml'),
      JSON.stringify({ global: { evaluation_interval: '1s' }, rule_files: ['rules.yml'], alerting }),
    )
    // the first alerts are lost: it finds its Alertmanagers seconds after its start
    run(
      ['prometheus'],
      `--config.file=${root}/prometheus.yml`,
      `--storage.tsdb.path=${root}/tsdb`,
      `--web.listen-address=127.0.0.1:${await freePort()}`,
      '--rules.alert.resend-delay=1s',
    )
    await until('the page', () => told('Always') > 0, 30_000)
  })

  it.concurrent('with a stock peer one of them notifies, and silences hold on both', { timeout: 60_000 }, async () => {
    const a = await freePort()
    const b = await freePort()
    const peers = await Promise.all([start(own, 'ours', ...flags(a, b)), start([stock], 'theirs', ...flags(b, a))])
    await untilPaired(peers)
    const ids = await Promise.all(peers.map(({ url }, i) => silence(url, `Quiet${i}`)))
    for (const { url } of peers)
      for (const id of ids) await until('it is on both', async () => (await fetch(`${url}/api/v2/silence/${id}`)).ok)
    for (const { url } of peers) await post(url, '/api/v2/alerts', ['Once', 'Quiet0', 'Quiet1'].map(alert))
    await until('one of them notifies', () => told('Once') > 0)
    await sleep(3_000) // the other's turn, and its flush behind it
    expect(['Once', 'Quiet0', 'Quiet1'].map(told)).toEqual([1, 0, 0])
    await Promise.all(peers.map(({ process }) => process.stop()))

    // each goes on with the other's files
    const swapped = await Promise.all([start([stock], 'ours'), start(own, 'theirs')])
    for (const { url } of swapped) {
      for (const id of ids) expect((await fetch(`${url}/api/v2/silence/${id}`)).ok).toBe(true)
      await post(url, '/api/v2/alerts', ['Once', 'Quiet0', 'Quiet1'].map(alert))
    }
    await sleep(2_000)
    expect(['Once', 'Quiet0', 'Quiet1'].map(told)).toEqual([1, 0, 0])
  })

  it.concurrent('a schedule mutes on a stock peer too, and a longer outage pages', { timeout: 120_000 }, async () => {
    const [a, b] = [await freePort(), await freePort()]
    const forgetful = ['--data.retention=5s', '--data.maintenance-interval=1s']
    const [ours, theirs] = await Promise.all([
      start(own, 'scheduling', ...flags(a, b)),
      start([stock], 'unaware', ...flags(b, a), ...forgetful),
    ])
    await untilPaired([ours, theirs])

    // A daily window that has begun with this minute, and ends in ten seconds
    const now = new Date()
    const { id, next } = await post(ours.url, '/api/promhive/schedules', {
      matchers: [{ name: 'alertname', value: 'Outage', isRegex: false }],
      cron: `${now.getUTCMinutes()} ${now.getUTCHours()} * * *`,
      duration: `${now.getUTCSeconds() + 10}s`,
      createdBy: 'test',
      comment: 'backup',
    })
    const onStock = (silenceId: string) => get(theirs.url, `/api/v2/silence/${silenceId}`)
    const occurrence = await until('the stock peer has the window', () => onStock(next[0].silenceID))
    const record = await until('the stock peer has the schedule', () => onStock(id))

    // Its user extends the window, and expires and edits the silence that stores the schedule
    const endsAt = new Date(Date.now() + 3_600_000).toISOString()
    expect(await post(theirs.url, '/api/v2/silences', { ...occurrence, endsAt })).toEqual({ silenceID: occurrence.id })
    await fetch(`${theirs.url}/api/v2/silence/${id}`, { method: 'DELETE' })
    await post(theirs.url, '/api/v2/silences', { ...record, endsAt })

    for (const { url } of [ours, theirs]) {
      await post(url, '/api/v2/alerts', [alert('Outage')])
      expect((await get(url, '/api/v2/alerts'))[0].status.silencedBy).toEqual([occurrence.id])
    }
    const isOutage = ({ groupLabels }: Notice): boolean => groupLabels['alertname'] === 'Outage'
    const page = await until('the page', () => notices.find(isOutage) ?? null, 30_000)
    expect(page.receivedMs).toBeGreaterThanOrEqual(Date.parse(next[0].endsAt))
    expect((await get(theirs.url, '/api/v2/alerts'))[0].status.silencedBy).toEqual([])

    // A peer with an empty disk gets the schedule from the stock one, whose retention has long passed
    await ours.process.stop()
    const fresh = await start(own, 'replacement', ...flags(a, b))
    await until('it has the schedule', async () => (await get(fresh.url, '/api/promhive/schedules'))[0]?.id === id)
    expect((await onStock(next[1].silenceID)).status.state).toBe('pending')
    await fetch(`${fresh.url}/api/promhive/schedules/${id}`, { method: 'DELETE' })
    await until('tomorrow is not muted', async () => (await onStock(next[1].silenceID)).status.state === 'expired')
  })
})
