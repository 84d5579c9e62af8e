// The complete transition table of a member's life cycle, as in docs/internals/replication.md. A dot means that the
// state stays.
import { expect, it } from 'vitest'
import { memberMachine } from '../../../actors/membership/member-machine.ts'
import { transitionTable } from '../../support/hive/transition-table.ts'

it('has these transitions, and no others', () => {
  const events = ['admitted', 'member', 'draining', 'left', 'superseded', 'displaced']
  expect(transitionTable(memberMachine, Object.fromEntries(events.map((type) => [type, { type }])))).toBe(`
            admitted  member   draining  left  superseded  displaced
joining     active    .        .         .     superseded  displaced
active      .         .        draining  left  superseded  displaced
draining    .         active   .         left  superseded  displaced
left        .         joining  joining   .     superseded  displaced
superseded  .         .        .         .     .           .
displaced   .         .        .         .     .           .`)
})

it('takes writes only between admission and fencing', () => {
  const states = Object.keys(memberMachine.states)
  expect(states.filter((value) => memberMachine.resolveState({ value }).hasTag('admitted'))).toEqual([
    'active',
    'draining',
    'left',
  ])
})
