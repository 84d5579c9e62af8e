// Remembers the sessions that users have ended, until their cookies expire. The nodes of a hive share them.
import { SharedRecords, type RecordKind, type RecordsDependencies } from '../../cluster/shared-state/records.ts'
import { count, object, text } from '../core/base/shape.ts'
import type { SignOuts } from '../web/api/edge/access/options.ts'

export const signOutsMax = 10_000

/** The id of a cookie, and when that expires. */
type SignOut = Readonly<{ id: string; untilMs: number }>

const signOutKind: RecordKind<SignOut> = {
  key: 'out',
  shape: object({ id: text, untilMs: count }),
  idOf: ({ id }) => id,
  // A sign-out never changes
  supersedes: () => false,
  expiresMs: ({ untilMs }) => untilMs,
  countMax: signOutsMax,
}

export class SignOutStore implements SignOuts {
  readonly records: SharedRecords<SignOut>

  /** Throws if the file cannot be read now. */
  constructor(deps: RecordsDependencies) {
    this.records = new SharedRecords(signOutKind, deps)
  }

  has(id: string): boolean {
    return this.records.get(id) !== undefined
  }

  add(id: string, untilMs: number): void {
    try {
      this.records.put([{ id, untilMs: Math.ceil(untilMs) }])
    } catch {
      // The session has ended although the disk has failed. `put` has logged the error, and will try again
    }
  }
}
