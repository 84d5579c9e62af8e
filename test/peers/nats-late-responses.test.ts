// A relay before a real nats-server delays or drops the requests that create consumers. A cluster delays them if the
// leader of its metadata has a slow disk, and does not respond if it places the consumer on a dead server.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'

async function startRelay(address, { delayMs, dropped }) {
  const [host, port] = address.split(':')
  let requests = 0
  const relay = createServer((client) => {
    const server = connect(Number(port), host).on('error', () => client.destroy())
    server.pipe(client)
    client.on('error', () => {}).on('close', () => server.destroy())
    client.on('data', (bytes) => {
      if (!bytes.includes('CONSUMER.CREATE')) server.write(bytes)
      else if (++requests > dropped) setTimeout(() => server.write(bytes), delayMs)
    })
  })

  onTestFinished(() => void relay.close())
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${relay.address().port}`
}

it.skipIf(natsMissing).each([
  { name: 'every consumer takes two seconds to create', delayMs: 2_000, dropped: 0 },
  { name: 'the first requests for a consumer are lost', delayMs: 0, dropped: 3 },
])(`a log is read if $name ${natsMissing}`, { timeout: 60_000 }, async (fault) => {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const node = await natsNode({ addresses: [await startRelay(nats.addresses[0], fault)] }, newHive())
  onTestFinished(() => node.close())
  for (const sequence of [1, 2]) await node.log.append(0, Uint8Array.of(1), { publisher: 1, sequence })

  const offsets = []
  onTestFinished(node.log.follow(0, 1, ({ offset }) => offsets.push(offset), expect.fail))

  await expect.poll(() => offsets, { timeout: 20_000 }).toEqual([1, 2])
})
