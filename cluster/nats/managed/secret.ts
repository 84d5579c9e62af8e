// The secret of a hive that manages NATS: 32 random bytes, written as hexadecimal digits. A password is refused,
// because anyone who connects to a node gets its certificate, and could use the signature to test guessed passwords.
import { randomBytes } from 'node:crypto'
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { messageOf, PromhiveError } from '../../../src/core/base/errors.ts'
import { decodeText } from '../../../src/core/base/text-file.ts'
import { makeDirectory } from '../../../src/core/ports/node/make-directory.ts'
import { linkOrCopy } from '../../../src/core/ports/node/link.ts'

const secretBytes = 32
const fileBytesMax = 1024

export const newSecret = (): string => randomBytes(secretBytes).toString('hex')

/** @param origin where the text is from. The error never shows the text itself. */
export function parseSecret(text: string, origin: string): string {
  const secret = text.trim().toLowerCase()
  if (/^[\da-f]{64}$/.test(secret)) return secret
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot use ${origin}: the secret of a hive is 64 hexadecimal digits, so copy all of it from a member`,
  )
}

export function readSecret(path: string): string {
  let text: string
  try {
    // A large file is not read, and fails below like any other invalid secret
    text = statSync(path).size > fileBytesMax ? '' : decodeText(readFileSync(path))
  } catch (thrown) {
    const why = `cannot read the secret of the hive (${messageOf(thrown)}): copy the file from a member, and let this user read it`
    throw new PromhiveError('CONFIG_INVALID', why, { path }, thrown)
  }
  return parseSecret(text, path)
}

/** Never overwrites a file, and never leaves an incomplete one. */
export function writeNewSecret(path: string): void {
  const temporaryPath = `${path}.${randomBytes(4).toString('hex')}`
  try {
    makeDirectory(dirname(path))
    writeFileSync(temporaryPath, `${newSecret()}\n`, { flag: 'wx', mode: 0o600, flush: true })
    linkOrCopy(temporaryPath, path)
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot write a new secret to ${path}: ${messageOf(thrown)}`,
      { path },
      thrown,
    )
  } finally {
    rmSync(temporaryPath, { force: true })
  }
}
