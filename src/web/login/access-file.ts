// Reads --web.access.file, and again when it changes. An invalid file leaves the last valid one in force.
import type { AccessOptions, AccessSource, SignOuts } from '../api/edge/access/options.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { isInaccessible } from '../../core/base/file-errors.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import type { Logger } from '../../core/base/logger.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { parseAccessConfig } from '../../config/access-config.ts'
import { webFiles } from '../../config/node/web-files.ts'
import type { JwtIssuer } from '../../config/provider-config.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { toHttpClientOptions } from '../../core/schema/http-client.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { cookieKeys, ownSecretOf, type OwnSecret } from './cookie-keys.ts'
import type { JwtIssuers } from './jwt-issuers.ts'
import { openSingleSignOn } from './single-sign-on.ts'

/**
 * Requests check the file for changes at most this often, because a system call would be a large part of a small
 * request.
 */
export const checkEveryMs = 1_000

export type AccessFileDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  logger: Logger
  /** Labels that the server removes from series, so that they cannot be the label of tenants. */
  replicaLabels?: readonly string[]
  /** Where the secret that signs cookies comes from if the access file names none. */
  ownSecret: OwnSecret
  signOuts: SignOuts
}>

export class AccessFile implements AccessSource {
  readonly #path: string
  readonly #deps: AccessFileDependencies
  readonly #ownSecret: () => string
  #options: AccessOptions
  /** The access file and the files of secrets that it names, with their versions when they were read. */
  #versions = new Map<string, string>()
  #checkedMs: number
  #isValid = true
  #checksum = 0
  /**
   * The error if the last reload failed because a file was inaccessible; otherwise null. A file's version does not
   * change when it becomes accessible again, so each check reloads while this is set.
   */
  #inaccessibleError: string | null = null
  /** The issuers keep their keys while the section `jwt` is unchanged. */
  #jwt: Readonly<{ section: string; issuers: () => Promise<JwtIssuers> }> | null = null

  /** Throws CONFIG_INVALID. */
  constructor(path: string, deps: AccessFileDependencies) {
    this.#path = path
    this.#deps = deps
    this.#checkedMs = deps.clock.monotonicMs()
    this.#ownSecret = ownSecretOf(deps.ownSecret, (err) =>
      deps.logger.warn({ err }, 'Cannot store the key of cookies; a restart ends all sessions'),
    )
    this.#options = this.#read()
  }

  metrics(): MetricFamily[] {
    const name = 'promhive_access_file_last_reload_successful'
    const help = 'Whether the access file is valid. If it is not, an earlier version of it is in force.'
    return [singleMetric('gauge', name, help, Number(this.#isValid))]
  }

  current(): AccessOptions {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#checkedMs >= checkEveryMs) {
      this.#checkedMs = nowMs
      if (this.#inaccessibleError !== null || this.#hasChangedFiles()) this.reload()
    }
    return this.#options
  }

  /** The checksum of the file that is in force. */
  checksum(): number {
    this.current()
    return this.#checksum
  }

  #hasChangedFiles(): boolean {
    return [...this.#versions].some(([path, version]) => versionOf(path) !== version)
  }

  #read(): AccessOptions {
    this.#versions = new Map([[this.#path, versionOf(this.#path)]])
    const text = readText(this.#path)
    const options = this.#optionsOf(parseOrThrow(text, this.#path, this.#deps.replicaLabels))
    this.#checksum = crc32c(utf8Bytes(text))
    return options
  }

  #optionsOf({ oidc, jwt, cookieSecretFile, ...otherSections }: ReturnType<typeof parseOrThrow>): AccessOptions {
    for (const path of [oidc?.client_secret_file ?? '', cookieSecretFile])
      if (path !== '') this.#versions.set(path, versionOf(path))

    const singleSignOn = oidc && openSingleSignOn(oidc)
    const settings = singleSignOn?.settings ?? []
    const keys = cookieKeys(cookieSecretFile, settings, this.#ownSecret, this.#deps.ownSecret.signing)
    return {
      ...otherSections,
      singleSignOn,
      cookies: { ...keys, signOuts: this.#deps.signOuts },
      verifyJwt: jwt.length === 0 ? null : this.#verifierOf(jwt),
    }
  }

  #verifierOf(configs: readonly JwtIssuer[]): AccessOptions['verifyJwt'] {
    // The configurations hide their secrets in JSON. The HTTP client options reveal them, so a new secret is noticed.
    const section = JSON.stringify([configs, configs.map(toHttpClientOptions)])
    return async (token, hasPassword) => {
      if (this.#jwt?.section !== section) {
        const issuers = onFirstUse(async () => {
          const { JwtIssuers } = await import('./jwt-issuers.ts')
          return new JwtIssuers(configs, this.#deps)
        })
        this.#jwt = { section, issuers }
      }
      return (await this.#jwt.issuers()).verify(token, hasPassword)
    }
  }

  /** Reads the file now. Returns why it is invalid, or null if it is in force. */
  reload(): string | null {
    const { logger } = this.#deps
    try {
      this.#options = this.#read()
      this.#isValid = true
      this.#inaccessibleError = null
      logger.info({ file: this.#path }, 'Loaded the access file')
      return null
    } catch (thrown) {
      this.#isValid = false
      const err = messageOf(thrown)
      // A file that stays inaccessible is read again at each check, but reported only once
      const isReported = err === this.#inaccessibleError
      if (!isReported) logger.error({ err }, 'The access file is invalid; the last valid one stays in force')

      const isFileInaccessible = thrown instanceof PromhiveError && isInaccessible(thrown.cause)
      this.#inaccessibleError = isFileInaccessible ? err : null
      return err
    }
  }
}

/** Throws CONFIG_INVALID. */
function readText(path: string): string {
  try {
    return decodeText(webFiles.read(path))
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot read the access file ${path}: ${messageOf(thrown)}`,
      { path },
      thrown,
    )
  }
}

/** Throws CONFIG_INVALID with a line for each problem. */
function parseOrThrow(text: string, path: string, replicaLabels: readonly string[] = []) {
  const { config, problems } = parseAccessConfig(text, path, replicaLabels)
  if (config === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot use ${path}:\n${problems.map(printProblem).join('\n')}`)
  return config
}

/** A missing file gets a constant version, so that it is reported only once. */
function versionOf(path: string): string {
  try {
    return webFiles.version(path)
  } catch {
    return 'unreadable'
  }
}
