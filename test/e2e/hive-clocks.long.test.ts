// One node of a hive has a wrong clock, from its start or after a jump.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { hourMs, realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'

const preload = join(import.meta.dirname, '../support/hive/shifted-clock.cjs')
const shifted = (byMs: number) => ({
  files: { shift: String(byMs) },
  wrap: (data) => ['env', `NODE_OPTIONS=--require ${preload}`, `CLOCK_SHIFT_FILE=${join(data, '../shift')}`],
})
const writeNow = (server) => write(server, [{ labels: [['__name__', 'now']], samples: [[1, Date.now()]] }])
const readiness = async ({ url }) => (await fetch(`${url}/-/ready`)).text()
const polling = { timeout: 15_000, interval: 100 }

describe.skipIf(natsMissing)(`a node with a wrong clock ${natsMissing}`, { timeout: waitMs }, () => {
  it.each([[['a']], [['a', 'b']]])('beside %j is not ready, and lets senders retry', async (others) => {
    const hive = await realHive(['--cluster.shards=2'])
    for (const name of others) await hive.start(name)
    const c = await hive.start('c', shifted(-hourMs))
    expect(await writeNow(c)).toBe(503)
    expect(await readiness(c)).toMatch(/clock of this node is (1h|59m).* behind the hive/)
    expect(await c.metric('prometheus_ready')).toBe(0)
    expect(await writeNow(hive.servers.a)).toBe(204)
    await expect.poll(async () => (await hive.status()).underWay, polling).toContain('the clock of c is wrong')
    hive.homes.c.write('shift', '0')
    await expect.poll(() => writeNow(c), polling).toBe(204)
  })

  it('neither scrapes nor uploads while it is ahead', async () => {
    const exporter = await Exporter.text(() => 'm 1\n')
    const bucket = temporaryDirectory()
    onTestFinished(() => (bucket.remove(), exporter.stop()))
    const targets = Array.from({ length: 12 }, (_, i) => `{targets: ['${exporter.address}'], labels: {i: '${i}'}}`)
    const config = `global: {scrape_interval: 1s, external_labels: {hive: h}}\nscrape_configs: [{job_name: j, static_configs: [${targets}]}]`
    const hive = await realHive(['--cluster.shards=2'], { config })
    const [a] = [await hive.start('a'), await hive.start('b')]
    // Only this node has the bucket, so it takes over uploads that are overdue
    const flags = [`--objstore.config={type: FILESYSTEM, config: {directory: '${bucket.path}'}}`]
    const c = await hive.start('c', { ...shifted(0), flags })
    await hive.settled()
    await until('all targets are scraped', async () => (await a.value('count(up)')) === 12, waitMs)
    hive.homes.c.write('shift', String(4 * hourMs))
    await expect.poll(() => readiness(c), polling).toMatch(/ahead of the hive/)
    await expect(c.value('count(up)')).rejects.toThrow(/^503 .*clock/)
    await c.stop()
    await hive.start('c')
    await sleep(10_000)
    expect(await a.value('count(count_over_time(up[3h]))', Date.now() + 5 * hourMs)).toBeNull()
    await expect.poll(() => a.value('count(count_over_time(up[5s]))'), polling).toBe(12)
    expect(readdirSync(bucket.path).filter((name) => existsSync(join(bucket.path, name, 'meta.json')))).toEqual([])
  })
})
