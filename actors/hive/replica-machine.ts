// The life cycle of a node's replica of one shard: which work is in progress on it. shard-replicas.ts sends `reconcile` whenever the table
// or the replica changes, does the work of the state that results, and sends `done` when it has ended or failed.
import { setup } from 'xstate'

/** The node's role in the shard according to the table. `spare`: it is listed for a partial replica although an in-sync one is alive. */
export type Role = 'ready' | 'learning' | 'partial' | 'spare' | 'none'
/**
 * The replica that the node holds. `outdated`: it has diverged, or its log was trimmed past it, so it must be replaced.
 * `former`: it follows a log that has been replaced, and waits until log-changes.ts has determined where it continues.
 */
export type Held = 'nothing' | 'outdated' | 'former' | 'current'

/** `mayCopy`: the node is below its limit of simultaneous transfers. */
type Reconcile = Readonly<{ type: 'reconcile'; role: Role; held: Held; mayCopy: boolean }>

const when = (guard: (event: Reconcile) => boolean) => ({ guard: ({ event }: Readonly<{ event: Reconcile }>) => guard(event) })

const reconcile = [
  { ...when(({ held, mayCopy }) => held === 'outdated' && mayCopy), target: 'renewing' },
  { ...when(({ role, held, mayCopy }) => role === 'learning' && (held === 'nothing' || held === 'current') && mayCopy), target: 'copying' },
  { ...when(({ role, held }) => role === 'ready' && held === 'nothing'), target: 'demoting' },
  { ...when(({ role, held }) => (role === 'partial' || role === 'spare') && held === 'nothing'), target: 'startingPartial' },
  { ...when(({ role, held }) => role === 'spare' && held === 'current'), target: 'yielding' },
  { ...when(({ role, held }) => role === 'none' && held === 'current'), target: 'dropping' },
] as const

/** In these states the replica serves no queries, and its work is never interrupted. */
const moving = { tags: 'moving', on: { done: 'idle' } } as const

export const replicaMachine = setup({ types: { events: {} as Reconcile | Readonly<{ type: 'done' }> } }).createMachine({
  id: 'replica',
  initial: 'idle',
  states: {
    idle: { on: { reconcile } },
    // Fetches the files of an in-sync replica if necessary, catches up with the log, and promotes itself.
    copying: moving,
    // An outdated replica writes the samples that no other one has to the log. It is then copied again or dropped.
    renewing: moving,
    // Removes the node from the in-sync replicas in the table, because its files are gone.
    demoting: moving,
    startingPartial: moving,
    // A partial replica that waits for an in-sync one to catch up.
    yielding: { on: { reconcile, done: 'idle' } },
    dropping: moving,
  },
})
