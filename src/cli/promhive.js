#!/usr/bin/env node
// The first code of the program. It runs on any version of Node, and checks the version before it loads code that an
// old Node cannot run. `promhive.ts` is a link to this file.
import { applyMemorySettings } from './allocator.js'
import { exitIfNodeIsTooOld } from './node-version.js'

exitIfNodeIsTooOld()
applyMemorySettings()

// Go programs ignore these signals, which scripts send to rotate logs. Node would open its debugger for SIGUSR1, and
// end for the others
for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM']) process.on(signal, () => {})

// The kernel discards a signal for process 1 of a container unless it has a handler. So until a command installs its
// own handler, exit with the code that the signal's default action would give
if (process.pid === 1) {
  for (const [signal, exitCode] of Object.entries({ SIGINT: 130, SIGTERM: 143 }))
    process.on(signal, () => {
      const isOnlyHandler = process.listenerCount(signal) === 1
      if (isOnlyHandler) process.exit(exitCode)
    })
}

await import('./program.js')
