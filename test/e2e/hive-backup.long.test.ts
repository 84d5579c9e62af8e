// Backups of a hive with a full disk, and of all that is not a sample; and their restore.
import { readdirSync, readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { Exporter } from '../support/exporter.ts'
import { onDiskOf, realHive, waitMs } from '../support/hive/real-hive.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'

const contents = (directory: string) =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => [parentPath, name, readFileSync(join(parentPath, name), 'hex')])

describe.skipIf(natsMissing)(`a backup of a hive ${natsMissing}`, { timeout: 2 * waitMs }, () => {
  it.skipIf(!canMount())('has every acknowledged sample while one disk is full', async () => {
    const hive = await realHive(['--cluster.shards=2'], { wrap: onDiskOf('32m') })
    for (const name of ['a', 'b']) await hive.start(name)
    await hive.settled()
    const samples = await hive.writeHistory(8, 40, 4)
    for (const full of ['a', 'b']) {
      const restored = await realHive(['--cluster.shards=2'])
      const free = hive.fillDisk(full)
      const { dataDirectory } = await restored.prepare('a')
      expect(await hive.tool('backup', dataDirectory)).toEqual({
        code: 0,
        log: expect.stringMatching(/Left out .*space/),
      })
      free()
      await restoreInPlace(dataDirectory)
      expect(await hive.countHistory(await restored.start('a'))).toBe(samples)
    }
  })

  it('restores silences, the notification log and dashboards, and stays untouched', { timeout: 240_000 }, async () => {
    const paged = []
    const pager = await Exporter.start(async (request, response) => {
      paged.push(JSON.parse(Buffer.concat(await request.toArray()).toString()).commonLabels.alertname)
      response.end()
    })
    onTestFinished(() => pager.stop())
    const receivers = [{ name: 'pager', webhook_configs: [{ url: `http://${pager.address}/` }] }]
    const files = {
      'am.yml': JSON.stringify({
        route: { receiver: 'pager', group_by: ['alertname'], group_wait: '10ms' },
        receivers,
      }),
    }
    const newHive = () => realHive(['--cluster.shards=2', '--web.enable-dashboard-editing'], { files })
    /** Starts a node, and returns a client of its Alertmanager. */
    const start = async (of, name, ...flags) => {
      const home = await of.prepare(name)
      const address = `127.0.0.1:${await freePort()}`
      flags.push(`--alertmanager.config.file=${home.path}/am.yml`, `--alertmanager.web.listen-address=${address}`)
      of.servers[name] = await home.start('--alertmanager.cluster.listen-address=', ...flags)
      const headers = { 'Content-Type': 'application/json' }
      return (path, body?) =>
        fetch(`http://${address}/api/v2/${path}`, body && { method: 'POST', headers, body: JSON.stringify(body) })
    }
    const hive = await newHive()
    const alertmanagers = {
      a: await start(hive, 'a'),
      b: await start(hive, 'b', `--alertmanager.storage.path=${hive.homes.a.path}/of-b`),
    }
    await hive.settled()
    await alertmanagers.b('alerts', [{ labels: { alertname: 'Old' } }])
    await until('the alert is sent', () => paged.length === 1)
    const samples = await hive.writeHistory(8, 40, 4)
    for (const [comment, request] of Object.entries(alertmanagers)) {
      const startsAt = new Date()
      const endsAt = new Date(Date.now() + 3_600_000)
      await request('silences', {
        matchers: [{ name: 'x', value: 'y', isRegex: false }],
        startsAt,
        endsAt,
        createdBy: 'me',
        comment,
      })
    }
    const text = JSON.stringify({ uid: 'mine', title: 'Mine', panels: [] })
    const dashboard = ({ servers }, init?) => fetch(`${servers.a.url}/api/promhive/dashboard/source?uid=mine`, init)
    expect((await dashboard(hive, { method: 'PUT', headers: { 'If-None-Match': '*' }, body: text })).status).toBe(200)

    const backup = join(hive.homes.a.path, 'backup')
    expect(await hive.tool('backup', backup)).toMatchObject({ code: 0 })
    expect(readdirSync(backup)).toEqual(expect.arrayContaining(['alertmanager', 'dashboards', 'origin']))
    const before = contents(backup)
    const restored = await newHive()
    const { dataDirectory, path } = await restored.prepare('a')
    expect(await hive.tool('restore-backup', backup, dataDirectory)).toMatchObject({ code: 0 })
    const alertmanager = await start(restored, 'a')
    await alertmanager('alerts', [{ labels: { alertname: 'Old' } }, { labels: { alertname: 'New' } }])
    expect(await hive.countHistory(restored.servers.a)).toBe(samples)
    expect((await (await alertmanager('silences')).json()).map(({ comment }) => comment).sort()).toEqual(['a', 'b'])
    expect(await (await dashboard(restored)).text()).toBe(text)
    await restored.configure('storage: {tsdb: {retention: {time: 1h}}}')
    await until(
      'retention has deleted blocks',
      async () => (await hive.countHistory(restored.servers.a)) < samples,
      waitMs,
      250,
    )
    // A backup has no alerts, so notifications wait for one round of the rules
    await until('the new alert is sent', () => paged.includes('New'), 90_000, 1_000)
    expect(paged).toEqual(['Old', 'New'])
    expect(contents(backup)).toEqual(before)

    const other = join(path, 'other')
    truncateSync(join(backup, readdirSync(backup)[0], 'index'), 100)
    for (const [from, to, why] of [
      [backup, dataDirectory, 'it is not empty'],
      [backup, join(backup, 'data'), 'must be outside'],
      [dataDirectory, other, 'a server has used it'],
      [join(path, 'missing'), other, 'there is no backup'],
      [backup, other, '/index'],
    ])
      expect(await hive.tool('restore-backup', from, to)).toEqual({ code: 1, log: expect.stringContaining(why) })
    expect(readdirSync(other)).toEqual([])
  })
})
