// One node's Table in the simulation. As in `cluster/nats/table.ts`, the value is a stream's last record, and its
// version the offset.
//
// `wire` is the node's link to the simulated NATS, which delays and loses messages.
import type { Wire } from './wire.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { LogRecord, Table, TableValue } from '../ports.ts'
import type { Stream } from './stream.ts'

const versionsKept = 64

/** @param stream returns the stream of the cluster to which the node is connected. */
export function simulatedTable(wire: Wire, stream: () => Stream): Table {
  const newest = (): TableValue | null => {
    const record = stream().at(stream().last)
    return record === undefined ? null : { value: record.bytes.slice(), version: record.offset }
  }
  const request = async <T>(what: string, serve: () => T): Promise<T> => {
    // `refuses` says that the client knows that it is disconnected. Null means that no response arrived
    const response = wire.refuses() ? null : await wire.request(stream(), () => ({ value: serve() }))
    if (response === null) throw new PromhiveError('UNAVAILABLE', `cannot ${what} the table: simulated: no response`)
    return response.value
  }
  return {
    read: () => request('read', newest),
    write(value, expected) {
      const copy = value.slice()
      return request('write', () => {
        if (stream().last !== expected) return null
        // The table needs no publisher and no sequence number, so both are 0
        const version = stream().append(0, 0, copy)
        // Drops the oldest versions
        stream().begin(stream().last - versionsKept)
        return version
      })
    },
    watch(handler) {
      let delivered: LogRecord | undefined
      // Whether a delivery is already scheduled
      let isDeliveryScheduled = false
      const wake = (): void => {
        if (isDeliveryScheduled) return
        isDeliveryScheduled = true
        wire.clock.after(wire.delayMs(), () => {
          isDeliveryScheduled = false
          const record = stream().at(stream().last)
          if (!stream().watchers.has(wake) || !wire.hears(stream()) || record === undefined || record === delivered)
            return
          delivered = record
          handler(newest()!)
        })
      }
      stream().watchers.add(wake)
      wake()
      return () => void stream().watchers.delete(wake)
    },
  }
}
