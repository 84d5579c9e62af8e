// Whom an Alertmanager with --cluster.tls-config takes for a peer. Source: exporter-toolkit web.ConfigToTLSConfig.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { nodeSockets } from '../../../src/core/ports/node/sockets.ts'
import { openClusterTls } from '../../../src/server/alertmanager/cluster-tls.ts'
import {
  caCertificate,
  clientCertificate,
  clientKey,
  serverCertificate,
  serverKey,
} from '../../support/certificates.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-peers-'))
afterAll(() => rmSync(directory, { recursive: true }))
for (const [name, text] of Object.entries({
  ca: caCertificate,
  cert: clientCertificate,
  key: clientKey,
  server: serverCertificate,
  serverKey,
})) {
  writeFileSync(join(directory, name), text)
}

it.each([
  {
    name: 'accepted with any certificate',
    asked: 'client_auth_type: RequireAnyClientCert',
    showsCertificate: true,
    isPeer: true,
  },
  {
    name: 'refused without a required certificate',
    asked: 'client_auth_type: RequireAnyClientCert',
    showsCertificate: false,
    isPeer: false,
  },
  {
    name: 'accepted with an allowed name',
    asked: 'client_auth_type: RequireAndVerifyClientCert, client_ca_file: ca, client_allowed_sans: [promhive.test]',
    showsCertificate: true,
    isPeer: true,
  },
  {
    name: 'refused with another name',
    asked: 'client_auth_type: RequireAndVerifyClientCert, client_ca_file: ca, client_allowed_sans: [other.test]',
    showsCertificate: true,
    isPeer: false,
  },
  {
    name: 'accepted without an optional certificate',
    asked: 'client_auth_type: VerifyClientCertIfGiven, client_ca_file: ca',
    showsCertificate: false,
    isPeer: true,
  },
])('a peer is $name', async ({ asked, showsCertificate, isPeer }) => {
  const path = join(directory, 'tls.yml')
  const own = showsCertificate ? ', cert_file: cert, key_file: key' : ''
  writeFileSync(
    path,
    `tls_server_config: { cert_file: server, key_file: serverKey, ${asked} }\ntls_client_config: { ca_file: ca${own} }`,
  )
  const { server, client } = await openClusterTls(path, '')
  const sockets = nodeSockets()
  let isTaken = false
  const listener = await sockets.listen(
    { host: '127.0.0.1', port: 0 },
    (stream) => ((isTaken = true), void stream.write(Buffer.from('hello'))),
    server,
  )
  const stream = await sockets.connect({ ...listener.address, timeoutMs: 5_000, tls: client })
  const said = await stream.read().then(String, () => null)
  stream.close()
  await listener.close()
  expect([isTaken, said === 'hello']).toEqual([isPeer, isPeer])
})
