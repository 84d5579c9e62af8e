// Endpoints of remote write that know us by a cloud's account.
import { constants, generateKeyPairSync, verify, X509Certificate } from 'node:crypto'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { sendingClient } from '../../../../src/storage/remote-write/signed-client.ts'
import { parseConfig } from '../../../../src/config/prometheus-config.ts'
import { caCertificate, clientCertificate } from '../../../support/certificates.ts'
import { memoryFiles } from '../../../support/config-files.ts'
import { discoveryBench } from '../../../support/discovery/discovery.ts'

// Virtual time does not wait for an import
await Promise.all([discoveryBench().ports.clouds.azure(), discoveryBench().ports.clouds.google()])

const id = '00000000-0000-0000-0000-000000000001'
const key = join(mkdtempSync(join(tmpdir(), 'google-')), 'key.json')
writeFileSync(key, '{"type":"authorized_user","client_id":"c","client_secret":"s","refresh_token":"r"}')

it.each([
  ['sigv4: { region: eu-west-1, access_key: A, secret_key: s }', /^AWS4-HMAC-SHA256 Credential=A\/\d+\/eu-west-1\/aps\/aws4_request, SignedHeaders=[^ ]*x-amz-date, Signature=[0-9a-f]{64}$/], // prettier-ignore
  [`azuread: { oauth: { client_id: ${id}, client_secret: s, tenant_id: ${id} } }`, /^Bearer client_credentials https:\/\/monitor\.azure\.com\/\/\.default$/], // prettier-ignore
  [`azuread: { cloud: AzureChina, scope: 'a/.default', oauth: { client_id: ${id}, client_secret: s, tenant_id: ${id} } }`, /^Bearer client_credentials a\/\.default$/], // prettier-ignore
  [`google_iam: { credentials_file: ${key} }`, /^Bearer refresh_token null$/],
])('%s', async (section, header) => {
  const { network, ports, clock } = discoveryBench()
  const seen: string[] = []
  let logins = 0
  const login = ({ body }: { body?: Uint8Array }) => {
    logins++
    const form = new URLSearchParams(new TextDecoder().decode(body))
    const access_token = `${form.get('grant_type')} ${form.get('scope')}`
    return { status: 200, body: new TextEncoder().encode(JSON.stringify({ access_token, expires_in: 3600 })) }
  }
  for (const host of ['login.microsoftonline.com', 'login.chinacloudapi.cn', 'oauth2.googleapis.com'])
    network.serve(host, login)
  network.serve('receiver', ({ headers }) => {
    seen.push(headers['authorization'] ?? '')
    return { status: 204 }
  })
  const { config } = parseConfig(
    `remote_write:\n- url: http://receiver/write\n  ${section}\n`,
    'p.yml',
    memoryFiles({}),
  )
  const client = sendingClient(config!.remoteWrite[0]!, ports.http, ports, 'test')
  for (let i = 0; i < 2; i++) {
    const sent = client.request({
      method: 'POST',
      url: 'http://receiver/write',
      body: Uint8Array.of(200, 1),
      timeoutMs: 1000,
      bodyBytesMax: 10,
    })
    await clock.advance(500)
    expect((await sent).status).toBe(204)
  }
  expect(seen).toEqual([expect.stringMatching(header), expect.stringMatching(header)])
  expect(logins).toBeLessThan(2)
  await client.close()
})

it('azuread: certificate signs its own assertion with an encrypted key', async () => {
  const { network, ports, clock } = discoveryBench()
  const directory = mkdtempSync(join(tmpdir(), 'azure-'))
  const file = join(directory, 'c.pem')
  const keyFile = join(directory, 'k.pem')
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'hush' },
  })
  writeFileSync(file, `${clientCertificate}\n${caCertificate}\n`)
  writeFileSync(keyFile, privateKey)
  const asked: string[] = []
  network.serve('login.microsoftonline.com', ({ body }) => {
    asked.push(new URLSearchParams(new TextDecoder().decode(body)).get('client_assertion')!)
    return { status: 200, body: new TextEncoder().encode('{"access_token":"t","expires_in":3600}') }
  })
  network.serve('receiver', ({ headers }) => ({ status: headers['authorization'] === 'Bearer t' ? 204 : 401 }))
  const section = `{client_id: ${id}, tenant_id: ${id}, certificate_path: ${file}, certificate_key_path: ${keyFile}, certificate_password: hush, send_certificate_chain: true}`
  const { config } = parseConfig(
    `remote_write: [{url: "http://receiver/w", azuread: {certificate: ${section}}}]`,
    'p.yml',
    memoryFiles({}),
  )
  const client = sendingClient(config!.remoteWrite[0]!, ports.http, ports, 'test')
  const sent = client.request({ method: 'POST', url: 'http://receiver/w', timeoutMs: 1000, bodyBytesMax: 10 })
  await clock.advance(500)
  expect((await sent).status).toBe(204)
  const [head = '', claims = '', signature = ''] = asked[0]!.split('.')
  const said = (part: string): unknown => JSON.parse(Buffer.from(part, 'base64url').toString())
  const { fingerprint256, raw } = new X509Certificate(clientCertificate)
  expect(said(head)).toEqual({
    alg: 'PS256',
    typ: 'JWT',
    'x5t#S256': Buffer.from(fingerprint256.replaceAll(':', ''), 'hex').toString('base64url'),
    x5c: [raw.toString('base64'), expect.any(String)],
  })
  const aud = `https://login.microsoftonline.com/${id}/oauth2/v2.0/token`
  expect(said(claims)).toMatchObject({ iss: id, sub: id, aud, jti: expect.any(String) })
  const key = { key: publicKey, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 }
  expect(verify('sha256', Buffer.from(`${head}.${claims}`), key, Buffer.from(signature, 'base64url'))).toBe(true)
  await client.close()
})
