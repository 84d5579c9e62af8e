// Reads --web.config.file for the HTTP edge, again whenever it has changed.
import { readFileSync, statSync } from 'node:fs'
import { createSecureContext, DEFAULT_CIPHERS } from 'node:tls'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { decodeText } from '../../base/text-file.ts'
import { ciphersAsInGo } from '../../model/tls-as-in-go.ts'
import type { WebFiles } from '../../api/edge/web-options.ts'
import { printProblem } from '../../schema/problem.ts'
import { parseWebConfig } from '../../config/web-config.ts'

export const webFiles: WebFiles = {
  version(path) {
    const { mtimeMs, size, ino } = statSync(path)
    return `${ino}:${mtimeMs}:${size}`
  },
  read: (path) => readFileSync(path),
  parse(bytes, path) {
    const { config, problems } = parseWebConfig(decodeText(bytes), path, { readFile: (file) => readFileSync(file), checkKeyPair })
    if (config === null) throw new PromhiveError('CONFIG_INVALID', `cannot use ${path}:\n${problems.map(printProblem).join('\n')}`)
    return config
  },
}

/** The problem of a certificate and its key, or null. */
export function checkKeyPair(cert: string, key: string): string | null {
  try {
    createSecureContext({ cert, key, ciphers: ciphersAsInGo(DEFAULT_CIPHERS, '') })
    return null
  } catch (thrown) {
    return messageOf(thrown)
  }
}
