// Decides what a node must do with its replica of one shard, by comparing its role in the table (`Role`) with the
// replica that it holds (`Held`). Each state except `idle` is one kind of work. shard-replicas.ts sends `reconcile`
// whenever the table or the replica changes, starts the work of the resulting state, and sends `done` when it has
// ended or failed.
import { setup } from 'xstate'

/**
 * What the table lists the node for in this shard. `ready`: an in-sync replica. `learning`: a learner, which builds a
 * replica. `partial`: a partial replica, built from the log alone while all in-sync ones are down. `spare`: a partial
 * replica, although a node with an in-sync replica is alive again.
 */
export type Role = 'ready' | 'learning' | 'partial' | 'spare' | 'none'
/**
 * The replica that the node holds. `current`: it follows the shard's current log. `outdated`: it must be replaced,
 * because its records differ from those of the current log, or the log was trimmed past it. `former`: it still follows
 * a log that has been replaced, or it has not yet the same series as in the table during a split. No work starts for a
 * former replica until it becomes current or outdated.
 */
export type Held = 'nothing' | 'outdated' | 'former' | 'current'

type Reconcile = Readonly<{
  type: 'reconcile'
  role: Role
  held: Held
  /** The node is below its limit of simultaneous work on replicas, and has room for the replica if that is new. */
  mayCopy: boolean
  /**
   * The rule for deleting allows it (replica-removal.ts), and the planner, which assigns replicas, is not about to hand
   * the shard back.
   */
  mayDrop: boolean
  /** The table relies on this replica, because the shard has no better one. */
  isLastResort: boolean
}>

/** A transition to the state `target`, which is taken if the condition holds for the event. */
const enter = <Target extends string>(target: Target, condition: (event: Reconcile) => boolean) => ({
  guard: ({ event }: Readonly<{ event: Reconcile }>) => condition(event),
  target,
})

/** The first transition whose guard holds is taken. The states are described below. */
const reconcile = [
  enter('resuming', ({ held, isLastResort }) => held === 'outdated' && isLastResort),
  enter('demoting', ({ role, held }) => role === 'ready' && (held === 'nothing' || held === 'outdated')),
  enter('renewing', ({ held, mayCopy }) => held === 'outdated' && mayCopy),
  enter(
    'copying',
    ({ role, held, mayCopy }) => role === 'learning' && (held === 'nothing' || held === 'current') && mayCopy,
  ),
  enter('startingPartial', ({ role, held }) => (role === 'partial' || role === 'spare') && held === 'nothing'),
  enter('yielding', ({ role, held }) => role === 'spare' && held === 'current'),
  enter('dropping', ({ role, held, mayDrop }) => role === 'none' && held === 'current' && mayDrop),
] as const

/**
 * In these states the replica serves queries only if no better one responds, with a warning, and its work is never
 * interrupted.
 */
const moving = { tags: 'moving', on: { done: 'idle' } } as const

export const replicaMachine = setup({ types: { events: {} as Reconcile | Readonly<{ type: 'done' }> } }).createMachine({
  id: 'replica',
  initial: 'idle',
  states: {
    idle: { on: { reconcile } },
    // Fetches the files of an in-sync replica if necessary, catches up with the log, and lists the replica as in-sync
    // in the table.
    copying: moving,
    // Writes the samples that only this outdated replica has to the current log. Then replaces the replica with a new
    // copy, or drops it.
    renewing: moving,
    // The table lists an in-sync replica that is missing or outdated. Makes the node a learner, so that it copies the
    // replica again.
    demoting: moving,
    // Lets an outdated replica continue after the records that it has missed.
    resuming: moving,
    // Builds a partial replica from the records that the log still has.
    startingPartial: moving,
    // Removes the partial replica from the table if an in-sync replica has caught up. The partial replica serves
    // queries during the check.
    yielding: { on: { reconcile, done: 'idle' } },
    // Deletes a replica that the table no longer lists.
    dropping: moving,
  },
})
