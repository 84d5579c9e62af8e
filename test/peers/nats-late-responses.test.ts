// A relay before a real nats-server delays or drops the requests that create consumers. A cluster delays them if the
// leader of its metadata has a slow disk, and does not respond if it places the consumer on a dead server.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'

async function startRelay(address, { delayMs, dropped }) {
  const [host, port] = address.split(':')
  const counts = { creations: 0, pulls: 0 }
  const relay = createServer((client) => {
    const server = connect(Number(port), host).on('error', () => client.destroy())
    const withhold = (request) => {
      if (++counts.creations > dropped) setTimeout(() => server.write(request), delayMs)
      return ''
    }

    server.pipe(client)
    client.on('error', () => {}).on('close', () => server.destroy())
    client.setEncoding('latin1').on('data', (text) => {
      if (text.includes('CONSUMER.MSG.NEXT')) counts.pulls++
      server.write(text.replaceAll(/PUB \S+CONSUMER\.CREATE.*\r\n.*\r\n/g, withhold), 'latin1')
    })
  })

  onTestFinished(() => void relay.close())
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  return { address: `127.0.0.1:${relay.address().port}`, counts }
}

async function followBehindRelay(fault) {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const { address, counts } = await startRelay(nats.addresses[0], fault)
  const node = await natsNode({ addresses: [address] }, newHive())
  onTestFinished(() => node.close())

  let sequence = 0
  const append = (bytes) => node.log.append(0, new Uint8Array(bytes), { publisher: 1, sequence: ++sequence })
  for (const bytes of [1, node.log.recordBytesMax]) await append(bytes)

  const offsets = []
  onTestFinished(node.log.follow(0, 1, ({ offset }) => offsets.push(offset), expect.fail))
  return { append, offsets, counts }
}

const patiently = { timeout: 20_000 }

describe.skipIf(natsMissing)(`a feed ${natsMissing}`, { timeout: 60_000 }, () => {
  it.each([
    { name: 'every consumer takes two seconds to create', delayMs: 2_000, dropped: 0 },
    { name: 'the first requests for a consumer are lost', delayMs: 0, dropped: 3 },
  ])('gets a consumer, and delivers each record once, if $name', async (fault) => {
    const { append, offsets, counts } = await followBehindRelay(fault)
    await expect.poll(() => counts.pulls, patiently).toBe(1)

    await append(1)
    await expect.poll(() => offsets, patiently).toEqual([1, 2, 3])
    expect(counts.pulls).toBeLessThan(3)
  })

  it('delivers old and new records without any consumer', async () => {
    const { append, offsets, counts } = await followBehindRelay({ dropped: Infinity })
    await expect.poll(() => offsets, patiently).toEqual([1, 2])

    await append(1)
    await expect.poll(() => offsets, patiently).toEqual([1, 2, 3])
    expect(counts.pulls).toBe(0)
  })
})
