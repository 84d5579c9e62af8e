// A node leaves a slow server of a real NATS cluster.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { NatsLink } from '../../cluster/nats/link.ts'
import { recordingLogger } from '../support/hive/recorded-lines.ts'
import { natsOptions, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'

const serverOf = (link) => link.connection.info?.server_name

async function open(addresses) {
  const logger = recordingLogger()
  const link = await NatsLink.open({ ...natsOptions({ addresses }, newHive()), logger })
  onTestFinished(() => link.close())
  const changes = []
  link.onConnectionChange((isConnected) => changes.push(isConnected))
  return { link, changes, lines: logger.lines, first: serverOf(link) }
}

it.skipIf(natsMissing)(`only its clients with other addresses leave ${natsMissing}`, { timeout: 60_000 }, async () => {
  const nats = await startNats({ servers: 3 })
  onTestFinished(() => nats.close())
  const withoutChoice = await open(nats.addresses.slice(0, 1))
  const elsewhere = await open(nats.addresses)
  const leaving = await open(nats.addresses)
  // Just after connecting, the client would avoid its server by itself
  await sleep(1_000)

  await withoutChoice.link.leaveServer(withoutChoice.first)
  await elsewhere.link.leaveServer('another')
  await leaving.link.leaveServer(leaving.first)

  await expect.poll(() => leaving.changes, { timeout: 20_000 }).toEqual([false, true])
  expect(serverOf(leaving.link)).not.toBe(leaving.first)
  expect(leaving.lines.map(({ level }) => level)).toEqual(['info', 'info'])
  expect([withoutChoice.changes, elsewhere.changes]).toEqual([[], []])
})

it.skipIf(natsMissing)(`a node stays if no other server responds ${natsMissing}`, { timeout: 60_000 }, async () => {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const [address] = nats.addresses
  const { link, changes, first } = await open([address, address.replace('127.0.0.1', 'localhost')])

  await link.leaveServer(first)
  await link.connection.flush()
  expect(changes).toEqual([])
})

it.skipIf(natsMissing)(`a node keeps its address while it reconnects ${natsMissing}`, { timeout: 60_000 }, async () => {
  const nats = await startNats()
  const { link } = await open(nats.addresses)

  await nats.close()
  await expect.poll(() => serverOf(link), { timeout: 20_000 }).toBeUndefined()
  expect(link.clientAddress).toBe('127.0.0.1')
})
