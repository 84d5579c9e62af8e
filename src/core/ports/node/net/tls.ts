// Converts the TLS options of a client to a secure context, and creates it again when one of its files changes.
import { constants } from 'node:crypto'
import { accessSync, constants as fileConstants } from 'node:fs'
import {
  createSecureContext,
  DEFAULT_CIPHERS,
  type SecureContext,
  type SecureContextOptions,
  type SecureVersion,
} from 'node:tls'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { unlessUnusable } from '../../../base/file-errors.ts'
import type { TlsOptions, TlsVersion } from '../../../model/http-options.ts'
import { ciphersAsInGo } from '../../../model/tls-as-in-go.ts'
import type { TlsConnect } from './handshake.ts'
import type { CredentialFiles } from './files.ts'
import { authoritiesIn, systemRoots } from './roots.ts'

/**
 * Settings for a connection. `version` increases when files change, so that connections with the old ones can be
 * closed.
 */
export type TlsSettings = Readonly<{ version: number; options: TlsConnect }>

const versions: Readonly<Record<TlsVersion, SecureVersion>> = {
  TLS10: 'TLSv1',
  TLS11: 'TLSv1.1',
  TLS12: 'TLSv1.2',
  TLS13: 'TLSv1.3',
}

/**
 * As in Go, clients never renegotiate, and connect to old devices that lack secure renegotiation (RFC 5746). The second
 * option alone would also allow insecure renegotiation. This is a function so that a start does not load node:crypto.
 */
const secureOptions = (): number => constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_LEGACY_SERVER_CONNECT

/**
 * The trusted authorities for clients that do not specify any: those of the system, or else those of Node.
 * They take a megabyte, so they are loaded when they are first needed.
 */
export class Roots {
  readonly #environment: Readonly<Record<string, string | undefined>>
  #options: SecureContextOptions | null = null
  #context: SecureContext | null = null
  /** The bundles and directories of authorities that could not be read for lack of permission. */
  #denied: readonly string[] = []
  #version = 0

  constructor(environment: Readonly<Record<string, string | undefined>>) {
    this.#environment = environment
  }

  /** Increases when a file that was denied has become readable. The authorities are then loaded again. */
  version(): number {
    const isReadable = (path: string): boolean => unlessUnusable(() => accessSync(path, fileConstants.R_OK)) !== null
    if (this.#denied.some(isReadable)) {
      this.#denied = []
      this.#options = null
      this.#context = null
      this.#version++
    }
    return this.#version
  }

  options(): SecureContextOptions {
    if (this.#options !== null) return this.#options
    const { certificates, denied } = systemRoots(this.#environment)
    this.#denied = denied
    const defaultMinVersion = ''
    const ciphers = ciphersAsInGo(DEFAULT_CIPHERS, defaultMinVersion)
    this.#options =
      certificates.length === 0 ? { ciphers } : { ciphers, ca: [...certificates], allowPartialTrustChain: true }
    return this.#options
  }

  /** The context for all clients without TLS options. */
  context(): SecureContext {
    this.#context ??= createSecureContext({ ...this.options(), secureOptions: secureOptions() })
    return this.#context
  }
}

const rootsByEnvironment = new WeakMap<object, Roots>()
/** Returns the same object for the same environment. */
export function rootsOf(environment: Readonly<Record<string, string | undefined>>): Roots {
  const roots = rootsByEnvironment.get(environment) ?? new Roots(environment)
  rootsByEnvironment.set(environment, roots)
  return roots
}

/** The TLS settings of one client. */
export class TlsSource {
  readonly #options: TlsOptions | undefined
  readonly #files: CredentialFiles
  readonly #roots: Roots
  readonly #paths: readonly string[]
  /** Identifies the versions of the authorities and files from which `#settings` was built. */
  #stamp = ''
  #settings: TlsSettings | null = null

  constructor(options: TlsOptions | undefined, files: CredentialFiles, roots: Roots = rootsOf(process.env)) {
    this.#options = options
    this.#roots = roots
    this.#files = files
    this.#paths =
      options === undefined ? [] : [options.caFile, options.certFile, options.keyFile].filter((path) => path !== '')
  }

  get usesFiles(): boolean {
    return this.#paths.length > 0
  }

  /**
   * The present settings. Fast if no files are used. Throws PromhiveError CONFIG_INVALID if a certificate or key is
   * invalid or unreadable.
   */
  current(): TlsSettings {
    let stamp = String(this.#roots.version())
    for (const path of this.#paths) stamp += `,${this.#files.stamp(path)}`
    if (this.#settings !== null && stamp === this.#stamp) return this.#settings
    const settings = { version: (this.#settings?.version ?? 0) + 1, options: this.#build() }
    this.#stamp = stamp
    this.#settings = settings
    return settings
  }

  #build(): TlsConnect {
    const options = this.#options
    if (options === undefined) {
      const authorities = authoritiesOf(this.#roots.options())
      return { secureContext: this.#roots.context(), rejectUnauthorized: true, authorities }
    }
    const { caFile, certFile, keyFile, minVersion, maxVersion, insecureSkipVerify } = options

    // Each is the inline text, or else the content of the file; '' if neither is set
    const ca = this.#files.secret(options.ca, caFile, 'CA cert')
    const cert = this.#files.secret(options.cert, certFile, 'specified client cert')
    const key = this.#files.secret(options.key, keyFile, 'specified client key')
    const describeSource = (path: string): string => (path === '' ? 'inline' : `file ${path}`)

    const context: SecureContextOptions = { ciphers: ciphersAsInGo(DEFAULT_CIPHERS, minVersion) }
    if (minVersion !== '') context.minVersion = versions[minVersion]
    if (maxVersion !== '') context.maxVersion = versions[maxVersion]

    // An empty file, such as one that is being replaced, must not make the system's authorities trusted
    const usesOwnAuthorities = ca !== '' || (caFile !== '' && !insecureSkipVerify)
    if (usesOwnAuthorities) {
      context.ca = authoritiesIn(ca)
      const mayLackAuthorities = insecureSkipVerify && ca.includes('-----BEGIN ')
      if (context.ca.length === 0 && !mayLackAuthorities)
        throw configError(
          `unable to use specified CA cert ${describeSource(caFile)}: it has no certificate in PEM format`,
        )
      // As in Go, any certificate in the file is trusted, including that of an intermediate authority or of the server
      // itself
      context.allowPartialTrustChain = true
    } else if (!insecureSkipVerify) {
      // The system's authorities are loaded only if certificates are verified
      Object.assign(context, this.#roots.options(), { ciphers: context.ciphers })
    }

    if (cert !== '') Object.assign(context, { cert, key })
    const secureContext = createContext(
      context,
      `unable to use specified client cert (${describeSource(certFile)}) & key (${describeSource(keyFile)})`,
    )
    return {
      secureContext,
      rejectUnauthorized: !insecureSkipVerify,
      authorities: authoritiesOf(context),
      ...(options.knownCertificate !== undefined && { trustedFingerprint: options.knownCertificate }),
      ...(options.serverName !== '' && { servername: options.serverName }),
    }
  }
}

/** This file always gives `ca` as a list of PEM texts. */
const authoritiesOf = ({ ca }: SecureContextOptions) => ca as readonly string[] | undefined

function createContext(options: SecureContextOptions, errorPrefix: string): SecureContext {
  try {
    return createSecureContext({ ...options, secureOptions: secureOptions() })
  } catch (thrown) {
    throw configError(`${errorPrefix}: ${messageOf(thrown)}`, thrown)
  }
}

function configError(message: string, cause?: unknown): PromhiveError {
  return new PromhiveError('CONFIG_INVALID', message, {}, cause)
}
