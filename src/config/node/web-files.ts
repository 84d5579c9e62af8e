// Reads --web.config.file for the HTTP server, which reads it again whenever it has changed.
import { readFileSync, statSync } from 'node:fs'
import { createSecureContext, DEFAULT_CIPHERS } from 'node:tls'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { ciphersAsInGo } from '../../core/model/tls-as-in-go.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { parseWebConfig } from '../web-config.ts'

/** Implements `WebFiles` of src/web/api/edge/web-options.ts. */
export const webFiles = {
  /** A text that changes when the file does. */
  version(path: string): string {
    const { mtimeMs, size, ino } = statSync(path)
    return `${ino}:${mtimeMs}:${size}`
  },
  read: (path: string): Uint8Array => readFileSync(path),
  parse(bytes: Uint8Array, path: string) {
    const { config, problems } = parseWebConfig(decodeText(bytes), path, {
      readFile: (file) => readFileSync(file),
      checkKeyPair,
    })
    if (config === null)
      throw new PromhiveError('CONFIG_INVALID', `cannot use ${path}:\n${problems.map(printProblem).join('\n')}`)
    return config
  },
}

/** The problem of a certificate and its key, or null. */
export function checkKeyPair(cert: string, key: string): string | null {
  try {
    const defaultMinVersion = ''
    // Created only to see whether it throws
    createSecureContext({ cert, key, ciphers: ciphersAsInGo(DEFAULT_CIPHERS, defaultMinVersion) })
    return null
  } catch (thrown) {
    return messageOf(thrown)
  }
}
