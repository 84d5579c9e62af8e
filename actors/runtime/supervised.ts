// Runs one state machine with a bounded mailbox, and restarts it after a failure.
//
//   running ──machine fails──▶ waiting ──back-off──▶ running         running ──final state──▶ done
//   stop ──▶ done, if the machine finishes on its stop event
//        └─▶ stopped by force, after the deadline, or at once if the machine has no stop event
//
// The back-off grows with each failure (back-off.ts), and is reset after a period without any. On a restart, the
// `input` function gets the state in which the machine failed, and whether it had also failed shortly before, because
// that state may be the cause.
import {
  createActor,
  type Actor,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type EventFromLogic,
  type InputFrom,
  type SnapshotFrom,
} from 'xstate'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import { limits } from '../../src/core/base/limits.ts'
import { backOffMs, restartDefault, type RestartPolicy } from '../../src/core/base/back-off.ts'
import type { MachineClock } from './clock.ts'

/** Deadlines for `stop`: wait as long as the machine needs, or do not wait. */
export const noDeadline = Infinity
export const immediately = 0

export type ActorSpec<M extends AnyStateMachine> = Readonly<{
  /** Name of the actor in log messages and on status pages. */
  id: string
  /** What the actor is, for metrics: `rule-group`, `notifier`. */
  kind: string
  machine: M
  /** Makes the input for every start; `failed` is the state in which the machine failed, null at the first one. */
  input: (failed: SnapshotFrom<M> | null) => InputFrom<M>
  /** How many events may wait in the actor's mailbox. Default: limits.mailboxMessagesMax. */
  messagesMax?: number
  /** While true, events wait in the mailbox. */
  isBusy?: (snapshot: SnapshotFrom<M>) => boolean
  /** The event that asks the machine to shut down gracefully. */
  stopEvent?: EventFromLogic<M>
  /** Whether an actor that is stopped while it waits for its restart is started once more, to finish its work. */
  finishes?: boolean
  restart?: Partial<RestartPolicy>
  /** Called for every failure, before the wait for the restart. */
  onFailure?: (thrown: unknown) => void
  /** Called once, when the actor has ended. */
  onEnd?: (how: 'done' | 'stopped') => void
}>

export type ActorStatus = 'starting' | 'running' | 'waiting' | 'done' | 'stopped'

/** What all actors of a kind share. */
export type ActorDependencies = Readonly<{
  clock: Clock
  machineClock: MachineClock
  random: Pick<Rng, 'next'>
  logger: Logger
  counts: Readonly<{ messages: () => void; refused: () => void; restarted: () => void }>
  /** Tells the runtime that an actor has ended. */
  onEnded: (actor: AnyActor) => void
}>

/** An actor as the runtime sees it, without the type of its machine. */
export interface AnyActor {
  readonly id: string
  readonly kind: string
  readonly status: ActorStatus
  readonly restarts: number
  readonly waitingMessages: number
  /** Name of the machine's current state, or names where there are several. */
  readonly state: string
  /** @returns whether the actor ended by itself before the deadline, which counts from now. */
  stop(deadlineMs: number): Promise<boolean>
}

/** An actor as the code that started it sees it. */
export interface ActorHandle<M extends AnyStateMachine> extends AnyActor {
  /** The machine's state; null while there is none. */
  snapshot(): SnapshotFrom<M> | null
  /**
   * Sends an event to the machine. A running machine takes it before this returns; while the machine is busy or not
   * running, the event waits in the mailbox. Returns false, and counts the event as refused, if the mailbox is full or
   * the actor has ended.
   */
  send(event: EventFromLogic<M>): boolean
  /** Resolves when the actor is done or stopped. */
  readonly ended: Promise<void>
}

export class SupervisedActor<M extends AnyStateMachine> implements ActorHandle<M> {
  status: ActorStatus = 'starting'
  restarts = 0
  readonly #spec: ActorSpec<M>
  readonly #deps: ActorDependencies
  /** Waiting events. There is an actor for every target, so the array is only made when an event has to wait. */
  #mailbox: EventFromLogic<M>[] | null = null
  #actor: Actor<M> | null = null
  /** Failures in a row. */
  #failures = 0
  /** The state in which the machine last failed. */
  #failedSnapshot: SnapshotFrom<M> | null = null
  #startedMs = 0
  /** The wait for the restart after a failure. */
  #restartTimer: Timer | null = null
  /** Whether `#deliverEvents` is running. An event that the machine causes meanwhile only joins the mailbox. */
  #isDelivering = false
  #isStopping = false
  /** The callbacks that resolve the promises of `ended`; null while there are none. */
  #endWaiters: (() => void)[] | null = null

  constructor(spec: ActorSpec<M>, deps: ActorDependencies) {
    this.#spec = spec
    this.#deps = deps
  }

  get id(): string {
    return this.#spec.id
  }
  get kind(): string {
    return this.#spec.kind
  }
  get waitingMessages(): number {
    return this.#mailbox?.length ?? 0
  }
  get state(): string {
    if (this.#actor === null) return ''
    const { value } = this.#actor.getSnapshot() as AnyMachineSnapshot
    return typeof value === 'string' ? value : JSON.stringify(value)
  }
  get ended(): Promise<void> {
    if (this.#hasEnded) return Promise.resolve()
    return new Promise((resolve) => {
      this.#endWaiters ??= []
      this.#endWaiters.push(resolve)
    })
  }
  get #hasEnded(): boolean {
    return this.status === 'done' || this.status === 'stopped'
  }
  snapshot(): SnapshotFrom<M> | null {
    return this.#actor === null ? null : this.#actor.getSnapshot()
  }

  send(event: EventFromLogic<M>): boolean {
    const messagesMax = this.#spec.messagesMax ?? limits.mailboxMessagesMax
    if (this.#hasEnded || this.waitingMessages >= messagesMax) {
      this.#deps.counts.refused()
      return false
    }
    this.#mailbox ??= []
    this.#mailbox.push(event)
    this.#deliverEvents()
    return true
  }

  async stop(deadlineMs: number): Promise<boolean> {
    if (this.#hasEnded) return this.status === 'done'
    const { stopEvent, finishes } = this.#spec
    this.#restartTimer?.cancel()
    if (finishes === true && this.status === 'waiting') this.start()
    this.#isStopping = true

    let hasEndedInTime = false
    if (this.#actor !== null && stopEvent !== undefined) {
      this.#actor.send(stopEvent)
      hasEndedInTime = await this.#endsWithin(deadlineMs)
    }
    if (!hasEndedInTime) await this.#end('stopped')
    return hasEndedInTime
  }

  #endsWithin(deadlineMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = deadlineMs === noDeadline ? null : this.#deps.clock.after(deadlineMs, () => resolve(false))
      void this.ended.then(() => {
        timer?.cancel()
        resolve(this.status === 'done')
      })
    })
  }

  /** Starts the machine. The runtime calls this first, then the actor itself after each failure. */
  start(): void {
    const { machine, input } = this.#spec
    const { clock, machineClock } = this.#deps
    if (this.#isStopping || this.#hasEnded) return

    let actor: Actor<M>
    try {
      // XState derives the type of the options from the machine, which is generic here.
      const create = createActor as unknown as (logic: M, options: Readonly<Record<string, unknown>>) => Actor<M>
      actor = create(machine, { clock: machineClock, input: input(this.#failedSnapshot) })
    } catch (thrown) {
      return this.#fail(thrown)
    }

    this.#failedSnapshot = null
    this.#actor = actor
    this.status = 'running'
    this.#startedMs = clock.monotonicMs()
    actor.subscribe({
      next: () => {
        // Delivery is deferred, because the machine is still in the middle of its transition.
        if (this.waitingMessages > 0) queueMicrotask(() => this.#deliverEvents())
      },
      error: (thrown) => {
        if (this.#actor === actor) this.#fail(thrown)
      },
      complete: () => {
        if (this.#actor === actor && (actor.getSnapshot() as AnyMachineSnapshot).status === 'done')
          void this.#end('done')
      },
    })
    actor.start()
    // The machine may have failed or finished during its start
    if (this.#actor !== actor) return
    this.#deliverEvents()
  }

  #fail(thrown: unknown): void {
    const { clock, random, logger, counts } = this.#deps
    const { onFailure, restart } = this.#spec
    const policy = restart === undefined ? restartDefault : { ...restartDefault, ...restart }
    this.#failedSnapshot = this.#actor?.getSnapshot() ?? this.#failedSnapshot
    this.#actor = null
    // When a machine fails, XState leaves the actors that it invoked running, so they are stopped here.
    const { children } = (this.#failedSnapshot ?? { children: {} }) as Pick<AnyMachineSnapshot, 'children'>
    for (const name in children) children[name]?.send({ type: 'xstate.stop' })

    const hasRunForLong = this.status === 'running' && clock.monotonicMs() - this.#startedMs >= policy.quietMs
    if (hasRunForLong) this.#failures = 0
    const delayMs = backOffMs(policy, this.#failures, random)
    this.#failures++

    const stack = thrown instanceof Error ? thrown.stack : undefined
    const logFields = { actor: this.id, err: messageOf(thrown), stack }
    try {
      onFailure?.(thrown)
    } catch (cleanupError) {
      logger.error({ actor: this.id, err: messageOf(cleanupError) }, 'Cannot tidy up after an actor that failed')
    }

    if (this.#isStopping || this.#hasEnded) {
      logger.error(logFields, 'Actor failed and has ended')
      return void this.#end('stopped')
    }
    this.restarts++
    this.status = 'waiting'
    counts.restarted()
    logger.error({ ...logFields, restart_in: `${Math.round(delayMs)}ms` }, 'Actor failed')
    this.#restartTimer = clock.after(delayMs, () => this.start())
  }

  /** Hands waiting events to the machine until it is busy. */
  #deliverEvents(): void {
    if (this.#isDelivering) return
    this.#isDelivering = true
    try {
      while (this.#actor !== null && this.status === 'running' && !this.#isStopping && this.waitingMessages > 0) {
        if (this.#spec.isBusy?.(this.#actor.getSnapshot()) === true) break
        const event = this.#mailbox!.shift()!
        this.#deps.counts.messages()
        this.#actor.send(event)
      }
    } finally {
      this.#isDelivering = false
    }
  }

  async #end(status: 'done' | 'stopped'): Promise<void> {
    if (this.#hasEnded) return this.ended
    this.status = status
    this.#restartTimer?.cancel()
    this.#mailbox = null
    const actor = this.#actor
    this.#actor = null
    actor?.stop()

    this.#deps.onEnded(this)
    try {
      this.#spec.onEnd?.(status)
    } catch (thrown) {
      this.#deps.logger.error({ actor: this.id, err: messageOf(thrown) }, 'Cannot tidy up after an actor that ended')
    }
    for (const waiter of this.#endWaiters?.splice(0) ?? []) waiter()
  }
}
