// Finds the certificate authorities that the system trusts, like Go on Linux: SSL_CERT_FILE or the first existing
// bundle of a distribution, and the files in SSL_CERT_DIR or the usual directories.
import { X509Certificate } from 'node:crypto'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { unlessUnusable, isDenied, isShortage } from '../../../base/file-errors.ts'
import { messageOf, PromhiveError } from '../../../base/errors.ts'

const bundles = [
  '/etc/ssl/certs/ca-certificates.crt', // Debian, Alpine
  '/etc/pki/tls/certs/ca-bundle.crt', // Fedora
  '/etc/ssl/ca-bundle.pem', // openSUSE
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem', // RHEL
  '/etc/ssl/cert.pem', // macOS, Alpine
]
const directories = ['/etc/ssl/certs', '/etc/pki/tls/certs']
const pemCertificates = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g
/** Also matches `TRUSTED CERTIFICATE` and the like. A block must begin a line, or follow a byte-order mark there. */
const pemCertificatesOfAnyKind =
  /(?<=^(?:\xef\xbb\xbf)?)-----BEGIN [\w ]*CERTIFICATE-----[^-]+-----END [\w ]*CERTIFICATE-----/gm

export type SystemRoots = Readonly<{
  /** As PEM; [] if the system has none. */
  certificates: readonly string[]
  /** Bundles and directories that could not be read for lack of permission. As in Go, they are skipped. */
  denied: readonly string[]
}>

/**
 * Reads the files at every call. Throws UNAVAILABLE if a file cannot be read for now (EMFILE, ENOMEM), because the
 * caller would cache the incomplete list.
 */
export function systemRoots(environment: Readonly<Record<string, string | undefined>>): SystemRoots {
  const certificates = new Set<string>()
  const denied: string[] = []
  const addFile = (path: string): void => {
    const pems = readFileSync(path, 'latin1').match(pemCertificates) ?? []
    for (const pem of pems) certificates.add(pem.replaceAll('\r', ''))
  }
  const addDirectory = (directory: string): void => {
    for (const name of namesIn(directory)) unlessUnusable(() => addFile(join(directory, name)))
  }
  /** Returns whether the path could be read, and notes it if permission was lacking. */
  const tryReading = (read: (path: string) => void, path: string): boolean => {
    try {
      read(path)
      return true
    } catch (thrown) {
      if (isShortage(thrown))
        throw new PromhiveError(
          'UNAVAILABLE',
          `cannot read the certificate authorities of the system: ${messageOf(thrown)}`,
          {},
          thrown,
        )
      if (isDenied(thrown)) denied.push(path)
      return false
    }
  }

  const { SSL_CERT_FILE: certFile, SSL_CERT_DIR: certDirectories, NODE_EXTRA_CA_CERTS: extraFile } = environment
  for (const bundle of certFile ? [certFile] : bundles) {
    const wasRead = tryReading(addFile, bundle)
    if (wasRead) break
  }
  for (const directory of certDirectories ? certDirectories.split(':') : directories)
    tryReading(addDirectory, directory)
  // If the system has no authorities, Node's own are used, to which Node itself adds the extra file
  if (extraFile && certificates.size > 0) tryReading(addFile, extraFile)
  return { certificates: [...certificates], denied }
}

/** The files in a directory. Omits links within the directory, which only name the same files by their hashes. */
function namesIn(directory: string): string[] {
  const linksElsewhere = (name: string): boolean => readlinkSync(join(directory, name)).includes('/')
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isFile() || (entry.isSymbolicLink() && linksElsewhere(entry.name)))
    .map(({ name }) => name)
}

/** What `openssl x509 -addtrust serverAuth` appends to a certificate. */
const trustedForServers = Buffer.from('300c300a06082b06010505070301', 'hex')

/**
 * The certificates of a `ca_file`, one by one: Go skips a damaged one, whereas OpenSSL would also ignore all that
 * follow it.
 */
export function authoritiesIn(text: string): string[] {
  const pems = text.match(pemCertificatesOfAnyKind) ?? []
  return pems.flatMap((pem) => {
    try {
      const { ca: isAuthority, subjectAltName, keyUsage: extendedUsage, raw } = new X509Certificate(pem)
      const mayBeServer = isAuthority && subjectAltName !== undefined
      const statesItsPurpose = extendedUsage !== undefined || pem.includes('BEGIN TRUSTED')
      if (!mayBeServer || statesItsPurpose) return pem

      // An authority with subject alternative names may be the server itself. If its key is marked only for signing
      // certificates, OpenSSL accepts it for a server only with explicit trust, so that is appended
      const lines = Buffer.concat([raw, trustedForServers])
        .toString('base64')
        .replace(/.{1,64}/g, '$&\n')
      return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`
    } catch {
      return [] // a damaged certificate
    }
  })
}
