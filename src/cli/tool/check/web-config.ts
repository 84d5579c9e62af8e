// `check web-config`: validates files for --web.config.file. Source: prometheus cmd/promtool.
import { printProblem } from '../../../core/schema/problem.ts'
import type { ConfigProblem } from '../../../core/schema/problem.ts'
import { readText } from '../../../config/config-files.ts'
import { parseWebConfig } from '../../../config/web-config.ts'
import { checkKeyPair } from '../../../config/node/web-files.ts'
import { exitCodes } from './io.ts'
import type { CheckIo, ExitCode } from './io.ts'

export function checkWebConfig(files: readonly string[], io: CheckIo): ExitCode {
  let hasFailed = false
  for (const file of files) {
    // If the file cannot be read, `readText` adds the problem to this list and returns null
    const readProblems: ConfigProblem[] = []
    const source = readText(file, io, readProblems)
    const problems =
      source === null
        ? readProblems
        : parseWebConfig(source, file, { readFile: (path) => io.readFile(path), checkKeyPair }).problems
    if (problems.length === 0) {
      io.printError(`${file} SUCCESS`)
      continue
    }
    hasFailed = true
    for (const problem of problems) io.printError(`${file} FAILED: ${printProblem(problem)}`)
  }
  return hasFailed ? exitCodes.failure : exitCodes.success
}
