// `promhive tool token` generates a token for the access file, and `promhive tool check access` validates that file.
// The access file (--web.access.file) defines logins, and grants that give rights to users and tokens.
import { hash, randomBytes } from 'node:crypto'
import { PromhiveError } from '../../core/base/errors.ts'
import { parseAccessConfig } from '../../config/access-config.ts'
import { readText } from '../../config/config-files.ts'
import { printProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'

/** `sha256` is what the access file keeps. */
export function newToken(name: string): Readonly<{ token: string; sha256: string }> {
  // A colon would end the user name in basic authentication.
  if (!/^\w[\w.@-]*$/.test(name)) {
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot name a token ${JSON.stringify(name)}: use letters, digits and the characters _ . @ -`,
    )
  }
  // The prefix lets secret scanners recognize a token.
  const token = `promhive_${randomBytes(32).toString('base64url')}`
  return { token, sha256: hash('sha256', token) }
}

/**
 * Prints the token alone to standard output, so that it can be redirected to a file, and the rest to standard error.
 */
export function makeToken(name: string, io: CheckIo): ExitCode {
  const { token, sha256 } = newToken(name)
  io.print(token)
  io.printError(
    'The token is not stored anywhere. Add this line under `tokens:` in the access file, and name it in a grant:',
  )
  io.printError(`  - { name: '${name}', sha256: ${sha256} }`)
  return exitCodes.success
}

export function checkAccess(files: readonly string[], io: CheckIo): ExitCode {
  let hasFailed = false
  for (const file of files) {
    // If the file cannot be read, `readText` adds the problem to this list and returns null
    const readProblems: ConfigProblem[] = []
    const source = readText(file, io, readProblems)
    const { config, problems } =
      source === null ? { config: null, problems: readProblems } : parseAccessConfig(source, file)
    for (const problem of problems) io.printError(`${file} FAILED: ${printProblem(problem)}`)
    if (config === null) {
      hasFailed = true
      continue
    }

    for (const path of [config.oidc?.client_secret_file, config.cookieSecretFile]) {
      if (path && !io.exists(path))
        io.printError(`${file} WARNING: the server needs the file ${path}, which is not here`)
    }

    const definedTokens = new Set(config.tokens.values())
    const grantedTokens = config.grants.flatMap(({ tokens }) => tokens)
    for (const name of grantedTokens) {
      if (!definedTokens.has(name))
        io.printError(`${file} WARNING: a grant names the token ${JSON.stringify(name)}, which is not under tokens`)
    }
    io.printError(`${file} SUCCESS`)
  }
  return hasFailed ? exitCodes.failure : exitCodes.success
}
