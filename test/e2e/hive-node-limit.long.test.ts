// The limit of 64 nodes on a real nats-server. Entries in the table stand for 63 nodes that have died; the others are
// real processes.
import { expect, it, onTestFinished } from 'vitest'
import { decodeTable, encodeTable } from '../../protocols/bus/cluster-table.ts'
import { natsNode } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { program, ServerHome } from '../support/server.ts'

/** LAUNCHER=… tests another checkout. */
const launcher = process.env['LAUNCHER'] ?? program

it.skipIf(natsMissing)('counts members, and not the nodes that have left', { timeout: 120_000 }, async () => {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const start = async (name) => {
    const flags = [
      `--cluster.nats=${nats.url}`,
      `--cluster.name=${name}`,
      '--cluster.shards=1',
      '--storage.workers=1',
      '--web.enable-admin-api',
    ]
    const home = new ServerHome({ config: '{}', listen: `127.0.0.1:${await freePort()}`, flags, launcher })
    onTestFinished(() => home.remove())
    const server = await home.start()
    onTestFinished(() => server.stop('SIGKILL'))
    return server
  }
  const first = await start('first')
  const order = (verb, node) => first.api(`cluster/${verb}`, { node }, { method: 'POST' })
  const stateOf = async (number) => (await first.api('cluster')).nodes.find((node) => node.number === number)?.state

  const writer = await natsNode(nats, 'promhive')
  onTestFinished(() => writer.close())
  const dead = Array.from({ length: 63 }, (_, i) => ({
    number: i + 2,
    name: `n${i + 2}`,
    zone: '',
    address: 'http://127.0.0.1:1',
    state: 'member',
  }))
  await until('the table has 64 members', async () => {
    const { value, version } = await writer.table.read()
    const table = decodeTable(value)
    return writer.table.write(
      encodeTable({ ...table, revision: table.revision + 1, nodes: [...table.nodes, ...dead] }),
      version,
    )
  })
  await expect(start('n2')).rejects.toThrow('it has 64 nodes')

  await order('drain', 'n2')
  await until('n2 has left', async () => (await stateOf(2)) === 'left')
  await start('n2')
  await until('its replacement is a member', async () => (await stateOf(65)) === 'member')
  await expect(order('restore', '2')).rejects.toThrow(/^400 .*it has 64 nodes/)
  // The name now means the replacement
  await order('drain', 'n2')
  expect(await stateOf(65)).not.toBe('member')
})
