// A machine of a simulated hive. It wraps the clock, disk and network of its programs, so that it can stand still (be
// suspended), be slow, have a wrong clock, and crash.
import type { BusReply } from '../../cluster/ports.ts'
import type { SimulatedConnection } from '../../cluster/simulated/nats.ts'
import type { Clock } from '../core/ports/clock.ts'
import type { Disk, DiskFile } from '../core/ports/disk.ts'
import type { Http } from '../core/ports/http.ts'
import type { SimulatedDisk } from '../core/ports/simulated/disk.ts'

/** What a node uses of NATS. `sent` stores the progress of remote write. */
export type Connection = Pick<SimulatedConnection, 'bus' | 'log' | 'table' | 'sent'>

/** Ends the work of a crashed machine: code that awaits this promise never continues. */
const never = new Promise<never>(() => {})

const microsecondMs = 0.001

/** A machine from a start to its next crash. */
export class Machine {
  readonly clock: Clock
  readonly disk: Disk
  /** Error of its wall clock. */
  skewMs = 0
  /** Additional time that a sync takes. */
  syncMs = 0
  /** Additional time that a message takes to or from this machine. */
  distanceMs = 0
  /** When the last delayed message arrives. Later ones must not overtake it. */
  #arrivalMs = -Infinity
  readonly #worldClock: Clock
  #isDead = false
  #isPaused = false
  /** Events that wait, in order, while the machine stands still. */
  #waitingTasks: (() => void)[] = []

  constructor(worldClock: Clock, disk: SimulatedDisk) {
    this.#worldClock = worldClock
    const after: Clock['after'] = (delayMs, task) => {
      let isCancelled = false
      // A timer that has fired may still be cancelled while its task waits for the machine
      const timer = worldClock.after(delayMs, () =>
        this.pass(() => {
          if (!isCancelled) task()
        }),
      )
      return {
        cancel: () => {
          isCancelled = true
          timer.cancel()
        },
      }
    }
    this.clock = {
      nowMs: () => worldClock.nowMs() + this.skewMs,
      monotonicMs: () => worldClock.monotonicMs(),
      after,
      sleep: (ms) => new Promise((resolve) => void after(ms, resolve)),
    }
    this.disk = this.#wrapDisk(disk)
  }

  get isDead(): boolean {
    return this.#isDead
  }

  get isRunning(): boolean {
    return !this.#isDead && !this.#isPaused
  }

  /** Runs a task on this machine. The task waits while the machine is suspended, and is dropped if it has crashed. */
  readonly pass = (task: () => void): void => {
    if (this.#isDead) return
    if (this.#isPaused || this.#waitingTasks.length > 0) this.#waitingTasks.push(task)
    else task()
  }

  /** Delivers a response to this machine. */
  arrive<T>(response: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      response.then(
        (value) => this.pass(() => resolve(value)),
        (thrown: unknown) => this.pass(() => reject(thrown as Error)),
      )
    })
  }

  /** Like `pass`, for a message to or from this machine: delays it by `distanceMs`, and keeps messages in order. */
  #travel(task: () => void): void {
    const nowMs = this.#worldClock.monotonicMs()
    if (this.distanceMs === 0 && nowMs > this.#arrivalMs) return this.pass(task)
    // The extra microsecond puts this message strictly after the previous one
    this.#arrivalMs = Math.max(this.#arrivalMs + microsecondMs, nowMs + this.distanceMs)
    this.clock.after(this.#arrivalMs - nowMs, task)
  }

  /** Runs a request from or to this machine. The request and its response each travel its distance. */
  exchange<T>(request: () => Promise<T>): Promise<T> {
    if (this.distanceMs === 0) return this.arrive(request())
    const travel = (): Promise<void> => new Promise((resolve) => this.#travel(resolve))
    const response = travel().then(request)
    // A rejection travels back too
    return response.then(travel, travel).then(() => response)
  }

  pause(): void {
    this.#isPaused = true
  }

  /** Runs the waiting tasks, each in its own turn, as an event loop would. */
  resume(): void {
    this.#isPaused = false
    const runNextTask = (): void => {
      if (this.#isPaused || this.#isDead) return
      this.#waitingTasks.shift()?.()
      if (this.#waitingTasks.length > 0) this.#worldClock.after(0, runNextTask)
    }
    runNextTask()
  }

  /** Crashes the machine. Its unfinished work has no effect any more. */
  die(): void {
    this.#isDead = true
    this.#waitingTasks = []
  }

  /** The network for programs on this machine. */
  http(inner: Http): Http {
    return {
      client: (options) => {
        const client = inner.client(options)
        return { request: (request) => this.exchange(() => client.request(request)), close: () => client.close() }
      },
    }
  }

  /** The connection to NATS for programs on this machine. */
  connection({ bus, log, table, sent }: Connection): Connection {
    return {
      bus: {
        publish: (subject, message) =>
          this.distanceMs === 0 ? bus.publish(subject, message) : this.#travel(() => bus.publish(subject, message)),
        subscribe: (subject, handler, queue) =>
          bus.subscribe(
            subject,
            (message, reply) => this.#travel(() => handler(message, this.#delayedReply(reply))),
            queue,
          ),
        request: (subject, message, deadlineMs) => this.exchange(() => bus.request(subject, message, deadlineMs)),
        stream: (subject, message, deadlineMs) => bus.stream(subject, message, deadlineMs),
      },
      log: {
        recordBytesMax: log.recordBytesMax,
        append: (shard, record, id) => this.exchange(() => log.append(shard, record, id)),
        read: (shard, from) => log.read(shard, from),
        follow: (shard, from, handler, failed, room) => {
          // Records that are still on their way must not be delivered after a cancellation
          let isCancelled = false
          const deliver = (task: () => void): void =>
            this.#travel(() => {
              if (!isCancelled) task()
            })
          const cancel = log.follow(
            shard,
            from,
            (record) => deliver(() => handler(record)),
            (why) => deliver(() => failed(why)),
            room,
          )
          return () => {
            isCancelled = true
            cancel()
          }
        },
        end: (shard) => log.end(shard),
        first: (shard) => log.first(shard),
        trim: (shard, before) => this.exchange(() => log.trim(shard, before)),
        refresh: (shard) => this.exchange(() => log.refresh(shard)),
        usage: (shard) => this.exchange(() => log.usage(shard)),
        exists: (shard) => this.exchange(() => log.exists(shard)),
        leaderOf: (...lookup) => this.exchange(() => log.leaderOf(...lookup)),
        stepDown: (shard) => this.exchange(() => log.stepDown(shard)),
        expect: (shard, first) => log.expect(shard, first),
        restart: (shard, first) => this.exchange(() => log.restart(shard, first)),
        close: () => log.close(),
      },
      table: {
        read: () => this.exchange(() => table.read()),
        write: (value, expected) => this.exchange(() => table.write(value, expected)),
        watch: (handler) => table.watch((value) => this.#travel(() => handler(value))),
      },
      sent: (name) => {
        const value = sent(name)
        return {
          read: () => this.exchange(() => value.read()),
          write: (bytes, expected) => this.exchange(() => value.write(bytes, expected)),
        }
      },
    }
  }

  /** Makes the replies of a handler on this machine travel its distance too. */
  #delayedReply(reply: BusReply): BusReply {
    if (this.distanceMs === 0) return reply
    return {
      get wanted() {
        return reply.wanted
      },
      send: (message) => this.#travel(() => reply.send(message)),
      end: () => this.#travel(() => reply.end()),
      fail: (thrown) => this.#travel(() => reply.fail(thrown)),
      room: () => reply.room(),
    }
  }

  #wrapDisk(disk: SimulatedDisk): Disk {
    /** Returns the disk or file, or throws, because a crashed machine must not change them. */
    const ifAlive = <T>(diskOrFile: T): T => {
      if (this.#isDead) throw new Error('simulated: the machine has stopped')
      return diskOrFile
    }
    const withSyncDelay = async (work: () => Promise<void>): Promise<void> => {
      if (this.syncMs > 0) await this.clock.sleep(this.syncMs)
      if (this.#isDead) return never
      await work()
      if (this.#isDead) return never
    }

    const wrapFile = (file: DiskFile): DiskFile => ({
      path: file.path,
      size: () => file.size(),
      read: (into, position) => ifAlive(file).read(into, position),
      write: (bytes, position) => ifAlive(file).write(bytes, position),
      writeSynced: (parts, position) => withSyncDelay(() => file.writeSynced(parts, position)),
      sync: () => withSyncDelay(() => file.sync()),
      syncNow: () => ifAlive(file).syncNow(),
      truncate: (sizeBytes) => ifAlive(file).truncate(sizeBytes),
      close: () => file.close(),
    })
    return {
      open: (path, mode) => wrapFile(ifAlive(disk).open(path, mode)),
      read: (path) => ifAlive(disk).read(path),
      write: (path, bytes) => ifAlive(disk).write(path, bytes),
      exists: (path) => ifAlive(disk).exists(path),
      stat: (path) => ifAlive(disk).stat(path),
      list: (path) => ifAlive(disk).list(path),
      makeDirectory: (path) => ifAlive(disk).makeDirectory(path),
      rename: (from, to) => ifAlive(disk).rename(from, to),
      link: (from, to) => ifAlive(disk).link(from, to),
      remove: (path) => ifAlive(disk).remove(path),
      syncDirectory: (path) => ifAlive(disk).syncDirectory(path),
      syncNames: (path) => withSyncDelay(() => disk.syncNames(path)),
      lock: (path) => ifAlive(disk).lock(path),
      space: (path) => ifAlive(disk).space(path),
    }
  }
}
