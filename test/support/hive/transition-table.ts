// Prints what a state machine does for every pair of state and event, so that a test can show all of it at a glance.
import { transition } from 'xstate'

/** A row for each state and a column for each of the named events. A dot means that the state stays. */
export function transitionTable(machine, events) {
  const rows = Object.keys(machine.states).map((value) => {
    const next = Object.values(events).map(
      (event) => transition(machine, machine.resolveState({ value }), event)[0].value,
    )
    return [value, ...next.map((state) => (state === value ? '.' : state))]
  })
  const all = [['', ...Object.keys(events)], ...rows]
  const widths = all[0].map((_, column) => Math.max(...all.map((row) => row[column].length)) + 2)
  return all.map((row) => `\n${row.map((cell, column) => cell.padEnd(widths[column])).join('')}`.trimEnd()).join('')
}
