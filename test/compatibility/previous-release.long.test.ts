// The previous release as a control: both versions get the same ordinary setups and clients, and whatever the release
// serves, this version must serve with the same result. This finds new limits and protections that stop ordinary work.
import { rmSync } from 'node:fs'
import bcrypt from 'bcryptjs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { startWebhooks } from '../support/access/webhooks.ts'
import { configWithRights, minioMissing, startMinio } from '../support/buckets/minio.ts'
import { backfill, nodeOf, waitMs } from '../support/buckets/processes.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { program } from '../support/server.ts'
import { realClients } from './real-clients.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)
const released = launcherOf(releases.at(-1), path)
const missing = released === '' ? '(skipped: this checkout lacks the release)' : ''

/** Does the jobs in order with each version. `prepare` returns what the jobs get. */
async function compare(prepare, jobs) {
  const observe = async (launcher) => {
    const setup = await prepare(launcher)
    const seen = {}
    for (const [name, job] of Object.entries(jobs))
      seen[name] = await job(setup).catch((thrown) => new Error(String(thrown)))
    return seen
  }
  const [before, now] = await Promise.all([released, program].map(observe))
  for (const name of Object.keys(jobs)) {
    // A job that fails with both versions would compare nothing
    expect.soft(now[name], name).not.toBeInstanceOf(Error)
    if (before[name] instanceof Error) console.log(`only this version serves "${name}": ${before[name].message}`)
    else expect.soft(now[name], name).toEqual(before[name])
  }
  const served = Object.values(before).filter((result) => !(result instanceof Error))
  expect(served.length, 'a release that fails most jobs is no control').toBeGreaterThan(Object.keys(jobs).length / 2)
}

const clientsMissing = missing || missingPrograms('prometheus', 'promtool', 'amtool', 'prometheus-node-exporter')

describe.skipIf(clientsMissing)(`real clients ${clientsMissing}`, { timeout: 600_000 }, () => {
  let target
  beforeAll(async () => {
    target = `127.0.0.1:${await freePort()}`
    const exporter = new Process('prometheus-node-exporter', [
      `--web.listen-address=${target}`,
      '--collector.disable-defaults',
      '--collector.meminfo',
    ])
    return () => exporter.stop()
  })

  async function start(launcher, { memory, guarded }) {
    const node = await nodeOf(launcher)
    const pager = await startWebhooks()
    onTestFinished(pager.stop)
    const { home } = node
    const config = {
      global: { scrape_interval: '2s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'node', static_configs: [{ targets: [target] }] }],
    }
    home.write('prometheus.yml', JSON.stringify(config))
    home.write('rules.yml', 'groups: [{ name: g, rules: [{ alert: Own, expr: \'up{job="node"}\' }] }]')
    home.write('alertmanager.yml', pager.config('/'))
    home.write('web.yml', `basic_auth_users: { ann: ${bcrypt.hashSync('secret', 4)} }`)
    if (memory !== undefined) home.wrap = ['env', `GOMEMLIMIT=${memory}`]
    const embedded = { alertmanager: `127.0.0.1:${await freePort()}`, pushgateway: `127.0.0.1:${await freePort()}` }
    await node.start(
      '--web.enable-otlp-receiver',
      `--alertmanager.config.file=${home.path}/alertmanager.yml`,
      ...Object.entries(embedded).map(([part, address]) => `--${part}.web.listen-address=${address}`),
      ...(guarded === undefined
        ? []
        : [`--${guarded === 'server' ? '' : `${guarded}.`}web.config.file=${home.path}/web.yml`]),
      // The parts would otherwise take the server's password
      ...(guarded === 'server' ? Object.keys(embedded).map((part) => `--${part}.web.config.file=`) : []),
    )
    const addresses = Object.entries({ server: node.server.address, ...embedded })
    const urls = Object.fromEntries(
      addresses.map(([part, address]) => [part, `http://${part === guarded ? 'ann:secret@' : ''}${address}`]),
    )
    return { urls, home, pager }
  }

  it.each([
    ['256 MiB of memory', { memory: '256MiB' }],
    ['a password only for the server', { guarded: 'server' }],
    ['a password only for the Alertmanager', { guarded: 'alertmanager' }],
  ])('%s', (_, setup) => compare((launcher) => start(launcher, setup), realClients))
})

describe.skipIf(missing || minioMissing)(`a bucket ${missing || minioMissing}`, { timeout: 600_000 }, () => {
  it('without the right to delete, and then only with the rights to read', async () => {
    const minio = await startMinio()
    onTestFinished(() => minio.close())
    async function prepare(launcher) {
      const node = await nodeOf(launcher)
      const prefix = launcher === released ? 'released' : 'current'
      async function start(...rights) {
        const config = await configWithRights(minio, ['ListBucket', 'GetObject', ...rights])
        await node.start(`--objstore.config=${JSON.stringify({ type: 'S3', prefix, config })}`)
      }
      return { node, start }
    }
    async function replaceDisk({ node, start }, ...rights) {
      await node.server.stop('SIGTERM', waitMs)
      rmSync(node.home.dataDirectory, { recursive: true })
      await start(...rights)
      return [await until('the history is read', async () => (await node.ids()) || null), await node.write(Date.now())]
    }
    await compare(prepare, {
      async 'a block is uploaded'({ node, start }) {
        backfill(node)
        await start('PutObject')
        await node.write(Date.now())
        return until(
          'an upload',
          async () => (await node.server.metric('promhive_history_uploads_total')) || null,
          waitMs,
          250,
        )
      },
      'a series is deleted': ({ node }) => node.delete('a').then(node.ids),
      'a server with an empty disk takes over': (setup) => replaceDisk(setup, 'PutObject'),
      'a server that may only read serves the history': (setup) => replaceDisk(setup),
    })
  })
})
