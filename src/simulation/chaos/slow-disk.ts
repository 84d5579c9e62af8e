// Delays the syncs of a running program with strace. That also works for NATS, which is written in Go and so ignores
// preloaded libraries.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Child } from './children.ts'
import { onPath } from './on-path.ts'
import type { Program } from './program.ts'

const ptraceScopeFile = '/proc/sys/kernel/yama/ptrace_scope'
const syncCalls = 'fsync,fdatasync'

/** Why syncs cannot be delayed on this machine; null if they can. */
export function whyNoSlowDisk(): string | null {
  if (onPath('strace') === null) return 'there is no strace on the PATH'
  const isRestricted =
    process.getuid?.() !== 0 && existsSync(ptraceScopeFile) && readFileSync(ptraceScopeFile, 'utf8').trim() !== '0'
  return isRestricted ? 'only root may attach strace to a process' : null
}

/** Starts the delay, and returns a function that ends it. That function throws if strace has failed. */
export function slowDisk(
  { name, pid }: Pick<Program, 'name' | 'pid'>,
  delayMs: number,
  directory: string,
): () => Promise<void> {
  const attachToAllThreads = ['-f', '-p', `${pid}`]
  const discardOutput = ['-o', '/dev/null']
  const delayMicroseconds = delayMs * 1000
  const delaySyncs = ['-e', `trace=${syncCalls}`, '-e', `inject=${syncCalls}:delay_enter=${delayMicroseconds}`]
  const args = [...attachToAllThreads, ...discardOutput, ...delaySyncs]
  const strace = new Child('strace', onPath('strace')!, args, join(directory, `strace-${name}.log`))
  return async () => {
    if (!strace.running) throw new Error(`cannot delay the syncs of ${name}: ${strace.output()}`)
    await strace.end()
  }
}
