// Loads the built files that the arguments name, so that their compiled code is stored at the exit (see compile.ts).
import { pathToFileURL } from 'node:url'
import { loadProgram } from '../../src/core/ports/node/load-built.js'

for (const path of process.argv.slice(2)) await loadProgram(pathToFileURL(path).href)
