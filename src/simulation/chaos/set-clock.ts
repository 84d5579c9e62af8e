// Changes the clock of one node. All programs share the clock of the machine, so the node preloads a module that adds
// an offset, read from a file, to Date.now().
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const readEveryMs = 100
const preloadScript = (file: string): string => `const { readFileSync } = require('node:fs')
const now = Date.now
let byMs = 0
let readMs = 0
Date.now = () => {
  const realMs = now()
  if (Math.abs(realMs - readMs) > ${readEveryMs}) {
    readMs = realMs
    byMs = Number(readFileSync(${JSON.stringify(file)}, 'utf8'))
  }
  return realMs + byMs
}
`

export class AdjustableClock {
  /** Environment variables for the program whose clock this is. */
  readonly environment: Readonly<Record<string, string>>
  readonly #file: string

  constructor(directory: string) {
    this.#file = join(directory, 'clock-is-off-by')
    const scriptPath = join(directory, 'set-clock.cjs')
    writeFileSync(scriptPath, preloadScript(this.#file))
    this.environment = { NODE_OPTIONS: `--require=${scriptPath}` }
    this.set(0)
  }

  /** Sets the offset from the real time; 0 makes the clock right again. */
  set(offsetMs: number): void {
    writeFileSync(`${this.#file}.tmp`, String(offsetMs))
    renameSync(`${this.#file}.tmp`, this.#file)
  }
}
