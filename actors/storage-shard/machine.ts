// The state machine of one shard in its storage worker. It only decides when snapshots and blocks are written; the data
// is in shard.ts.
//
// The event `windowPassed` says that a window of the head can be cut, and `logGrew` that many records have been applied
// since the last snapshot.
import { setup } from 'xstate'

/**
 * A shard replays its log, and then alternates between periodic snapshots and cuts. A cut writes a finished time window
 * of the head as a block, and is always followed by a snapshot.
 *
 *   starting ──▶ replaying, or ready if this machine restarts after the replay
 *   replaying ──caughtUp──▶ ready ──after untilSnapshot──▶ snapshotting ──snapshotEnded──▶ ready
 *                             │    or logGrew                    │
 *                             └──windowPassed──▶ cutting ◀───────┘ windowPassed: the snapshot is cancelled
 *                                                   └──cutEnded──▶ snapshotting
 *   from any state: close ──▶ closed (final), with a last snapshot
 *                   abandon ──▶ abandoned (final), without a snapshot, when another node or thread has the shard
 *
 * While replaying, `windowPassed` starts a cut only if the shard is far behind, and the state does not change.
 * Records are applied in every state, without waiting for the machine. `snapshotOffsetMs` staggers the snapshots of a
 * worker's shards.
 */
export const storageShard = setup({
  types: {
    input: {} as ShardMachineInput,
    context: {} as ShardMachineInput,
    events: {} as {
      type: 'caughtUp' | 'logGrew' | 'snapshotEnded' | 'windowPassed' | 'cutEnded' | 'close' | 'abandon'
    },
  },
  actions: {
    snapshot: ({ context }) => context.snapshot(),
    giveUpSnapshot: ({ context }) => context.giveUpSnapshot(),
    lastSnapshot: ({ context }) => context.lastSnapshot(),
    cut: ({ context }) => context.cut(),
  },
  delays: {
    untilSnapshot: ({ context: { nowMs, snapshotEveryMs, snapshotOffsetMs } }) => {
      const elapsedInPeriodMs = (nowMs() - snapshotOffsetMs) % snapshotEveryMs
      return snapshotEveryMs - elapsedInPeriodMs
    },
  },
}).createMachine({
  id: 'storage-shard',
  context: ({ input }) => input,
  initial: 'starting',
  on: { close: '.closed', abandon: '.abandoned' },
  states: {
    starting: { always: [{ guard: ({ context }) => context.isReplaying, target: 'replaying' }, { target: 'ready' }] },
    replaying: {
      on: { caughtUp: 'ready', windowPassed: { guard: ({ context }) => context.isFarBehind(), actions: 'cut' } },
    },
    ready: { after: { untilSnapshot: 'snapshotting' }, on: { logGrew: 'snapshotting', windowPassed: 'cutting' } },
    snapshotting: {
      entry: 'snapshot',
      exit: 'giveUpSnapshot',
      on: { snapshotEnded: 'ready', windowPassed: 'cutting' },
    },
    cutting: { entry: 'cut', on: { cutEnded: 'snapshotting' } },
    closed: { type: 'final', entry: 'lastSnapshot' },
    abandoned: { type: 'final' },
  },
})

export type ShardMachineInput = Readonly<{
  nowMs: () => number
  snapshotEveryMs: number
  snapshotOffsetMs: number
  /** Whether the shard still replays its log. False if the machine restarts after the replay. */
  isReplaying: boolean
  /** Starts writing a snapshot of the shard, and sends `snapshotEnded` at the end. */
  snapshot: () => void
  /** Cancels a snapshot in progress. */
  giveUpSnapshot: () => void
  /** Writes a snapshot synchronously. */
  lastSnapshot: () => void
  /** Whether finished windows must be cut even during a replay, to bound memory. */
  isFarBehind: () => boolean
  /** Starts cutting the finished windows into blocks, and sends `cutEnded` at the end. */
  cut: () => void
}>
