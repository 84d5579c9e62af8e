// Runs before each test file.
import { flushCompileCache } from 'node:module'
import * as fc from 'fast-check'
import { afterAll } from 'vitest'

// Property tests draw the same cases in every run, so that a failure is the change's and not the day's.
// SEED=… draws others, and FUZZ=… new ones each time.
fc.configureGlobal({
  seed: Number(process.env['SEED'] ?? (process.env['FUZZ'] === undefined ? 20_261_123 : Date.now() % 2 ** 31)),
})

// Node writes its compile cache only when a process ends. Writing it after each file lets the other test processes use
// it at once.
afterAll(() => flushCompileCache())
