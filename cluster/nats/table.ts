// Stores the hive's table as the last message of a stream. A writer announces its change with a core NATS message, upon
// which watchers read the table; they also poll, in case they missed it. A key-value bucket is not used, because in
// NATS clusters before 2.9.21 two writers of the same revision can both succeed.
import { DiscardPolicy } from '@nats-io/jetstream'
import { untilSecond, type Timer } from '../../src/core/ports/clock.ts'
import type { Table, TableValue } from '../ports.ts'
import { lastMessage } from './last-message.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'
import { Streams } from './streams.ts'

/** How long after its last read a node polls the table, in case it has missed a writer's announcement. */
const pollAfterMs = 5000
/** The number of old versions that are kept, for people who want to see the changes. */
const versionsKept = 64

/** `delivered` is the value that the handler got last; null before the first one. */
type Watcher = { delivered: TableValue | null; handler: (value: TableValue) => void }

export function natsTable(link: NatsLink, names: HiveNames): Table & { close(): void } {
  const stored = lastMessage(link, new Streams(link), {
    what: 'the table of the hive',
    stream: names.tableStream,
    subject: names.tableSubject,
    config: { subjects: [names.tableSubject], discard: DiscardPolicy.Old, max_msgs: versionsKept },
    isShared: false,
  })
  const changeSubject = `${names.root}.news.table`
  const watchers = new Set<Watcher>()
  let timer: Timer | null = null
  let isPolling = false
  let mustPollAgain = false
  let unsubscribe: (() => void) | null = null

  const notifyWatchers = (value: TableValue): void => {
    for (const watcher of watchers) {
      const { delivered, handler } = watcher
      if (isSameValue(delivered, value)) continue
      watcher.delivered = value
      handler({ value: value.value.slice(), version: value.version })
    }
  }

  /**
   * Reads the table and notifies watchers. Only one read at a time, so that an older value never follows a newer one.
   */
  const poll = (): void => {
    timer?.cancel()
    timer = null
    // A read that is already running may miss the change that has caused this call
    mustPollAgain = isPolling
    if (isPolling || watchers.size === 0 || !link.connected) return

    isPolling = true
    void stored
      .read()
      .then(
        (value) => {
          if (value !== null) notifyWatchers(value)
        },
        // A failed read is ignored, because the next poll may succeed
        () => {},
      )
      .finally(() => {
        isPolling = false
        if (mustPollAgain) poll()
        else pollLater()
      })
  }

  const pollLater = (): void => {
    timer?.cancel()
    // Polls fall on whole seconds, to share a wake-up with other timers
    timer = link.options.clock.after(untilSecond(link.options.clock, pollAfterMs), poll)
  }

  return {
    async read() {
      const value = await stored.read()
      // A read that shows the watchers to be up to date replaces a poll
      const areWatchersCurrent =
        value !== null && watchers.values().every(({ delivered }) => isSameValue(delivered, value))
      const isPollScheduled = timer !== null
      if (isPollScheduled && areWatchersCurrent) pollLater()
      return value
    },
    async write(value, expectedVersion) {
      const version = await stored.write(value, expectedVersion)
      if (version !== null && link.connected) link.connection!.publish(changeSubject)
      return version
    },
    watch(handler) {
      const watcher = { delivered: null, handler }
      watchers.add(watcher)
      // The first watcher starts the subscriptions, which all watchers share
      if (unsubscribe === null) {
        unsubscribe = link.onConnectionChange(poll)
        link.subscribe(changeSubject, poll)
      }
      poll()
      return () => void watchers.delete(watcher)
    },
    close() {
      watchers.clear()
      timer?.cancel()
      timer = null
      unsubscribe?.()
    },
  }
}

/** The bytes are compared too, because NATS reuses a version number after it has lost the newest value. */
function isSameValue(delivered: TableValue | null, { version, value }: TableValue): boolean {
  return delivered?.version === version && Buffer.compare(delivered.value, value) === 0
}
