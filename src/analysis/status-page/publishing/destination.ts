import type { DestinationKind } from '../../../../protocols/http/availability/status-page.ts'
import type { PageFile } from '../files/page-files.ts'

/** A place where the page is published. Calls do not overlap, and any of them may be repeated after a failure. */
export interface Destination {
  /** Takes the place over at the operator's request, or rejects. It publishes nothing yet. */
  claim(): Promise<void>
  /** Afterwards, the page there consists of exactly these files. Rejects if the place is another server's. */
  publish(files: readonly PageFile[]): Promise<void>
  /** Removes what was published, and nothing else. */
  withdraw(): Promise<void>
  /** Releases sockets, and leaves the files. */
  close(): Promise<void>
}

/** Throws if the address must not be used. The error's detail has `isUnconfigured` if a bucket has no file. */
export type OpenDestination = (kind: DestinationKind, address: string) => Promise<Destination>
