// The keys that sign the cookies of sessions, and the secret from which they derive.
import { createHmac, randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { CookieOptions } from '../api/edge/access/options.ts'
import { messageOf } from '../../core/base/errors.ts'
import { unlessUnusable, isShortage } from '../../core/base/file-errors.ts'
import { makeDirectory } from '../../core/ports/node/make-directory.ts'
import { ownerOnly, writeAtomically } from '../../core/ports/node/files/write-atomically.ts'
import { readSecret } from './secret-file.ts'

/** Every user holds a signed cookie, from which a short secret could be found by brute force. */
const cookieSecretCharsMin = 32

/** Where the secret for cookies comes from if the access file names none. */
export type OwnSecret = Readonly<{
  /** The secret of the hive; null outside of one. */
  shared?: () => string | null
  /** In a hive that runs NATS itself, the secrets that sign cookies, which change with its secret file; else null. */
  signing?: () => readonly string[] | null
  /** The file in which a single program keeps a random secret. Without it, sessions end with the process. */
  path?: string
}>

/**
 * Throws CONFIG_INVALID if the secret cannot be read.
 * @param secretPath `cookie_secret_file`; '' to use the program's own secret.
 * @param settings a change of any of these ends all sessions.
 */
export function cookieKeys(
  secretPath: string,
  settings: readonly string[],
  ownSecret: () => string,
  signingSecrets: OwnSecret['signing'],
): Omit<CookieOptions, 'signOuts'> {
  const cookieSecret = secretPath === '' ? null : readSecret('cookie_secret_file', secretPath, cookieSecretCharsMin)
  const context = JSON.stringify(['cookies', ...settings])
  const keyOf = (secret: string): Uint8Array => createHmac('sha256', secret).update(context).digest()
  const cookieKey = (): Uint8Array => keyOf(cookieSecret?.reveal() ?? ownSecret())
  return {
    cookieKey,
    signingKeys() {
      const secrets = cookieSecret === null ? signingSecrets?.() : null
      return secrets?.map(keyOf) ?? [cookieKey()]
    },
  }
}

/**
 * Returns a function that gives the hive's secret, or else a random one from the file. The file is read or created on
 * first use, when the program has locked its directory. If the write fails for lack of a resource such as disk space,
 * each later use tries again.
 * @param onUnstored is called with the reason if the first attempt to write the file fails.
 */
export function ownSecretOf({ shared, path }: OwnSecret, onUnstored: (why: string) => void): () => string {
  let secret: string | null = null
  let needsWrite = false
  const localSecret = (): string => {
    const isFirstUse = secret === null
    if (secret === null) {
      const storedSecret = path === undefined ? '' : (unlessUnusable(() => readFileSync(path, 'utf8')) ?? '')
      // An invalid file is simply replaced, because a new secret only makes users sign in again.
      needsWrite = !/^[0-9a-f]{64}$/.test(storedSecret)
      secret = needsWrite ? randomBytes(32).toString('hex') : storedSecret
    }
    if (!needsWrite || path === undefined) return secret

    try {
      makeDirectory(dirname(path))
      writeAtomically(path, secret, { permissions: ownerOnly })
      needsWrite = false
    } catch (thrown) {
      needsWrite = isShortage(thrown)
      if (isFirstUse) onUnstored(messageOf(thrown))
    }
    return secret
  }
  return () => shared?.() ?? localSecret()
}
