// Leaving a slow NATS server, in virtual time. test/peers/nats-leave-server.test.ts does it on a real cluster.
import { expect, it } from 'vitest'
import { ServerChoice } from '../../../cluster/nats/server-choice.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

/** By address: the name of the server, and when it responds. One without a name refuses the connection. */
const servers = {
  slow: { name: 'slow', afterMs: 3_000 },
  alias: { name: 'slow', afterMs: 1 },
  refusing: { afterMs: 1 },
  unreachable: { afterMs: 5_000 },
  near: { name: 'near', afterMs: 10 },
  far: { name: 'far', afterMs: 200 },
}

async function leave(addresses, { name = 'slow', meanwhile = () => {} } = {}) {
  const clock = simulatedClock()
  const choice = new ServerChoice(async (address) => {
    await clock.sleep(servers[address].afterMs)
    if (servers[address].name === undefined) throw new Error('no connection')
    return servers[address].name
  })

  const pool = ['slow', ...addresses].map((listen) => ({ listen }))
  const moves = []
  const connection = {
    info: { server_name: 'slow' },
    isClosed: () => false,
    getServers: () => pool,
    reconnect: async () => moves.push(`${choice.choose(pool)?.listen} at ${clock.monotonicMs()}`),
  }

  const hasLeft = choice.leave(connection, name)
  clock.after(5, () => meanwhile(connection))
  await clock.advance(10_000)

  expect(await hasLeft).toBe(moves.length > 0)
  // If the chosen server fails, the client must be free to try the others
  expect(choice.choose(pool)).toBeNull()
  return moves
}

it('moves to the first other server that responds, without waiting for the rest', async () => {
  expect(await leave(['unreachable', 'alias', 'refusing', 'far', 'near'])).toEqual(['near at 10'])
})

it.each([
  ['no other server accepts the node', ['unreachable', 'alias', 'refusing'], {}],
  ['the slow server is not its own', ['near', 'far'], { name: 'far' }],
  ['it has moved meanwhile', ['near'], { meanwhile: (connection) => (connection.info.server_name = 'far') }],
  ['it was closed meanwhile', ['near'], { meanwhile: (connection) => (connection.isClosed = () => true) }],
])('a connection stays if %s', async (_, addresses, options) => {
  expect(await leave(addresses, options)).toEqual([])
})
