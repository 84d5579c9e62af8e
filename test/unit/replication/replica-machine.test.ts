// The complete transition table of a replica's life cycle, as in docs/internals/replication.md. A dot means that the
// state stays.
import { expect, it } from 'vitest'
import { replicaMachine } from '../../../src/replication/replicas/replica-machine.ts'
import { transitionTable } from '../../support/hive/transition-table.ts'

const roles = ['ready', 'learning', 'partial', 'spare', 'none']
const tableOf = (held, facts = {}) =>
  transitionTable(
    replicaMachine,
    Object.fromEntries(
      roles.map((role) => [role, { type: 'reconcile', role, held, mayCopy: true, mayDrop: true, ...facts }]),
    ),
  )
/** Leaves out the states in which nothing happens. */
const changesOf = (table) => table.replaceAll(/\n\w+( +\.)+$/gm, '')

it('without a replica', () => {
  expect(changesOf(tableOf('nothing'))).toBe(`
                 ready     learning  partial          spare            none
idle             demoting  copying   startingPartial  startingPartial  .
yielding         demoting  copying   startingPartial  startingPartial  .`)
})

it('with a replica of the current log', () => {
  expect(changesOf(tableOf('current'))).toBe(`
                 ready  learning  partial  spare     none
idle             .      copying   .        yielding  dropping
yielding         .      copying   .        .         dropping`)
})

it('with an outdated replica', () => {
  expect(changesOf(tableOf('outdated'))).toBe(`
                 ready     learning  partial   spare     none
idle             demoting  renewing  renewing  renewing  renewing
yielding         demoting  renewing  renewing  renewing  renewing`)
})

it('continues an outdated replica that is the last resort', () => {
  expect(tableOf('outdated', { isLastResort: true })).toMatch(/^idle( +resuming){5}$/m)
})

it('drops no replica that the shard needs', () => {
  expect(tableOf('current', { mayDrop: false })).not.toMatch(/ dropping/)
})

it('leaves a replica of a former log alone', () => {
  expect(changesOf(tableOf('former')).trim().split(/\s+/)).toEqual(roles)
})

it('starts no transfer above the limit', () => {
  for (const held of ['nothing', 'current', 'outdated'])
    expect(tableOf(held, { mayCopy: false })).not.toMatch(/ (copying|renewing)/)
})

it('is idle after any work', () => {
  expect(transitionTable(replicaMachine, { done: { type: 'done' } })).toBe(`
                 done
idle             .
copying          idle
renewing         idle
demoting         idle
resuming         idle
startingPartial  idle
yielding         idle
dropping         idle`)
})
