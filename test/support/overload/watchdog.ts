// Kills a process when its resident memory exceeds a limit, as a container's limit would. Pages of mapped files do not
// count, because the kernel can drop them. Needs Linux.
import { readFileSync } from 'node:fs'
import type { Process } from '../processes.ts'

export class Watchdog {
  peakMib = 0
  hasKilled = false

  constructor(process: Process, limitMib: number) {
    const timer = setInterval(() => {
      const mib = residentMib(process.pid)
      this.peakMib = Math.max(this.peakMib, mib)
      if (mib <= limitMib) return
      this.hasKilled = true
      process.signal('SIGKILL')
    }, 50).unref()
    void process.exited.then(() => clearInterval(timer))
  }
}

/** 0 if the process has ended. */
export function residentMib(pid: number): number {
  try {
    const sizes = readFileSync(`/proc/${pid}/status`, 'utf8').matchAll(/^Rss(?:Anon|Shmem):\s*(\d+) kB/gm)
    return Math.round(Array.from(sizes).reduce((sum, [, kib]) => sum + Number(kib), 0) / 1024)
  } catch {
    return 0
  }
}
