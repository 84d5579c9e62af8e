// What nodes exchange about saved documents (src/replication/documents.ts).
import type { NodeId } from '../../src/core/model/ids.ts'

/** One version of a document. src/config/saved/history.ts stores it in the same form. */
export type Version = Readonly<{
  id: string
  parents: readonly string[]
  /** Larger than the generation of every parent. */
  generation: number
  /** The hash of the document's text; '' for a deletion. */
  hash: string
  author: string
  /** Whether it was found in the file, and not saved through the server. */
  isFromFile: boolean
  timeMs: number
}>

export type DocumentDigests = readonly (readonly [uid: string, digest: string])[]

/** `uid` names the lock: a shared dashboard, or the owner of other documents. */
export type DocumentLock = Readonly<{ uid: string; token: string; holder: NodeId }>
