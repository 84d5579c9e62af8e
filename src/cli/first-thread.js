// Starts the thread of the first storage worker. Imported first, so that the thread loads its code while this thread
// loads the rest.
import { setThreadFlags, threadLimits } from '../core/ports/node/heap-flags.js'

const [command = 'serve'] = process.argv.slice(2)
export const isHelp = command === '--help' || command === '-h' || command === 'help'
export const isVersion = command === '--version'
/** A flag in place of a command means `serve`. */
export const isServe = command === 'serve' || command === 'start' || (command.startsWith('-') && !isHelp && !isVersion)

function startThread() {
  setThreadFlags()
  const { Worker } = process.getBuiltinModule('node:worker_threads')
  return new Worker(new URL('../core/ports/node/worker-thread.js', import.meta.url), {
    name: 'worker-1',
    resourceLimits: threadLimits,
  })
}

/** The threads that were started in advance. Empty for other commands, which need no storage worker at once. */
export const threads = isServe ? [startThread()] : []
