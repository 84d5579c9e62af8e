// Makes a real server change between one, two and four storage workers every PROMHIVE_CYCLE_WORKERS_MS, whatever the
// load and the machine. Node loads this file before the program (`--import`), and its exports replace two modules.
import { registerHooks } from 'node:module'

const replaced = ['build-inputs.js', 'serve/workers.ts'].map(
  (path) => new URL(`../../../src/cli/${path}`, import.meta.url).href,
)

if (process.argv[2] === 'serve')
  registerHooks({
    resolve(specifier, context, next) {
      const resolved = next(specifier, context)
      return replaced.includes(resolved.url) ? { url: import.meta.url } : resolved
    },
  })

/** The server runs from its sources, because a module within a bundle cannot be replaced. */
export const isBuilt = () => false

export function workersOf(flags) {
  if (flags.agent) return { workers: 1, first: 1 }
  return { workers: 4, first: 1, scaling: { cycleMs: Number(process.env.PROMHIVE_CYCLE_WORKERS_MS) } }
}
