// What nodes exchange about the documents that users save, such as dashboards and rule groups
// (src/replication/documents.ts).
import type { NodeId } from '../../src/core/model/ids.ts'

/** One version of a document. src/config/saved/history.ts stores it in the same form. */
export type Version = Readonly<{
  id: string
  /** The ids of the versions that this one replaces. */
  parents: readonly string[]
  /** Orders the versions of a document: it is larger than the generation of every parent. */
  generation: number
  /** The hash of the document's text; '' for a deletion. */
  hash: string
  author: string
  /** Whether it was found in the file, and not saved through the server. */
  isFromFile: boolean
  timeMs: number
  /** For a deletion: the file that it has removed, unless that had the usual path. Never set in a hive. */
  path?: string | undefined
}>

export type DocumentDigests = readonly (readonly [uid: string, digest: string])[]

/** `uid` names the lock: a shared dashboard, or the owner of other documents. */
export type DocumentLock = Readonly<{ uid: string; token: string; holder: NodeId }>
