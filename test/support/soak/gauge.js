// Is loaded into a program by --import. At SIGUSR2, it collects garbage and prints what the program still holds.
import { createHook } from 'node:async_hooks'
import { readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isMainThread } from 'node:worker_threads'

if (isMainThread) {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc')

  // `process.getActiveResourcesInfo` misses the timers that do not keep the process alive
  const timers = new Set()
  createHook({
    init: (id, type) => void (type === 'Timeout' && timers.add(id)),
    destroy: (id) => void timers.delete(id),
    trackPromises: false,
  }).enable()

  const printReading = async () => {
    // The lesser of two readings, because the work goes on, and native memory is freed after a collection
    const least = {}
    for (let i = 0; i < 2; i++) {
      collectGarbage({ type: 'major', execution: 'sync', flavor: 'last-resort' })
      const { rss, heapUsed, external } = process.memoryUsage()
      const descriptors = readdirSync('/proc/self/fd').length
      const reading = { residentBytes: rss, heapBytes: heapUsed + external, descriptors, timers: timers.size }
      for (const [name, value] of Object.entries(reading)) least[name] = Math.min(value, least[name] ?? Infinity)
      await sleep(200)
    }
    console.log(`gauge ${JSON.stringify(least)}`)
  }
  process.on('SIGUSR2', () => void printReading())
}
