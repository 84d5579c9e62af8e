// Tokens for OpenStack's object storage, by the three versions of its authentication.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { SwiftOptions } from '../../../config/objstore/oci-swift.ts'
import type { Api } from '../../../core/cloud/api.ts'
import { openstackLogin } from '../../../core/cloud/openstack.ts'
import { loginApi, type BucketPorts } from './requests.ts'

/** The account's URL, without a slash at its end, and a token for it. */
type Access = Readonly<{ url: string; token: string }>
/** @param isRefused true if the last token was rejected, so that a new one is needed. */
export type SwiftLogin = (isRefused: boolean) => Promise<Access>

export function swiftLogin(options: SwiftOptions, ports: BucketPorts): SwiftLogin {
  const logins = loginApi(ports, options.http)
  if (options.authVersion === 3) return keystoneLogin(options, ports, logins)

  const logIn = options.authVersion === 1 ? loginVersion1 : loginVersion2
  // Tokens of versions 1 and 2 are used until they are rejected
  let access: Access | null = null
  return async (isRefused) => {
    if (access === null || isRefused) access = await logIn(options, logins)
    return { ...access, url: access.url.replace(/\/+$/, '') }
  }
}

/** Ceph and small installations have this version. */
async function loginVersion1({ authUrl, username, password }: SwiftOptions, logins: Api): Promise<Access> {
  const { headers } = await logins.request(authUrl, {
    headers: { 'x-auth-user': username, 'x-auth-key': password.reveal() },
  })
  return { url: headers['x-storage-url'] ?? '', token: headers['x-auth-token'] ?? '' }
}

type Version2Response = Readonly<{
  access?: Readonly<{
    token?: Readonly<{ id?: string }>
    serviceCatalog?: readonly Readonly<{
      type?: string
      endpoints?: readonly Readonly<{ region?: string; publicURL?: string }>[]
    }>[]
  }>
}>

async function loginVersion2(
  { authUrl, username, password, projectId, projectName, region }: SwiftOptions,
  logins: Api,
): Promise<Access> {
  const auth = {
    passwordCredentials: { username, password: password.reveal() },
    ...(projectName !== '' && { tenantName: projectName }),
    ...(projectId !== '' && { tenantId: projectId }),
  }
  const { access } = await logins.json<Version2Response>(`${authUrl.replace(/\/+$/, '')}/tokens`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: utf8Bytes(JSON.stringify({ auth })),
  })
  const endpoints = access?.serviceCatalog?.find(({ type }) => type === 'object-store')?.endpoints ?? []
  const url = endpoints.find((endpoint) => region === '' || endpoint.region === region)?.publicURL
  if (url === undefined)
    throw new PromhiveError('CONFIG_INVALID', `no public endpoint of service object-store in region ${region}`)
  return { url, token: access?.token?.id ?? '' }
}

/** Version 3. */
function keystoneLogin(options: SwiftOptions, ports: BucketPorts, logins: Api): SwiftLogin {
  const login = openstackLogin(
    {
      identityEndpoint: options.authUrl,
      username: options.username,
      userid: options.userId,
      password: options.password,
      projectName: options.projectName,
      projectId: options.projectId,
      projectDomainName: options.projectDomainName,
      projectDomainId: options.projectDomainId,
      domainName: options.domainName,
      domainId: options.domainId,
      applicationCredentialName: options.credentialName,
      applicationCredentialId: options.credentialId,
      applicationCredentialSecret: options.credentialSecret,
      region: options.region,
      availability: 'public',
    },
    ports,
  )
  return async (isRefused) => {
    const { endpoint, token } = await login(logins, isRefused)
    return { url: endpoint('object-store'), token }
  }
}
