import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { systemRoots } from '../../../../src/core/ports/node/net/roots.ts'
import { caCertificate, clientCertificate, serverCertificate } from '../../../support/certificates.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-roots-'))
afterAll(() => rmSync(directory, { recursive: true }))
const [bundle, one, two] = ['bundle.pem', 'one', 'two'].map((name) => join(directory, name)) as [string, string, string]
writeFileSync(
  bundle,
  `# the house's own\r\n${caCertificate.replaceAll('\n', '\r\n')}\r\nnonsense\n${serverCertificate}\n`,
)
for (const path of [one, two]) mkdirSync(path)
writeFileSync(join(one, 'client.crt'), clientCertificate)
writeFileSync(join(one, 'again.crt'), caCertificate)
writeFileSync(join(one, 'notes.txt'), 'none here')
symlinkSync('client.crt', join(one, '12345678.0'))
symlinkSync(bundle, join(two, 'linked.pem'))

it.each<[string, Record<string, string>, string[]]>([
  ['a file', { SSL_CERT_FILE: bundle, SSL_CERT_DIR: '/no/such/directory' }, [caCertificate, serverCertificate]],
  ['a directory', { SSL_CERT_FILE: '/no/such/file', SSL_CERT_DIR: one }, [clientCertificate, caCertificate]],
  [
    'several, each certificate once',
    { SSL_CERT_FILE: bundle, SSL_CERT_DIR: `${one}:${two}` },
    [caCertificate, serverCertificate, clientCertificate],
  ],
  ['none', { SSL_CERT_FILE: join(one, 'notes.txt'), SSL_CERT_DIR: '/no/such/directory' }, []],
])('authorities of %s', (_, environment, expected) => {
  expect(systemRoots(environment).certificates.toSorted()).toEqual(expected.sort())
})
