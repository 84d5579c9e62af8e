// Finds the certificate authorities that the system trusts, like Go on Linux: SSL_CERT_FILE or the first existing bundle of a distribution,
// and the files in SSL_CERT_DIR or the usual directories.
import { X509Certificate } from 'node:crypto'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'

const bundles = [
  '/etc/ssl/certs/ca-certificates.crt', // Debian, Alpine
  '/etc/pki/tls/certs/ca-bundle.crt', // Fedora
  '/etc/ssl/ca-bundle.pem', // openSUSE
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem', // RHEL
  '/etc/ssl/cert.pem', // macOS, Alpine
]
const directories = ['/etc/ssl/certs', '/etc/pki/tls/certs']

/** Certificates as PEM; [] if the system has none. Reads the files at every call. */
export function systemRoots(environment: Readonly<Record<string, string | undefined>>): string[] {
  const found = new Set<string>()
  const take = (path: string): boolean => {
    const certificates = certificatesIn(path)
    for (const certificate of certificates ?? []) found.add(certificate)
    return certificates !== null
  }
  const file = environment['SSL_CERT_FILE']
  ;(file ? [file] : bundles).some(take)
  const given = environment['SSL_CERT_DIR']
  for (const directory of given ? given.split(':') : directories) for (const name of namesIn(directory)) take(join(directory, name))
  return [...found]
}

/** Files in a directory. Leaves out links to other files of the same directory, which are hashes of their contents. */
function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isFile() || (entry.isSymbolicLink() && readlinkSync(join(directory, entry.name)).includes('/')))
      .map(({ name }) => name)
  } catch {
    return []
  }
}

/** Null if the file cannot be read, because another file may exist. */
export function certificatesIn(path: string): string[] | null {
  let text: string
  try {
    text = readFileSync(path, 'latin1')
  } catch {
    return null
  }
  return (text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map((one) => one.replaceAll('\r', ''))
}

/** What `openssl x509 -addtrust serverAuth` appends to a certificate. */
const trustedForServers = Buffer.from('300c300a06082b06010505070301', 'hex')

/** The certificates of a `ca_file`, one by one: Go skips a damaged one, whereas OpenSSL would also ignore all that follow it. */
export function authoritiesIn(text: string): string[] {
  return (text.match(/(?<=^(?:\xef\xbb\xbf)?)-----BEGIN [\w ]*CERTIFICATE-----[^-]+-----END [\w ]*CERTIFICATE-----/gm) ?? []).flatMap(
    (pem) => {
      try {
        const { ca, subjectAltName, keyUsage: extendedUsage, raw } = new X509Certificate(pem)
        if (!ca || subjectAltName === undefined || extendedUsage !== undefined || pem.includes('BEGIN TRUSTED')) return pem
        // An authority with names may be the server itself. OpenSSL wants that stated if its key is marked only for signing certificates
        const lines = Buffer.concat([raw, trustedForServers])
          .toString('base64')
          .replace(/.{1,64}/g, '$&\n')
        return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`
      } catch {
        return []
      }
    },
  )
}
