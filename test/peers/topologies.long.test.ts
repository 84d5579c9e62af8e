// The topologies of examples/: each runs as it stands, but for its addresses and its pace.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, until } from '../support/processes.ts'
import { root, ServerHome, type Server } from '../support/server.ts'

const directory = join(root, 'examples/topologies')
const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const clean of cleanups.splice(0).toReversed()) await clean()
})

/** A server with an example's configuration; `places` are the addresses that stand for those in the file. */
async function run(
  file: string,
  places: Readonly<Record<string, string>>,
  flags: readonly string[] = [],
  replica = '',
): Promise<Server> {
  let config = readFileSync(join(directory, file), 'utf8').replace(
    'scrape_interval: 15s',
    'scrape_interval: 250ms\n  scrape_timeout: 250ms\n  evaluation_interval: 250ms',
  )
  for (const [from, to] of Object.entries(places)) config = config.replaceAll(from, to)
  config = config.replace('${REPLICA}', replica)
  const files = { 'alerts.yml': readFileSync(join(directory, 'alerts.yml'), 'utf8').replace('for: 1m', 'for: 0s') }
  const home = new ServerHome({
    config,
    files,
    flags: ['--storage.workers=1', ...flags],
    ...(places['self'] && { listen: places['self'] }),
  })
  const server = await home.start()
  cleanups.push(async () => {
    if (!server.process.ended) await server.stop('SIGKILL')
    home.remove()
  })
  return server
}

async function application(): Promise<string> {
  const exporter = await Exporter.text(() => 'load 1\n')
  cleanups.push(() => exporter.stop())
  return exporter.address
}

const receives = ['--web.enable-remote-write-receiver']

describe.skipIf(process.env['LONG'] !== '1')('topologies (LONG=1 starts their servers)', () => {
  it('an HA pair tells of an alert once, and goes on when one dies', async () => {
    const alertmanager = `127.0.0.1:${await freePort()}`
    const flags = [
      `--alertmanager.config.file=${join(root, 'examples/compose/alertmanager.yml')}`,
      `--alertmanager.web.listen-address=${alertmanager}`,
    ]
    await run('store.yml', {}, flags)
    const down = `127.0.0.1:${await freePort()}`
    const places = { 'localhost:9093': alertmanager, 'localhost:9100': down }
    const pair = await Promise.all(['a', 'b'].map((replica) => run('ha-pair.yml', places, [], replica)))
    const firing = async (): Promise<{ labels: object }[]> =>
      (await fetch(`http://${alertmanager}/api/v2/alerts`)).json()
    await until('both have told', async () =>
      (await Promise.all(pair.map((one) => one.value('ALERTS{alertstate="firing"}')))).every((value) => value === 1),
    )
    await until('the alert has come', async () => (await firing()).length > 0)
    await pair[0]!.stop('SIGKILL')
    expect(await pair[1]!.value('count(ALERTS)')).toBe(1)
    expect((await firing()).map(({ labels }) => labels)).toEqual([
      { alertname: 'TargetDown', cluster: 'main', instance: down, job: 'app' },
    ])
  }, 60_000)

  it('an HA pair writes to a store, and reads from it', async () => {
    const store = await run('store.yml', {}, receives)
    const places = { 'localhost:9099': store.address, 'localhost:9100': await application() }
    const [a] = await Promise.all(['a', 'b'].map((replica) => run('ha-remote-storage.yml', places, [], replica)))
    await until('the store has both', async () => (await store.value('count(load)')) === 2)
    // what only the store has is seen by the pair: it is under another replica
    expect(await a!.value('count(load{replica="b"})')).toBe(1)
  }, 60_000)

  it('federation above shards sees every target once', async () => {
    const targets = await Promise.all(Array.from({ length: 5 }, application))
    const places = Object.fromEntries(targets.map((address, i) => [`localhost:910${i}`, address]))
    const shards = await Promise.all(
      ['shard-0.yml', 'shard-1.yml', 'shard-infrastructure.yml'].map((file) => run(file, places)),
    )
    const above = await run('federation.yml', {
      'localhost:9091': shards[0]!.address,
      'localhost:9092': shards[1]!.address,
      'localhost:9094': shards[2]!.address,
    })
    await until('all targets are seen', async () => (await above.value('count(up{shard=~".+"})')) === 5)
    await until('and their sums', async () => (await above.value('sum(job:up:sum{job="app"})')) === 4)
  }, 60_000)

  it('two data centres see the sums of each other', async () => {
    const east = `127.0.0.1:${await freePort()}`
    const west = `127.0.0.1:${await freePort()}`
    const places = {
      'localhost:9091': east,
      'localhost:9092': west,
      'localhost:9100': await application(),
      'localhost:9101': await application(),
    }
    const both = await Promise.all([
      run('data-centre-east.yml', { ...places, self: east }, receives),
      run('data-centre-west.yml', { ...places, self: west }, receives),
    ])
    await until('east sees west', async () => (await both[0]!.value('job:up:sum{dc="west"}')) === 1)
    await until('west sees east', async () => (await both[1]!.value('job:up:sum{dc="east"}')) === 1)
  }, 60_000)
})
