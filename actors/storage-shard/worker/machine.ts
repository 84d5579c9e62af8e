import { setup } from 'xstate'

/**
 * The states of one storage shard in its worker. Its data (series, chunks, blocks) is in Shard; the machine decides when snapshots and blocks are written.
 *
 *   starting ──▶ replaying, or ready if an earlier machine has reached this state
 *   replaying ──caughtUp──▶ ready ──after untilSnapshot──▶ snapshotting ──snapshotEnded──▶ ready     close ──▶ closed (final), from anywhere,
 *                             │    or logGrew                    │                                            with a last snapshot
 *                             └──windowPassed──▶ cutting ◀───────┘ windowPassed: the snapshot is cancelled
 *                                                   └──cutEnded──▶ snapshotting     abandon ──▶ abandoned (final): other nodes have it
 *
 * Records are applied in every state: the data plane never waits for the machine. Snapshots of the shards of a worker are staggered by `snapshotOffsetMs`.
 */
export const storageShard = setup({
  types: {
    input: {} as ShardMachineInput,
    context: {} as ShardMachineInput,
    events: {} as { type: 'caughtUp' | 'logGrew' | 'snapshotEnded' | 'windowPassed' | 'cutEnded' | 'close' | 'abandon' },
  },
  actions: {
    snapshot: ({ context }) => context.snapshot(),
    giveUpSnapshot: ({ context }) => context.giveUpSnapshot(),
    lastSnapshot: ({ context }) => context.lastSnapshot(),
    cut: ({ context }) => context.cut(),
  },
  delays: {
    untilSnapshot: ({ context: { nowMs, snapshotEveryMs, snapshotOffsetMs } }) =>
      snapshotEveryMs - ((nowMs() - snapshotOffsetMs) % snapshotEveryMs),
  },
}).createMachine({
  id: 'storage-shard',
  context: ({ input }) => input,
  initial: 'starting',
  on: { close: '.closed', abandon: '.abandoned' },
  states: {
    starting: { always: [{ guard: ({ context }) => context.isReplaying, target: 'replaying' }, { target: 'ready' }] },
    replaying: { on: { caughtUp: 'ready', windowPassed: { guard: ({ context }) => context.isFarBehind(), actions: 'cut' } } },
    ready: { after: { untilSnapshot: 'snapshotting' }, on: { logGrew: 'snapshotting', windowPassed: 'cutting' } },
    snapshotting: { entry: 'snapshot', exit: 'giveUpSnapshot', on: { snapshotEnded: 'ready', windowPassed: 'cutting' } },
    cutting: { entry: 'cut', on: { cutEnded: 'snapshotting' } },
    closed: { type: 'final', entry: 'lastSnapshot' },
    abandoned: { type: 'final' },
  },
})

export type ShardMachineInput = Readonly<{
  nowMs: () => number
  snapshotEveryMs: number
  snapshotOffsetMs: number
  isReplaying: boolean
  /** Begins to write a snapshot of the shard, and sends `snapshotEnded` when that is over. */
  snapshot: () => void
  /** Gives up a snapshot that is still being written. */
  giveUpSnapshot: () => void
  /** Writes a snapshot within the call. */
  lastSnapshot: () => void
  /** Whether passed windows must be cut even during a replay, to bound memory. */
  isFarBehind: () => boolean
  /** Begins to cut the windows that have passed into blocks, and sends `cutEnded` when that is over. */
  cut: () => void
}>
