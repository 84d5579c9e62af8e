import { expect, it } from 'vitest'
import { NodeWarnings } from '../../../actors/membership/node-warnings.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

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
