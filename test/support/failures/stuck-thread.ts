// Preloaded into a server: a thread gets stuck when the file `$STICK_DIRECTORY/main` or `…/worker` appears.
import { existsSync, rmSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'

const trigger = `${process.env['STICK_DIRECTORY']}/${isMainThread ? 'main' : 'worker'}`

setInterval(function stick() {
  if (!existsSync(trigger)) return
  rmSync(trigger)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
}, 50).unref()
