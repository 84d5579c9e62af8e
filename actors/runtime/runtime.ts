// Starts and stops actors. An actor is an XState machine with a mailbox, to which the runtime adds the injected clock,
// metrics, and restarts after failures (supervised.ts).
import type { AnyStateMachine } from 'xstate'
import { assert } from '../../src/core/base/assert.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { xstateClock, type MachineClock } from './clock.ts'
import {
  SupervisedActor,
  type ActorHandle,
  type ActorDependencies,
  type ActorSpec,
  type AnyActor,
} from './supervised.ts'

export type RuntimeDependencies = Readonly<{
  clock: Clock
  random: Pick<Rng, 'next'>
  logger: Logger
  metrics: MetricsRegistry
}>

/** What a status page shows of an actor. */
export type ActorStatusLine = Readonly<{
  id: string
  kind: string
  status: string
  /** Current state of its machine; '' while the actor has none. */
  state: string
  restarts: number
  waitingMessages: number
}>

export class ActorRuntime {
  readonly #deps: RuntimeDependencies
  readonly #machineClock: MachineClock
  /** Actors in the order they were started. */
  readonly #actors = new Set<AnyActor>()
  /** The dependencies that all actors of a kind share, by kind. */
  readonly #dependenciesByKind = new Map<string, ActorDependencies>()
  readonly #metrics
  #isStopping = false

  constructor(deps: RuntimeDependencies) {
    this.#deps = deps
    this.#machineClock = xstateClock(deps.clock)
    const { metrics } = deps
    this.#metrics = {
      running: metrics.gauge('promhive_actors', 'Actors by kind.', ['kind']),
      messages: metrics.counter('promhive_actor_messages_total', 'Messages actors took from their mailboxes.', [
        'kind',
      ]),
      refused: metrics.counter(
        'promhive_actor_messages_refused_total',
        'Messages rejected because a mailbox was full or its actor had ended.',
        ['kind'],
      ),
      restarts: metrics.counter('promhive_actor_restarts_total', 'Restarts of actors after a failure.', ['kind']),
      // Dashboards and rules that were written for earlier releases refer to this metric
      snapshotFailures: metrics.counter(
        'promhive_actor_snapshot_failures_total',
        'Always 0, because actors save no snapshots.',
        ['kind'],
      ),
    }
  }

  start<M extends AnyStateMachine>(spec: ActorSpec<M>): ActorHandle<M> {
    assert(!this.#isStopping, `actor ${spec.id} started while the runtime stops`)
    const { kind } = spec
    const shared = this.#dependenciesByKind.getOrInsertComputed(kind, () => this.#createDependencies(kind))

    this.#metrics.running.labels(kind).inc()
    const actor = new SupervisedActor(spec, shared)
    this.#actors.add(actor)
    actor.start()
    return actor
  }

  #createDependencies(kind: string): ActorDependencies {
    const { clock, random, logger } = this.#deps
    const { running, messages, refused, restarts, snapshotFailures } = this.#metrics
    // Creates the series, with the value 0
    snapshotFailures.labels(kind)
    const messagesOfKind = messages.labels(kind)
    const refusedOfKind = refused.labels(kind)
    const restartsOfKind = restarts.labels(kind)
    return {
      clock,
      machineClock: this.#machineClock,
      random,
      logger: logger.child({ component: kind }),
      counts: {
        messages: () => messagesOfKind.inc(),
        refused: () => refusedOfKind.inc(),
        restarted: () => restartsOfKind.inc(),
      },
      onEnded: (actor) => {
        running.labels(kind).inc(-1)
        this.#actors.delete(actor)
      },
    }
  }

  /** All actors for status pages, in the order they were started. */
  list(): readonly ActorStatusLine[] {
    return Array.from(this.#actors, ({ id, kind, status, state, restarts, waitingMessages }) => ({
      id,
      kind,
      status,
      state,
      restarts,
      waitingMessages,
    }))
  }

  /**
   * Stops all actors one after the other, the last started first; actors of one kind that were started in a row stop
   * together.
   * @returns ids of the actors that had not ended by the deadline.
   */
  async stop(deadlineMs: number): Promise<string[]> {
    this.#isStopping = true
    const { clock } = this.#deps
    const endMs = clock.monotonicMs() + deadlineMs
    const lateIds: string[] = []
    const stopActor = async (actor: AnyActor): Promise<void> => {
      const remainingMs = Math.max(0, endMs - clock.monotonicMs())
      const hasEndedByItself = await actor.stop(remainingMs)
      if (!hasEndedByItself && clock.monotonicMs() >= endMs) lateIds.push(actor.id)
    }

    const actors = [...this.#actors].reverse()
    while (actors.length > 0) {
      const first = actors.shift()!
      const batch = [first]
      while (actors[0]?.kind === first.kind) batch.push(actors.shift()!)
      await Promise.all(batch.map(stopActor))
    }
    return lateIds
  }
}
