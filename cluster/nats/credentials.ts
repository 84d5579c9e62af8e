// Turns a node's NATS credentials into an authenticator for the client. Files are reread for every connection, so that
// renewed credentials need no restart; if a file cannot be read, its last contents are used.
import { readFileSync } from 'node:fs'
import {
  credsAuthenticator,
  nkeyAuthenticator,
  tokenAuthenticator,
  usernamePasswordAuthenticator,
} from '@nats-io/transport-node'
import type { Authenticator } from '@nats-io/transport-node'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { Secret } from '../../src/core/base/secret.ts'
import { decodeText } from '../../src/core/base/text-file.ts'

export type NatsCredentials = Readonly<
  | { kind: 'none' }
  | { kind: 'password'; user: string; password: Secret }
  | { kind: 'token'; token: Secret }
  /** A file with a seed: `SU…`. */
  | { kind: 'nkey'; file: string }
  /** A `.creds` file: JWT and seed. */
  | { kind: 'jwt'; file: string }
>

/** The file may have other lines, such as the public key. */
const seedLine = /^[ \t]*(SU[A-Z2-7]{40,})[ \t]*$/m

/** @throws PromhiveError CONFIG_INVALID if a file can't be read or has the wrong content. */
export function authenticator(credentials: NatsCredentials): Authenticator | null {
  switch (credentials.kind) {
    case 'none':
      return null
    case 'password':
      return usernamePasswordAuthenticator(credentials.user, credentials.password.reveal())
    case 'token':
      return tokenAuthenticator(credentials.token.reveal())
    case 'nkey': {
      const seed = rereadable(credentials.file, 'an NKey seed', seedLine)
      return nkeyAuthenticator(() => Buffer.from(seedLine.exec(seed())![1]!))
    }
    case 'jwt': {
      const file = rereadable(credentials.file, 'NATS credentials', /BEGIN NATS USER JWT[\s\S]*BEGIN USER NKEY SEED/)
      // The client's parser needs every line to end with a bare line feed.
      return credsAuthenticator(() => Buffer.from(`${file().replaceAll('\r', '')}\n`))
    }
  }
}

/** Determines the kind of credentials in a file. @throws PromhiveError CONFIG_INVALID if it can't be read. */
export function credentialsOfFile(path: string): NatsCredentials {
  try {
    return { kind: decodeText(readFileSync(path)).includes('BEGIN NATS USER JWT') ? 'jwt' : 'nkey', file: path }
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot read NATS credentials from ${path}: ${messageOf(thrown)}`,
      { path },
      thrown,
    )
  }
}

/**
 * Returns a function that reads the file again, and falls back on the last contents that matched `pattern`. Throws if
 * the first read fails.
 */
function rereadable(path: string, what: string, pattern: RegExp): () => string {
  const read = (): string => {
    const text = decodeText(readFileSync(path))
    if (!pattern.test(text)) throw new Error(`it holds no ${what.replace(/^an? /, '')}`)
    return text
  }
  let last: string
  try {
    last = read()
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot read ${what} from ${path}: ${messageOf(thrown)}`,
      { path },
      thrown,
    )
  }
  return () => {
    try {
      last = read()
    } catch {
      // The file is being replaced or is gone. The server decides whether the previous contents are still valid.
    }
    return last
  }
}

/** Describes credentials for messages, without secrets. */
export function describe(credentials: NatsCredentials): string {
  switch (credentials.kind) {
    case 'none':
      return 'no credentials'
    case 'password':
      return `user "${credentials.user}" with a password`
    case 'token':
      return 'a token'
    case 'nkey':
      return `the NKey of ${credentials.file}`
    case 'jwt':
      return `the credentials of ${credentials.file}`
  }
}
