// docker-compose.yml, without Grafana and without its published ports. `npm run test:containers` runs this file.
import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { buildMsMax, root, skipped } from '../support/containers/engine.ts'
import { admitsAnonymous } from '../support/nats/anonymous.js'
import { until } from '../support/processes.ts'

const nodes = ['promhive', 'promhive-2', 'promhive-3']
const alertmanagers = ['alertmanager', 'alertmanager-2']

/** Returns a function that runs Compose on a project that lasts until the end of the test. */
function newProject() {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-compose-'))
  const override = join(directory, 'override.yml')
  // Other programs of this machine may have these ports
  writeFileSync(
    override,
    `services:\n${[...nodes, ...alertmanagers].map((name) => `  ${name}:\n    ports: !reset []\n`).join('')}`,
  )
  const [program, ...first] =
    spawnSync('docker', ['compose', 'version']).status === 0 ? ['docker', 'compose'] : ['docker-compose']
  const project = [...first, '--project-name=promhive-test', '--file=docker-compose.yml', `--file=${override}`]
  const compose = async (...words) =>
    (await promisify(execFile)(program, [...project, ...words], { cwd: root, maxBuffer: 1 << 26 })).stdout
  onTestFinished(async () => {
    await compose('down', '--volumes', '--timeout=0')
    rmSync(directory, { recursive: true })
  }, 120_000)
  return compose
}

describe.skipIf(skipped !== '')(`docker-compose.yml ${skipped}`, () => {
  it(
    'is healthy, locks NATS, links to published addresses, and keeps its samples over `down` and `up`',
    { timeout: buildMsMax },
    async () => {
      const compose = newProject()
      const get = async (service, url) => JSON.parse(await compose('exec', '-T', service, 'wget', '-qO-', url))
      const api = async (node, path) => (await get(node, `http://localhost:9090/api/v1/${path}`)).data
      const query = async (node, text, timeMs = Date.now()) =>
        (await api(node, `query?query=${encodeURIComponent(text)}&time=${timeMs / 1000}`)).result
      const up = async () => {
        const startMs = Date.now()
        await compose('up', '--wait', ...nodes, ...alertmanagers, 'node-exporter')
        const isSettled = async () => {
          const { settled, nodes: members } = await api('promhive', 'cluster')
          return settled && members.filter(({ alive }) => alive).length === nodes.length
        }
        await until('the hive has settled', isSettled, 180_000, 2_000)
        const areScraped = async () =>
          (await query('promhive', `up == 1 and timestamp(up) > ${startMs / 1000}`)).length === 6
        await until('all targets are scraped', areScraped, 90_000, 2_000)
      }

      await compose('build', ...nodes, ...alertmanagers)
      await up()
      expect((await api('promhive-2', 'status/flags'))['web.external-url']).toBe('http://localhost:9090')
      const natsPorts = [1, 2, 3].flatMap((i) => [`nats-${i}:4222`, `nats-${i}:6222`])
      const probe = `Promise.all(${JSON.stringify(natsPorts)}.map(${admitsAnonymous})).then(JSON.stringify).then(console.log)`
      expect(JSON.parse(await compose('exec', '-T', 'alertmanager', 'node', '--eval', probe))).toEqual(
        natsPorts.map(() => false),
      )
      const peers = async () => (await get('alertmanager', 'http://localhost:9093/api/v2/status')).cluster.peers
      await expect.poll(peers, { timeout: 60_000, interval: 2_000 }).toHaveLength(alertmanagers.length)

      // A scrape that began before this time has ended
      const beforeMs = Date.now() - 5_000
      const samples = await query('promhive', '{job="node"}[1h]', beforeMs)
      const ups = await query('promhive', 'up[1h]', beforeMs)
      expect(ups.length).toBeGreaterThan(0)
      await compose('stop')
      const firstLog = await compose('logs', ...nodes, ...alertmanagers)
      expect(firstLog.match(/See you next time/g)).toHaveLength(nodes.length)
      await compose('down')

      // The other nodes wait for the first one, which meanwhile lacks some shards. How long that takes depends on the
      // machine
      await compose('up', '--wait', 'promhive')
      const isPartial = async () => (await compose('logs', 'promhive')).includes('has created a partial replica')
      await until('the first node has partial replicas', isPartial, 90_000, 2_000)
      await up()
      for (const node of nodes) {
        expect(await query(node, '{job="node"}[1h]', beforeMs)).toEqual(samples)
        expect(await query(node, 'up[1h]', beforeMs)).toEqual(ups)
      }
      const log = firstLog + (await compose('logs', ...nodes, ...alertmanagers))
      expect(log.split('\n').filter((line) => /level=ERROR|will be lost/.test(line))).toEqual([])
    },
  )
})
