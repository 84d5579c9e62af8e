// Oracle's cloud, which checks the signature of each request.
import { createPublicKey, createVerify, generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { ServedRequest } from '../../../../src/core/ports/simulated/http.ts'
import type { Example } from '../examples.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-oci-'))
process.once('exit', () => rmSync(directory, { recursive: true }))
const { publicKey, privateKey } = generateKeyPairSync('rsa', {
  modulusLength: 2048,
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' },
})
writeFileSync(join(directory, 'key.pem'), privateKey)

/** Checks the signature as the server does, and gives the id of the key. */
function signer(request: ServedRequest, key: string): string {
  const [, names = '', keyId = '', signature = ''] = /headers="([^"]+)",keyId="([^"]+)",.*signature="([^"]+)"/.exec(
    request.headers['authorization']!,
  )!
  const target = `${request.method.toLowerCase()} ${request.url.pathname}${request.url.search}`
  const values: Record<string, string> = { ...request.headers, host: request.url.host, '(request-target)': target }
  const text = names
    .split(' ')
    .map((name) => `${name}: ${values[name]}`)
    .join('\n')
  expect(createVerify('sha256').update(text).verify(createPublicKey(key), signature, 'base64')).toBe(true)
  return keyId
}

const iaas = 'https://iaas.eu-frankfurt-1.oraclecloud.com/20160918'
const identity = 'https://identity.eu-frankfurt-1.oci.oraclecloud.com/20160918'
const answers = {
  [`${identity}/compartments`]: (_: string, { url }: ServedRequest) =>
    url.searchParams.get('compartmentId') === 'ocid1.tenancy'
      ? [
          { id: 'c1', lifecycleState: 'ACTIVE' },
          { id: 'c2', lifecycleState: 'DELETED' },
        ]
      : [],
  [`${iaas}/instances`]: (_: string, { url }: ServedRequest) =>
    url.searchParams.get('compartmentId') === 'c1'
      ? [
          {
            id: 'i1',
            displayName: 'web',
            lifecycleState: 'RUNNING',
            compartmentId: 'c1',
            region: 'eu-frankfurt-1',
            freeformTags: { 'a b': 'c' },
            definedTags: { Operations: { Cost: 42, Live: true, List: ['x'] } },
          },
          { id: 'i2', compartmentId: 'c1' },
          { id: 'i3', compartmentId: 'c1' },
        ]
      : [],
  [`${iaas}/vnicAttachments`]: [
    { instanceId: 'i1', vnicId: 'v0', lifecycleState: 'ATTACHED' },
    { instanceId: 'i1', vnicId: 'v1', lifecycleState: 'ATTACHED' },
    { instanceId: 'i2', vnicId: 'v2', lifecycleState: 'DETACHED' },
    { instanceId: 'i3', vnicId: 'v3', lifecycleState: 'ATTACHED' }, // which nobody finds
  ],
  [`${iaas}/vnics/v0`]: { id: 'v0', isPrimary: false, privateIp: '10.0.9.9' },
  [`${iaas}/vnics/v1`]: {
    id: 'v1',
    isPrimary: true,
    privateIp: '10.0.0.1',
    hostnameLabel: 'web',
    ipv6Addresses: ['2001:db8::2', '2001:db8::1'],
  },
}
const targets = [
  '10.0.0.1:80{_compartment_id=c1,_defined_tag_Operations_Cost=42,_defined_tag_Operations_Live=true,_hostname_label=web,_instance_id=i1,_instance_name=web,_instance_state=RUNNING,_ipv6_addresses=,2001:db8::1,2001:db8::2,,_private_ip=10.0.0.1,_region=eu-frankfurt-1,_tag_a_b=c,_tenancy_id=ocid1.tenancy,_vnic_id=v1}',
]

/** As the metadata of an instance has them; the subject names the tenancy. No secret. */
const machineCertificate = `-----BEGIN CERTIFICATE-----
MIICDjCCAbWgAwIBAgIUTZgrjTB2zDmTuWILr20FaIWy2BMwCgYIKoZIzj0EAwIw
XDEXMBUGA1UEAwwOb2NpZDEuaW5zdGFuY2UxHjAcBgNVBAsMFW9wYy1jZXJ0dHlw
ZTppbnN0YW5jZTEhMB8GA1UECwwYb3BjLXRlbmFudDpvY2lkMS50ZW5hbmN5MCAX
DTI2MTIyMTA1MjIyMloYDzIxMjYxMTI3MDUyMjIyWjBcMRcwFQYDVQQDDA5vY2lk
MS5pbnN0YW5jZTEeMBwGA1UECwwVb3BjLWNlcnR0eXBlOmluc3RhbmNlMSEwHwYD
VQQLDBhvcGMtdGVuYW50Om9jaWQxLnRlbmFuY3kwWTATBgcqhkjOPQIBBggqhkjO
PQMBBwNCAAQUbaVRHZNiY6Vfrix1iNCawakRZNnDCYRQ0UrdIM5Q3R4YKfaaBQy/
CAJfMkMEOCgR/Zt1qXzn/VocZ+n06q85o1MwUTAdBgNVHQ4EFgQUsvAkvTYDpZbF
NQVF+Fak/gum7jUwHwYDVR0jBBgwFoAUsvAkvTYDpZbFNQVF+Fak/gum7jUwDwYD
VR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgNHADBEAiAs/IRxqR1R4tmywkC6NX38
ee/Pgzmv0iP53ypIwBsYAwIgMUBBtGf4Q6TgQp7TCYa8VGX1TkRKt7teLFkdK8Id
9jg=
-----END CERTIFICATE-----`
const machineKey = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg6Xgn46S53oSAnQsS
3PTC3OhUo6XqSv0yr3Vsv7XKbLChRANCAAQUbaVRHZNiY6Vfrix1iNCawakRZNnD
CYRQ0UrdIM5Q3R4YKfaaBQy/CAJfMkMEOCgR/Zt1qXzn/VocZ+n06q85
-----END PRIVATE KEY-----`
const token = `e30.${Buffer.from('{"exp":4102444800}').toString('base64url')}.e30`
let sessionKey = ''

export const ociExamples: readonly Example[] = [
  {
    name: 'oci: instances of all compartments, with the key of a user',
    section: `oci_sd_configs: [{region: eu-frankfurt-1, tenancy: ocid1.tenancy, user: u, fingerprint: "a:b", key_file: ${directory}/key.pem, key_passphrase: secret}]`,
    answers,
    targets,
    asked(requests) {
      expect(new Set(requests.map((request) => signer(request, publicKey)))).toEqual(new Set(['ocid1.tenancy/u/a:b']))
    },
  },
  {
    name: 'oci: with the identity of the machine',
    section: 'oci_sd_configs: [{region: eu-frankfurt-1, auth: instance_principal, compartments: [c1]}]',
    environment: { OCI_METADATA_BASE_URL: 'http://metadata:8080/opc/v2' },
    answers: {
      ...answers,
      // the short name, as old regions have it there
      'http://metadata:8080/opc/v2/instance/region': 'fra',
      'http://metadata:8080/opc/v2/identity/cert.pem': machineCertificate,
      'http://metadata:8080/opc/v2/identity/key.pem': machineKey,
      'http://metadata:8080/opc/v2/identity/intermediate.pem': machineCertificate,
      'https://auth.eu-frankfurt-1.oraclecloud.com/v1/x509': (body: string, request: ServedRequest) => {
        expect(signer(request, machineCertificate)).toMatch(
          /^ocid1\.tenancy\/fed-x509-sha256\/([0-9a-f]{2}:){31}[0-9a-f]{2}$/,
        )
        sessionKey = `-----BEGIN PUBLIC KEY-----\n${(JSON.parse(body) as { publicKey: string }).publicKey}\n-----END PUBLIC KEY-----`
        return { token }
      },
    },
    targets,
    asked: (requests) => expect(signer(requests.at(-1)!, sessionKey)).toBe(`ST$${token}`),
  },
]
