// What storage workers tell the main thread about the conversion of blocks to dense ones.
import type { BlockSize } from './worker-protocol.ts'

/** docs/dense-blocks.md explains each of them. */
export const holdReasons = ['members', 'sidecar', 'links', 'space', 'damage', 'import', 'busy', 'failure'] as const

/** Why a block is not converted now. `why` is for the operator. */
export type ConversionHold = Readonly<{ reason: (typeof holdReasons)[number]; why: string }>

export type ConversionState =
  /** The worker does not have the block, for example because it has been merged, or the worker is a new one. */
  | Readonly<{ kind: 'idle' }>
  | Readonly<{ kind: 'running' }>
  | Readonly<{ kind: 'held'; hold: ConversionHold }>
  /** `block` is null if all samples of the original had been deleted. */
  | Readonly<{ kind: 'converted'; block: BlockSize | null }>
