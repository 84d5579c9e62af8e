// Bugs ("mistakes") that are planted on purpose, to test that the simulation finds them. Each wraps one of the server's
// ports, so the server's code is unchanged.
import type { WorkShare } from '../../actors/membership/membership.ts'

import type { Clock } from '../core/ports/clock.ts'
import type { Disk, DiskFile } from '../core/ports/disk.ts'
import type { Http } from '../core/ports/http.ts'
import type { Sockets } from '../core/ports/sockets.ts'
import type { Storage } from '../server/storage/storage.ts'
import type { Connection } from './machine.ts'
import { subjects } from '../../protocols/bus/subjects.ts'

/** Replaces ports of a node or an Alertmanager. */
export type Mistake = Readonly<{
  connection: (connection: Connection, node: string) => Connection
  http: (http: Http) => Http
  disk: (disk: Disk) => Disk
  storage: (storage: Storage, clock: Clock) => Storage
  /** A `WorkShare` tells a node which targets and rule groups are its own. */
  work: (work: WorkShare) => WorkShare
  sockets: (sockets: Sockets) => Sockets
}>

/** No mistake: leaves all ports unchanged. */
export const honest: Mistake = {
  connection: (connection) => connection,
  http: (http) => http,
  disk: (disk) => disk,
  storage: (storage) => storage,
  work: (work) => work,
  sockets: (sockets) => sockets,
}

/** A mistake in the log affects one in this many records. */
const recordsPerMistake = 60
/** Nearly the evaluation interval of rules. */
const lateEvaluationMs = 9_000

/** A mistake that replaces some methods of each node's log. */
function logMistake(change: (log: Connection['log'], node: string) => Partial<Connection['log']>): Mistake {
  return {
    ...honest,
    connection: (connection, node) => ({ ...connection, log: { ...connection.log, ...change(connection.log, node) } }),
  }
}

function unsynced(file: DiskFile): DiskFile {
  return {
    ...file,
    async writeSynced(parts, position) {
      for (const part of parts) {
        file.write(part, position)
        position += part.length
      }
    },
    sync: async () => {},
    syncNow: () => {},
  }
}

/** In these names, a copy is a replica of a shard, and a slot is the scheduled time of a rule's evaluation. */
export const mistakes = {
  'a record is acknowledged and not stored': logMistake((log) => {
    let records = 0
    return {
      async append(shard, record, id) {
        records++
        if (records % recordsPerMistake === 0) return { kind: 'ok', offset: log.end(shard) + 1 }
        return log.append(shard, record, id)
      },
    }
  }),
  'a copy leaves out a record': logMistake((log, node) => {
    let records = 0
    return {
      follow: (shard, from, handler, failed) =>
        log.follow(
          shard,
          from,
          (record) => {
            records++
            const isLeftOut = node === 'b' && records % recordsPerMistake === 0
            // A repeated sequence number makes the shard drop the record
            return handler(isLeftOut ? { ...record, sequence: record.sequence - 1 } : record)
          },
          failed,
        ),
    }
  }),
  'a copy changes what it reads': logMistake((log, node) => ({
    follow: (shard, from, handler, failed) =>
      log.follow(
        shard,
        from,
        (record) => {
          // Flips a bit in the last byte, which is part of a sample's value
          if (node === 'c' && record.offset % recordsPerMistake === 0) record.bytes[record.bytes.length - 1]! ^= 1
          handler(record)
        },
        failed,
      ),
  })),
  'alerts are taken as sent, and are not': {
    ...honest,
    http: (http) => ({
      client: (options) => {
        const client = http.client(options)
        const emptyBody = new Uint8Array(0)
        return {
          close: () => client.close(),
          request: (request) =>
            request.url.endsWith('/api/v2/alerts')
              ? Promise.resolve({ status: 200, headers: {}, body: emptyBody, wireBytes: 0 })
              : client.request(request),
        }
      },
    }),
  },
  'nothing is synced': {
    ...honest,
    disk: (disk) => ({
      ...disk,
      open: (path, mode) => unsynced(disk.open(path, mode)),
      syncDirectory: () => {},
      syncNames: async () => {},
    }),
  },
  'a node that was heard of once is taken to live for ever': {
    ...honest,
    connection: ({ bus, ...otherParts }) => ({
      ...otherParts,
      bus: {
        ...bus,
        subscribe(subject, handler, queue) {
          const lastHeartbeats = new Map<unknown, Parameters<typeof handler>>()
          return bus.subscribe(
            subject,
            (message, reply) => {
              if (!subject.endsWith(subjects.heartbeat)) return handler(message, reply)
              // With each heartbeat, repeats the last one of every node
              const { number: sender } = message.body as { number: number }
              lastHeartbeats.set(sender, [message, reply])
              for (const heartbeat of lastHeartbeats.values()) handler(...heartbeat)
            },
            queue,
          )
        },
      },
    }),
  },
  'every node does all the work': {
    ...honest,
    work: (work) => ({ isOwn: () => true, onChange: (handler) => work.onChange(handler) }),
  },
  'rules do not make up for slots that have passed': {
    ...honest,
    storage: (storage, clock) => {
      const { appender } = storage
      const append = appender.append.bind(appender)
      const emptyResult = {
        appended: 0,
        outOfOrder: 0,
        duplicate: 0,
        outOfBounds: 0,
        tooOld: 0,
        overLimit: 0,
        firstOverLimit: null,
        histogramsRefused: 0,
        exemplarsOutOfOrder: 0,
        pending: true,
        firstError: null,
      }
      // Drops the results of evaluations that are nearly an interval late, but reports them as appended
      appender.append = (batch) => {
        const isLate = batch.timeMs < clock.nowMs() - lateEvaluationMs
        return isLate ? Promise.resolve({ ...emptyResult, appended: batch.length }) : append(batch)
      }
      return storage
    },
  },
  'queries read both copies': {
    ...honest,
    storage: (storage) => {
      // `holders.requestAll` reads each shard from one of its replicas
      const { holders } = storage
      return {
        ...storage,
        holders: {
          async requestAll(operation, request, signal, gaps) {
            const responses = await holders.requestAll(operation, request, signal, gaps)
            return [...responses, ...responses]
          },
        },
      }
    },
  },
  'Alertmanagers do not hear each other': {
    ...honest,
    sockets: (sockets) => ({ ...sockets, connect: () => Promise.reject(new Error('planted: no connection')) }),
  },
} as const satisfies Record<string, Mistake>
export type MistakeName = keyof typeof mistakes
