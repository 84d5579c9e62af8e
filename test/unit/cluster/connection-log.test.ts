import { expect, it } from 'vitest'
import { ConnectionLog, moveMsMax } from '../../../cluster/nats/connection-log.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

const lost = 'Lost the connection to NATS'
const failed = 'Cannot reconnect to NATS'
const again = 'Connected to NATS again'
const moved = 'Moved to another NATS server'

it.each([
  ['an outage', 'disconnect fail fail reconnect', [lost, failed, again]],
  ['a second outage', 'disconnect fail reconnect disconnect fail', [lost, failed, again, lost, failed]],
  ['a move', 'forceReconnect disconnect fail reconnect wait', [moved]],
  ['a move that the old server begins', 'retire disconnect fail reconnect wait', [moved]],
  ['a move that fails', 'forceReconnect disconnect fail wait fail reconnect', [lost, failed, again]],
  ['an outage after a move', 'forceReconnect disconnect reconnect disconnect', [moved, lost]],
  ['a shutdown during a move', 'forceReconnect disconnect close wait fail disconnect', []],
])('the log of %s', async (_, steps, expected) => {
  const clock = simulatedClock()
  const lines = []
  const note = (_, message) => lines.push(message)
  let isRetiring = false
  const log = new ConnectionLog({ clock, logger: { info: note, warn: note }, isRetiring: () => isRetiring })

  for (const step of steps.split(' ')) {
    if (step === 'wait') await clock.advance(moveMsMax)
    else if (step === 'fail') log.noteFailedAttempt('connection refused')
    else if (step === 'retire') isRetiring = true
    else if (step === 'close') log.close()
    else log.noteStatus({ type: step, server: 'a:4222' })
  }
  expect(lines).toEqual(expected)
})
