import type { Clock } from './clock.ts'
import type { Disk } from './disk.ts'
import type { Http } from './http.ts'
import type { Account, Systemd } from './systemd.ts'

/**
 * A machine, for the commands that set up its services. Adapters: node/host.ts, and test/support/host/machine.ts.
 */
export interface Host {
  /** The prefix of well-known paths such as /etc/promhive: '' on a real machine, and a temporary directory in tests. */
  readonly root: string
  readonly isSuperuser: boolean
  readonly systemd: Systemd
  readonly disk: Disk
  readonly http: Http
  readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  sleep(ms: number): Promise<void>
  /** Runs a program to its end. Rejects with UNAVAILABLE and the program's own message if it fails. */
  run(command: readonly string[], options?: RunOptions): Promise<Output>
  /**
   * Runs the synchronous `work` as this user instead of root. New files then have the right owner, and the user's
   * symbolic links are not followed with root's rights.
   */
  asUser<T>(account: Account, work: () => T): T
  /** The mount point of an existing path. Hard links are possible only within one. */
  mountPointOf(path: string): Promise<string>
}

export type Output = Readonly<{ stdout: string; stderr: string }>
/** `environment` replaces all variables except PATH. */
export type RunOptions = Readonly<{ account?: Account; environment?: Readonly<Record<string, string>> }>
