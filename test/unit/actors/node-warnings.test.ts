import { expect, it } from 'vitest'
import { NodeWarnings } from '../../../actors/membership/node-warnings.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { recordingLogger } from '../../support/hive/recorded-lines.ts'

it('does not report a dead node as back because this node has reconnected', async () => {
  const clock = simulatedClock()
  const membership = { table: { nodes: [{ number: 2, name: 'b', state: 'member' }] } }
  const levels = []
  const logger = { info: () => levels.push('info'), warn: () => levels.push('warn') }
  const warnings = new NodeWarnings(membership, clock, logger)

  const check = async (connectedForMs, isAlive) => {
    await clock.advance(6_000)
    Object.assign(membership, { connectedForMs, isAlive: () => isAlive })
    warnings.checkHeartbeats()
    return levels.splice(0)
  }

  await check(6_000, true)
  expect(await check(12_000, false)).toEqual(['warn'])
  expect(await check(1_000, true)).toEqual([])
  expect(await check(7_000, false)).toEqual([])
  expect(await check(13_000, true)).toEqual(['info'])
})

it.each([
  ['is 3 s ahead', 3_000, 5_000, 1],
  ['is 3 s behind', -3_000, 10, 1],
  ['is half a second behind', -500, 10, 0],
  ['sends its heartbeats 3 s late', -3_000, 5_000, 0],
  ['is too busy for a round trip', -3_000, undefined, 0],
])('blames the clock only if it must be wrong, for a node that %s', (_, skewMs, roundTripMs, count) => {
  const logger = recordingLogger()
  const warnings = new NodeWarnings({ number: 1, table: { nodes: [] } }, simulatedClock(), logger)
  for (let i = 0; i < 3; i++) warnings.checkSkew(2, skewMs, roundTripMs)
  expect(logger.lines).toHaveLength(count)
})
