// Restricts the bus to one hive. Two hives of the same name can meet on the same NATS servers, and their nodes have the
// same numbers, so each would otherwise take the other's heartbeats and acks for its own.
import type { Bus } from '../../cluster/ports.ts'

/** @param scope the prefix of all subjects, from `scopeOf` in protocols/bus/cluster-table.ts; '' for none. */
export function scopedBus(bus: Bus, scope: string): Bus {
  if (scope === '') return bus
  return {
    publish: (subject, message) => bus.publish(`${scope}.${subject}`, message),
    subscribe: (subject, handler, queue) => bus.subscribe(`${scope}.${subject}`, handler, queue),
    request: (subject, message, deadlineMs) => bus.request(`${scope}.${subject}`, message, deadlineMs),
    stream: (subject, message, deadlineMs) => bus.stream(`${scope}.${subject}`, message, deadlineMs),
  }
}
