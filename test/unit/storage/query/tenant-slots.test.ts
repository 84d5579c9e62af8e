import { expect, it } from 'vitest'
import { TenantSlots } from '../../../../src/storage/query/tenant-slots.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { matcherOfValues, tenantsOf } from '../../../../src/core/model/scope.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

it('lets only the tenant at its limit wait, and counts a query for each of its tenants', async () => {
  const clock = simulatedClock(0)
  const slots = new TenantSlots(clock)
  const enter = (tenants, signal = new Cancel()) =>
    slots
      .enter(
        tenants.map((tenant) => ({ tenant, queriesMax: 2 })),
        1_000,
        signal,
      )
      .catch(({ message }) => message)
  const [leave] = [await enter(['bank']), await enter(['bank', 'shop'])]
  const cancel = new Cancel()
  const canceled = enter(['bank'], cancel)
  const next = enter(['bank'])
  const late = enter(['shop', 'bank'])
  expect(await enter(['shop'])).toBeTypeOf('function')
  cancel.cancel()
  leave()
  await clock.advance(1_000)
  expect(await canceled).toContain('canceled')
  expect(await next).toBeTypeOf('function')
  expect(await late).toContain('the tenant "bank" is at its limit of 2 concurrent queries')
})

it.each([[['a|b']], [['a|b', 'c.d', '\\']]])('finds the tenants %j in a scope', (tenants) => {
  expect(tenantsOf([matcherOfValues('t', tenants)], 't')).toEqual(tenants)
})
