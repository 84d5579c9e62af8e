// Reads a secret from a file that the access file names.
import { readFileSync } from 'node:fs'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { Secret } from '../../core/base/secret.ts'
import { decodeText } from '../../core/base/text-file.ts'

/** Throws CONFIG_INVALID, with the `key` that names the file. */
export function readSecret(key: string, path: string, charsMin: number): Secret {
  try {
    const text = decodeText(readFileSync(path)).trim()
    if (text.length < charsMin)
      throw new Error(charsMin === 1 ? 'it is empty' : `it has fewer than ${charsMin} characters`)
    return new Secret(text)
  } catch (thrown) {
    throw new PromhiveError('CONFIG_INVALID', `cannot use ${key} ${path}: ${messageOf(thrown)}`, { path }, thrown)
  }
}
