// Locks a data directory. Node has no flock, but it includes SQLite, which takes a kernel lock (fcntl) on the file that
// it opens. This lock ends with the process, however that ends. No process ids have to be checked, which would be wrong
// after a reboot and between containers that share a volume. Of two processes that start at the same time, one gets the
// lock. The file stays empty, because SQLite never writes to it.
//
// As in Prometheus, the file is removed when the lock is released, so a file that exists at the start shows that the
// last run did not end cleanly. A process might therefore lock a file that has just been removed, which would exclude
// nobody. To detect that, the identity of the file (device, inode, creation time) is compared before opening and after
// locking. If it is unchanged, other processes will open the same, locked file.
//
// A Prometheus on the same directory has a BSD lock (flock) on the same file, which Linux shows in /proc/locks. To
// prevent a Prometheus from starting, such a lock is needed too. It belongs to the open file and not to a process. So a
// child process takes it on an inherited descriptor (util-linux' `flock -n 3`) and ends; the lock remains until this
// process closes the file. The start continues meanwhile. POSIX locks are released when the process closes any
// descriptor of the file. So no other code in this process may open the file, and the descriptor of the BSD lock is
// closed after that of SQLite.
//
// NFS and SMB turn a BSD lock into a lock on all bytes, which conflicts with this process' own POSIX lock. It is not
// needed there, because the POSIX lock then excludes a Prometheus too.
import * as fs from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { isShortage } from '../../base/file-errors.ts'
import type { DiskLock } from '../disk.ts'

const attemptsMax = 100
// Result codes of SQLite
const sqliteBusy = 5
const sqliteNotDatabase = 26
const sqliteCorrupt = 11

/**
 * @throws PromhiveError UNAVAILABLE if another process, or another lock of this one, has the file; INTERNAL if the file
 * cannot be created.
 */
export function lockFile(path: string): DiskLock {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const identityBefore = fileIdentity(path, { create: true })
    let database: DatabaseSync
    try {
      database = takePosixLock(path)
    } catch (thrown) {
      const code = (thrown as { errcode?: unknown }).errcode
      if (code === sqliteNotDatabase || code === sqliteCorrupt) {
        // Older versions of Prometheus write their process id into the file, which has no meaning here
        fs.truncateSync(path)
        continue
      }
      if (code === sqliteBusy) throw heldByError(path, holderPid(path, 'POSIX'))
      throw new PromhiveError('INTERNAL', `cannot lock ${path}: ${messageOf(thrown)}`, { path }, thrown)
    }

    if (fileIdentity(path, { create: false }) !== identityBefore) {
      // The previous owner has released and removed the file meanwhile
      database.close()
      continue
    }

    const file = fs.openSync(path, 'r')
    const lock: HeldLock = { database, file, isForeign: false }
    heldLocks.add(lock)
    // Takes the BSD lock in the background. If that fails, the file may belong to a Prometheus
    const settled = lockAsPrometheus(path, file)
    // The error itself is handled by the callers that await `settled`
    settled.catch(() => {
      lock.isForeign = true
    })
    return { settled, release: () => release(path, lock) }
  }
  throw new PromhiveError('INTERNAL', `cannot lock ${path}: it kept changing`, { path })
}

/** Whether another Promhive process has the lock. Must not be called by a process that has it. */
export function isLocked(path: string): boolean {
  if (fileIdentity(path, { create: false }) === '') return false
  try {
    takePosixLock(path).close()
    return false
  } catch (thrown) {
    return (thrown as { errcode?: unknown }).errcode === sqliteBusy
  }
}

/** Closing the result releases the lock. Throws SQLite's errors. */
function takePosixLock(path: string): DatabaseSync {
  // Loaded only if a lock is needed, because storage workers have disks too, and never need it
  const sqlite = process.getBuiltinModule('node:sqlite')
  const database = new sqlite.DatabaseSync(path, { timeout: 0 })
  try {
    database.exec('PRAGMA journal_mode = MEMORY; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE')
    return database
  } catch (thrown) {
    database.close()
    throw thrown
  }
}

/** The locks of this process. An unreferenced handle would be collected, and its lock released. */
const heldLocks = new Set<HeldLock>()
type HeldLock = Readonly<{ database: DatabaseSync; file: number }> & {
  /** True if a Prometheus also uses the file, so that it must not be removed. */
  isForeign: boolean
}

function release(path: string, lock: HeldLock): void {
  if (!heldLocks.delete(lock)) return
  // The file is removed while it is still locked, so that no other process can have taken it over
  if (!lock.isForeign) fs.rmSync(path, { force: true })
  lock.database.close()
  fs.closeSync(lock.file)
}

/** Time limit for `flock`, which usually takes some milliseconds. */
const flockTimeoutMs = 10_000
/** The exit code of `flock` if another holder has the lock. */
const flockConflictCode = 1

/**
 * Rejects if a Prometheus has the lock. If `flock` is not installed, or on other systems, no lock is taken,
 * and a Prometheus is not prevented from starting.
 */
async function lockAsPrometheus(path: string, file: number): Promise<void> {
  if (process.platform !== 'linux') return
  const outcome = await takeBsdLock(path, file)
  if (outcome === 'taken') return

  const prometheusPid = holderPid(path, 'FLOCK')
  if (prometheusPid !== null) throw heldByError(path, prometheusPid)
  // /proc/locks omits holders in other containers. So `busy` means either such a holder, or a conflict with this
  // process' own POSIX lock, as on NFS. A test with a temporary file tells which
  if (outcome === 'busy' && !(await doLockKindsConflict(`${path}.test`))) throw heldByError(path, null)
}

/** `unknown`: `flock` is not installed, or has failed for another reason than a conflict. */
function takeBsdLock(path: string, file: number): Promise<'taken' | 'busy' | 'unknown'> {
  const { spawn } = process.getBuiltinModule('node:child_process')
  return new Promise((resolve, reject) => {
    // Takes an exclusive lock, without waiting, on the child's descriptor 3, which is `file`
    const child = spawn('flock', ['-x', '-n', '3'], {
      stdio: ['ignore', 'ignore', 'ignore', file],
      timeout: flockTimeoutMs,
    })
    child.on('error', (error) =>
      isShortage(error)
        ? reject(new PromhiveError('UNAVAILABLE', `cannot lock ${path}: ${error.message}`, { path }, error))
        : resolve('unknown'),
    )
    child.on('exit', (code) => {
      if (code === 0) resolve('taken')
      else resolve(code === flockConflictCode ? 'busy' : 'unknown')
    })
  })
}

/** Takes both kinds of lock on a temporary file that no other process uses. */
async function doLockKindsConflict(path: string): Promise<boolean> {
  let database: DatabaseSync | undefined
  let file: number | undefined
  try {
    fs.rmSync(path, { force: true })
    // Follows no symbolic link, which matters when root runs a tool on the service's directory
    file = fs.openSync(path, 'wx')
    database = takePosixLock(path)
    return (await takeBsdLock(path, file)) === 'busy'
  } catch (thrown) {
    throw new PromhiveError('UNAVAILABLE', `cannot test locks with ${path}: ${messageOf(thrown)}`, { path }, thrown)
  } finally {
    database?.close()
    if (file !== undefined) fs.closeSync(file)
    fs.rmSync(path, { force: true })
  }
}

/** Device, number and creation time of the file; '' if there is none. */
function fileIdentity(path: string, { create }: Readonly<{ create: boolean }>): string {
  try {
    if (create) fs.closeSync(fs.openSync(path, 'wx'))
  } catch (thrown) {
    const code = (thrown as { code?: unknown }).code
    if (code !== 'EEXIST')
      throw new PromhiveError('INTERNAL', `cannot lock ${path}: ${messageOf(thrown)}`, { path }, thrown)
  }
  const stat = fs.statSync(path, { bigint: true, throwIfNoEntry: false })
  return stat === undefined ? '' : `${stat.dev} ${stat.ino} ${stat.birthtimeNs}`
}

/**
 * The id of the process that has a lock on the file, for the error message. Null if there is none, or if the system
 * does not show it. Reading /proc/locks blocks all locking on the machine for some 10 ms.
 * Its lines look like `1: POSIX  ADVISORY  WRITE 4711 fe:00:10339050 1073741824 1073742335`.
 */
function holderPid(path: string, kind: 'FLOCK' | 'POSIX'): number | null {
  let table: string
  let inode: bigint
  try {
    table = fs.readFileSync('/proc/locks', 'latin1')
    inode = fs.statSync(path, { bigint: true }).ino
  } catch {
    return null
  }
  for (const line of table.split('\n')) {
    const [, lockKind, , access, pid, file] = line.split(/\s+/)
    if (file === undefined || access !== 'WRITE') continue
    const lockedInode = BigInt(file.slice(file.lastIndexOf(':') + 1))
    if (lockedInode === inode && lockKind === kind) return Number(pid)
  }
  return null
}

function heldByError(path: string, pid: number | null): PromhiveError {
  const holder = pid === null || pid <= 0 ? 'another process' : `process ${pid}`
  return new PromhiveError('UNAVAILABLE', `cannot lock ${path}: held by ${holder}`, { path, pid })
}
