// The first module of a worker's thread. It is plain JavaScript,
// because types of uncached modules would have to be stripped first (see src/cli/program.js).
// The thread may be started before its program is known.
// The first message names the program (WorkerStart in compute.ts), and the second is the worker's setup.
import { detachFirstBuffer } from './detached-buffers.js'
import { loadProgram } from './load-built.js'

// The first buffer that a thread detaches makes V8 discard its optimized code, so that is done while there is none
detachFirstBuffer()

const port = /** @type {import('node:worker_threads').MessagePort} */ (
  process.getBuiltinModule('node:worker_threads').parentPort
)
const nextMessage = () => new Promise((resolve) => port.once('message', resolve))

// Listens for the second message at once, because a message without a listener would be lost
const { start, setup } = await new Promise((resolve) => {
  port.once('message', (first) => resolve({ start: first, setup: nextMessage() }))
})

// As on the main thread, compiled sources without types are cached between starts
if (start.codeCache !== undefined) process.getBuiltinModule('node:module').enableCompileCache(start.codeCache)
const { run } = await loadProgram(start.thread)
await run(start, setup, loadProgram)
