// When a managed NATS server is probed, and when it counts as hung.
import { expect, it } from 'vitest'
import { ServerProbes } from '../../../cluster/nats/managed/server-probes.ts'

/** The seconds of all probes, for a server whose messages and greetings end at these seconds. */
async function check({ messagesEnd = Infinity, greetingsEnd = Infinity, seconds = 130 }) {
  const probes = new ServerProbes(0)
  const events = []
  for (let second = 1; second <= seconds; second++) {
    const probe = async () => {
      events.push(second)
      return second <= greetingsEnd
    }
    if (await probes.check(second * 1_000, Math.min(second, messagesEnd), probe)) return [...events, 'hung']
  }
  return events
}

it.each([
  ['works', {}, [60, 120]],
  ['hangs', { messagesEnd: 20, greetingsEnd: 20 }, [22, 27, 32, 37, 42, 'hung']],
  ['only refuses new connections', { greetingsEnd: 20 }, [60, 65, 70, 75, 80, 'hung']],
  ['is not the one that the node uses', { messagesEnd: 0, seconds: 16 }, [5, 10, 15]],
])('a server that %s', async (_, server, events) => {
  expect(await check(server)).toEqual(events)
})
