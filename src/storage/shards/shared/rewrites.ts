// The types that the main thread and the storage workers exchange about rewrites. A rewrite replaces a block by a dense
// one (in Promhive's own, smaller format), or by one without the samples that retention rules no longer keep.
import type { BlockSize } from './worker-protocol.ts'

export type RewriteKind = 'dense' | 'expiry'

export type Rewrite = Readonly<{ kind: RewriteKind; ulid: string }>

/** The reasons why a rewrite may be postponed. docs/reference/storage.md explains each of them. */
export const holdReasons = ['members', 'sidecar', 'links', 'space', 'damage', 'import', 'busy', 'failure'] as const

/** Why a block is not rewritten now. `why` is for the operator. */
export type RewriteHold = Readonly<{ reason: (typeof holdReasons)[number]; why: string }>

/** `series` is the number of series that have lost samples to retention rules. */
export type Freed = Readonly<{ series: number; bytes: number }>

export type RewriteOutcome =
  /** The worker has changed nothing, for example because the block has been merged, or the worker is a new one. */
  | Readonly<{ kind: 'idle' }>
  | Readonly<{ kind: 'held'; hold: RewriteHold }>
  /** Retention rules keep none of the block's samples. The block stays until the main thread orders its removal. */
  | Readonly<{ kind: 'expired'; freed: Freed }>
  /** `block` is null if all samples of the original had been deleted. */
  | Readonly<{ kind: 'replaced'; block: BlockSize | null; freed: Freed }>

export type RewriteState = RewriteOutcome | Readonly<{ kind: 'running' }>
