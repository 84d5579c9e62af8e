// An Alertmanager on a real file system that is read-only or full: a tmpfs in a mount namespace of its own.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

it.concurrent.for([
  { how: 'alone', fault: 'read-only', mount: 'mount -t tmpfs -o ro x "$0"', repair: 'mount -o remount,rw "$0"' },
  {
    how: 'embedded',
    fault: 'no space',
    mount: 'mount -t tmpfs -o size=64k x "$0"; cat /dev/zero > "$0/fill"',
    repair: 'rm "$0/fill"',
  },
])(
  '$how, with "$fault": notifies, keeps silences, says so, and saves them later',
  { timeout: 90_000 },
  async (row, context) => {
    context.skip(!canMount(), 'needs unshare, nsenter and the right to mount a tmpfs')
    let pages = 0
    const webhook = await Exporter.start((_, response) => (pages++, response.end()))
    const config = {
      route: { receiver: 'w', group_wait: '0s' },
      receivers: [{ name: 'w', webhook_configs: [{ url: `http://${webhook.address}/` }] }],
    }
    const home = new ServerHome({ config: '{}', files: { 'am.yml': JSON.stringify(config), 'am/mount-point': '' } })
    const storage = join(home.path, 'am')
    const own = `127.0.0.1:${await freePort()}`
    const host = `127.0.0.1:${await freePort()}`
    const flags = [
      `config.file=${home.path}/am.yml`,
      `storage.path=${storage}`,
      `web.listen-address=${own}`,
      'cluster.listen-address=',
    ]
    const serve = [
      `--config.file=${home.path}/prometheus.yml`,
      `--storage.tsdb.path=${home.dataDirectory}`,
      `--web.listen-address=${host}`,
    ]
    const command =
      row.how === 'alone'
        ? ['alertmanager', ...flags.map((flag) => `--${flag}`)]
        : ['serve', ...serve, '--storage.workers=1', ...flags.map((flag) => `--alertmanager.${flag}`)]
    const child = new Process('unshare', [
      '-rm',
      'sh',
      '-c',
      `${row.mount}; exec "$@"`,
      storage,
      node,
      program,
      ...command,
    ])
    context.onTestFinished(async () => {
      await child.stop('SIGKILL')
      await webhook.stop()
      home.remove()
    })
    const get = async (path: string, at = own) => (await fetch(`http://${at}${path}`)).text()
    const post = (path: string, body: unknown) =>
      fetch(`http://${own}${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      })
    const notices = () => (row.how === 'alone' ? get('/api/promhive/notices') : get('/api/v1/notifications', host))
    await until('the start', async () => child.ended || (await get('/-/ready')) === 'OK', 60_000)
    expect(child.ended, child.log).toBe(false)

    const matchers = [{ name: 'alertname', value: 'Quiet', isRegex: false }]
    const times = { startsAt: new Date().toISOString(), endsAt: new Date(Date.now() + 3_600_000).toISOString() }
    const response = await post('/api/v2/silences', { matchers, ...times, createdBy: 'me', comment: 'x' })
    expect(response.status).toBe(200)
    const { silenceID } = (await response.json()) as { silenceID: string }
    await post('/api/v2/alerts', [{ labels: { alertname: 'Quiet' } }, { labels: { alertname: 'Loud' } }])
    await until('the notification', () => pages > 0, 20_000)
    expect(await get('/api/v2/alerts?filter=alertname=Quiet')).toContain(`"silencedBy":["${silenceID}"]`)
    expect(child.log).toMatch(new RegExp(`level=ERROR.*kept in memory only.*${row.fault}`, 'i'))
    expect(await get('/metrics')).toContain('promhive_alertmanager_storage_failing{file="silences"} 1')
    expect(await notices()).toMatch(new RegExp(`Silences are kept in memory only.*${row.fault}`))

    execFileSync('nsenter', [
      '-t',
      String(child.pid),
      '-U',
      '-m',
      '--preserve-credentials',
      'sh',
      '-c',
      row.repair,
      storage,
    ])
    await until('the end of the notices', async () => !(await notices()).includes('memory'), 20_000)
    expect(await get('/metrics')).toContain('promhive_alertmanager_storage_failing{file="silences"} 0')
    expect(readFileSync(`/proc/${child.pid}/root${storage}/silences`, 'latin1')).toContain(silenceID)
  },
)
