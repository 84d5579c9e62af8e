// A real Prometheus, which refuses samples that are an hour behind its newest one, receives a backlog of six hours
// whole. LAUNCHER selects the program of another checkout.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { hourMs, launcher, realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { Server, ServerHome } from '../support/server.ts'

const seriesCount = 100
const intervalMs = 15_000
const requestMs = 180_000
const hours = 6
const written = (seriesCount * hours * hourMs) / intervalMs

/** A receiver that is down until `start` is called. */
async function receiverWith(queue: object) {
  const directory = temporaryDirectory()
  const address = `127.0.0.1:${await freePort()}`
  const endMs = Date.now()
  let server: Server | null = null
  onTestFinished(async () => {
    await server?.process.stop('SIGKILL')
    directory.remove()
  })
  const count = async () => (await server.value('sum(count_over_time(backlog[1d]))', endMs)) || 0
  return {
    config: JSON.stringify({ remote_write: [{ url: `http://${address}/api/v1/write`, queue_config: queue }] }),
    count,
    /** Writes the past hours to the servers in turn, three minutes with each request. */
    async writeBacklog(servers: Server[]) {
      for (let i = 0, fromMs = endMs - hours * hourMs; fromMs < endMs; i++, fromMs += requestMs) {
        const samples = Array.from({ length: requestMs / intervalMs }, (_, k) => [k, fromMs + k * intervalMs])
        const series = Array.from({ length: seriesCount }, (_, id) => ({
          labels: Object.entries({ __name__: 'backlog', id: `${id}` }),
          samples,
        }))
        await until(
          'a write is accepted',
          async () => (await write(servers[i % servers.length], series)) === 204,
          waitMs,
        )
        // As in a real outage, the first request is made before hours of samples are there. Release 0.4 would put them
        // all into it.
        if (i === 0) await sleep(7_000)
      }
      expect(await servers[0].value('sum(count_over_time(backlog[1d]))', endMs)).toBe(written)
    },
    start() {
      const flags = [
        '--config.file=/dev/null',
        `--storage.tsdb.path=${directory.path}`,
        `--web.listen-address=${address}`,
      ]
      const program = process.env['PROMETHEUS'] ?? 'prometheus'
      server = new Server(new Process(program, [...flags, '--web.enable-remote-write-receiver']), `http://${address}`)
    },
    /** Waits until the senders have nothing left, and returns the number of samples that have arrived. */
    async received(senders: Server[]) {
      const total = async (name: string) => {
        const texts = await Promise.all(senders.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()))
        const lines = texts.join('').matchAll(new RegExp(`^prometheus_remote_storage_${name}\\{.*\\} (\\S+)$`, 'gm'))
        return lines.reduce((sum, [, value]) => sum + Number(value), 0)
      }
      const startMs = Date.now()
      const isOver = async () => {
        const arrived = await count()
        return (
          arrived === written || ((await total('samples_failed_total')) > 0 && (await total('samples_pending')) === 0)
        )
      }
      await until('the backlog is sent', isOver, waitMs, 500)
      console.log(`${await count()} of ${written} samples after ${Math.round((Date.now() - startMs) / 1000)} s`)
      return count()
    },
  }
}

async function hiveWithBacklog(launcherOfC = launcher) {
  const receiver = await receiverWith({})
  const hive = await realHive([], { config: receiver.config })
  for (const name of 'abc') await hive.start(name, { launcher: name === 'c' ? launcherOfC : launcher })
  await hive.settled()
  await receiver.writeBacklog(Object.values(hive.servers))
  return { hive, receiver }
}

describe.skipIf(missingPrograms('prometheus') || natsMissing)('a backlog of six hours', { timeout: 400_000 }, () => {
  it('of a lone server with several write shards', async () => {
    const receiver = await receiverWith({ min_shards: 8 })
    const home = new ServerHome({ config: receiver.config, launcher, flags: ['--web.enable-remote-write-receiver'] })
    const server = await home.start()
    onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
    await receiver.writeBacklog([server])
    receiver.start()
    expect(await receiver.received([server])).toBe(written)
  })

  it('of a hive', async () => {
    const { hive, receiver } = await hiveWithBacklog()
    receiver.start()
    expect(await receiver.received(Object.values(hive.servers))).toBe(written)
  })

  it('of a hive that loses a node meanwhile', async () => {
    const { hive, receiver } = await hiveWithBacklog()
    receiver.start()
    await until('the first hour has arrived', async () => (await receiver.count()) > written / hours, waitMs)
    await hive.servers.c.stop('SIGKILL')
    expect(await receiver.received([hive.servers.a, hive.servers.b])).toBe(written)
  })

  it('of a hive whose last node of the previous release is upgraded during the outage', async ({ skip }) => {
    const directory = temporaryDirectory()
    onTestFinished(directory.remove)
    const { hive, receiver } = await hiveWithBacklog(launcherOf(releases.at(-1), directory.path) || skip())
    await hive.servers.c.stop('SIGTERM', 60_000)
    hive.homes.c.launcher = launcher
    await hive.start('c')
    receiver.start()
    expect(await receiver.received(Object.values(hive.servers))).toBe(written)
  })
})
