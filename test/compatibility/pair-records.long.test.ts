// Release 0.8 drops some reordered scrapes of an HA pair. Its snapshot and log must replay to exactly the samples that
// it has stored, and later scrapes are stored in any order.
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { temporaryDirectory } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { program, ServerHome, type Server } from '../support/server.ts'
import { fleetBody } from '../support/storage/pair-fleet.ts'

const directory = temporaryDirectory()
afterAll(directory.remove)
const released = launcherOf('b63434a0', directory.path)
const startMs = Date.now() - 30 * 60_000
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const swapped = (from: number, to: number) => range(from, to).map((i) => i ^ 1)

async function send(server: Server, replica: number, scrapes: readonly number[]): Promise<void> {
  for (const i of scrapes) {
    const body = fleetBody({ replica, samples: [{ series: 'depth p0', timeMs: i * 15_000, value: i }] }, startMs)
    expect((await fetch(`${server.url}/api/v1/write`, { method: 'POST', body })).status).toBe(204)
  }
}

const storedBy = async (server: Server) => (await server.samples('depth[1h]'))[0].values.map(([, value]) => value)

it.skipIf(released === '')('an upgrade changes no stored sample of a pair', { timeout: 300_000 }, async () => {
  const flags = ['--web.enable-remote-write-receiver', '--web.remote-write-receiver.replica-label=__replica__']
  const home = new ServerHome({ config: 'global: {}', flags, launcher: released })
  let server = await home.start()
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const restart = async (signal: NodeJS.Signals, launcher: string) => {
    await server.stop(signal, 60_000)
    home.launcher = launcher
    server = await home.start()
  }

  await send(server, 1, range(0, 10))
  await send(server, 2, range(0, 10))
  await send(server, 1, swapped(10, 20))
  await restart('SIGTERM', released)
  await send(server, 1, swapped(20, 30))
  const before = await storedBy(server)
  expect(before.length).toBeLessThan(30)

  await restart('SIGKILL', program)
  expect(await storedBy(server)).toEqual(before)

  await send(server, 1, swapped(30, 40))
  await restart('SIGTERM', program)
  await send(server, 1, swapped(40, 50))
  await restart('SIGKILL', program)
  expect(await storedBy(server)).toEqual([...before, ...range(30, 50)])
})
