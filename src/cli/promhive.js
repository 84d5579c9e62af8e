#!/usr/bin/env node
// The first code of the program. It runs on any version of Node, and checks the version before it loads code that an
// old Node cannot run. `promhive.ts` is a link to this file.
import { applyMemorySettings } from './allocator.js'
import { isNewEnough } from './node-version.js'

if (isNewEnough(process.versions.node)) applyMemorySettings()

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

const isLaunched = process.env['PROMHIVE_LAUNCHED'] !== undefined
if (isLaunched) {
  // newer-node.js has started this process as its child. If the parent is killed, this process must end as well.
  delete process.env['PROMHIVE_LAUNCHED']
  process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'))
  process.channel?.unref()
}

if (isNewEnough(process.versions.node)) {
  await import('./program.js')
} else {
  const { runOnNewerNode } = await import('./newer-node.js')
  await runOnNewerNode(isLaunched)
}
