// The CPU time and memory that processes use. Needs Linux.
import { readdirSync, readFileSync } from 'node:fs'

/** User and system time of a process, s. */
export function cpuOf(pid: number): number {
  return cpuIn(`/proc/${pid}/stat`).seconds
}

/** The same by the names of its threads. */
export function cpuByThread(pid: number): Map<string, number> {
  const threads = new Map<string, number>()
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const { name, seconds } = cpuIn(`/proc/${pid}/task/${thread}/stat`)
    const known = Number(thread) === pid ? 'main' : name
    threads.set(known, (threads.get(known) ?? 0) + seconds)
  }
  return threads
}

/**
 * Returns a function that gives the CPU time of a process since now, in ms. The ticks of `cpuOf` are longer than many
 * queries, so it asks the scheduler, unless a thread has ended, whose time is then only in the ticks.
 */
export function cpuStopwatch(pid: number): () => number {
  const msOf = (thread: string): number => parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')) / 1e6
  const byThread = () => new Map(readdirSync(`/proc/${pid}/task`).map((thread) => [thread, msOf(thread)]))
  const seconds = cpuOf(pid)
  const before = byThread()
  return () => {
    const after = byThread()
    if (before.keys().some((thread) => !after.has(thread))) return (cpuOf(pid) - seconds) * 1_000
    return after.entries().reduce((sum, [thread, ms]) => sum + ms - (before.get(thread) ?? 0), 0)
  }
}

/** Resident memory of a process: `VmRSS` now, `VmHWM` at its peak, `RssAnon` now without mapped files. */
export function mebibytesOf(pid: number, field: 'VmRSS' | 'VmHWM' | 'RssAnon'): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
}

/** Behind the program's name, in ticks of 10 ms: user is the 12th word, system the 13th. */
function cpuIn(path: string): { name: string; seconds: number } {
  const text = readFileSync(path, 'utf8')
  const words = text.slice(text.lastIndexOf(') ') + 2).split(' ')
  return {
    name: text.slice(text.indexOf('(') + 1, text.lastIndexOf(')')),
    seconds: (Number(words[11]) + Number(words[12])) / 100,
  }
}
