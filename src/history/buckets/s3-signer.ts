// Signs the requests to an S3 bucket, and learns from error responses what a signature depends on: the bucket's region,
// the service's time, and when credentials expire.
import { awsDomain } from '../../base/aws/domain.ts'
import { hexOf, hmacSha1, sha256 } from '../../base/digests.ts'
import { signRequest, unsignedPayload, type AwsCredentials } from '../../base/aws/sigv4.ts'
import type { S3Options } from '../../config/objstore/s3.ts'
import { AwsAccount } from '../../cloud/aws.ts'
import type { Api } from '../../cloud/api.ts'
import type { HttpResponse } from '../../ports/http.ts'
import { refusesCredentials, type BucketClient } from './client.ts'
import { aheadMsOf, errorIn, loginApi, requestTo, type BucketPorts } from './requests.ts'

export type UnsignedRequest = Readonly<{
  method: string
  url: string
  headers: Readonly<Record<string, string>>
  body: Uint8Array | undefined
}>

const defaultRegion = 'us-east-1'
const wrongRegionCodes =
  /^(AuthorizationHeaderMalformed|InvalidRegion|PermanentRedirect|IllegalLocationConstraintException)$/
/** A region becomes part of a host name and of a header. */
const regionName = /^[\w-]{1,64}$/
/**
 * The public endpoints of AWS, after the bucket's name if that is in the host. Private and FIPS endpoints are never
 * replaced.
 */
const awsEndpoint =
  /(?<=^https?:\/\/(?:[^/]*\.)?)s3(?:[.-](?:dualstack\.)?[a-z]{2,}-[a-z-]+-\d+)?\.amazonaws\.com(?:\.cn)?(?=\/)/

export class S3Signer {
  /** The URL of the bucket, with a trailing slash. */
  url: string
  readonly #options: S3Options
  readonly #ports: BucketPorts
  readonly #client: BucketClient
  readonly #account: AwsAccount
  readonly #logins: Api
  #region: string
  #aheadMs = 0

  constructor(options: S3Options, ports: BucketPorts, client: BucketClient) {
    const { environment: given } = ports
    this.url = options.url
    this.#options = options
    this.#ports = ports
    this.#client = client
    this.#logins = loginApi(ports, options.http)
    this.#region =
      options.account.region ||
      options.likelyRegion ||
      given['AWS_REGION'] ||
      given['AWS_DEFAULT_REGION'] ||
      defaultRegion
    const environment = {
      ...given,
      // Thanos also reads these older names
      AWS_ACCESS_KEY_ID: given['AWS_ACCESS_KEY_ID'] || given['AWS_ACCESS_KEY'],
      AWS_SECRET_ACCESS_KEY: given['AWS_SECRET_ACCESS_KEY'] || given['AWS_SECRET_KEY'],
      ...(options.stsEndpoint !== '' && { AWS_ENDPOINT_URL_STS: options.stsEndpoint }),
    }
    this.#account = new AwsAccount({ ...options.account, region: this.#region }, { ...ports, environment })
  }

  /** Returns the headers of the request together with those of the signature. */
  async sign(request: UnsignedRequest, region = this.#region): Promise<Record<string, string>> {
    const { account, sessionToken, signatureVersion, checksum, bucketInHost } = this.#options
    const credentials =
      account.accessKey === ''
        ? await this.#account.credentials(this.#logins)
        : { accessKey: account.accessKey, secretKey: account.secretKey.reveal(), sessionToken }
    const nowMs = this.#ports.clock.nowMs() + this.#aheadMs
    if (signatureVersion === 2) return signVersion2(request, bucketInHost, credentials, nowMs)
    const payload = checksum === 'sha256' && request.body !== undefined ? hexOf(sha256(request.body)) : unsignedPayload
    const headers = { ...request.headers, 'X-Amz-Content-Sha256': payload }
    return signRequest({ ...request, headers, body: '' }, { region, service: 's3' }, credentials, nowMs)
  }

  /** Returns whether the request may succeed if it is signed again. */
  async mend(code: string, response: HttpResponse): Promise<boolean> {
    if (code === 'RequestTimeTooSkewed') {
      this.#aheadMs = aheadMsOf(response, this.#ports.clock)
      return true
    }
    const { region: configured, accessKey } = this.#options.account
    const named = response.headers['x-amz-bucket-region'] || errorIn(response).region
    if (wrongRegionCodes.test(code)) {
      this.#moveTo(configured || named || (await this.#locate()))
      return true
    }
    if (!refusesCredentials(response.status, code)) return false
    this.#account.forget()
    // some services report a wrong region as wrong credentials
    const region = configured === '' ? named || (code === 'SignatureDoesNotMatch' ? await this.#locate() : '') : ''
    if (region !== '' && region !== this.#region) this.#moveTo(region)
    // the request may have been signed before a concurrent one discovered the region
    return accessKey === '' || region !== ''
  }

  #moveTo(region: string): void {
    if (!regionName.test(region)) return
    this.#region = region
    this.url = this.url.replace(
      awsEndpoint,
      `s3.${this.#options.dualStack ? 'dualstack.' : ''}${region}.${awsDomain(region)}`,
    )
  }

  /**
   * Requests the bucket's region, which services name in the response to a request that is signed for the default one.
   */
  async #locate(): Promise<string> {
    const request = { method: 'GET', key: '' } as const
    const headers = await this.sign(
      { ...request, url: `${this.url}?location=`, headers: {}, body: undefined },
      defaultRegion,
    )
    const response = await this.#client.request(requestTo(this.url, 'location=', headers, request))
    const location =
      /<LocationConstraint[^>]*>([^<]+)</.exec(new TextDecoder().decode(response.body))?.[1]?.trim() ?? ''
    return location === 'EU' ? 'eu-west-1' : location || errorIn(response).region || defaultRegion
  }
}

/** The parameters that version 2 signs, of those that a bucket uses, sorted. */
const subresources = ['location', 'partNumber', 'uploadId', 'uploads']

/** Source: docs.aws.amazon.com "Signing and authenticating REST requests (AWS signature version 2)". */
function signVersion2(
  request: UnsignedRequest,
  bucketInHost: string,
  credentials: AwsCredentials,
  nowMs: number,
): Record<string, string> {
  const { accessKey, secretKey, sessionToken } = credentials
  const { pathname, searchParams } = new URL(request.url)
  const headers: Record<string, string> = {
    ...request.headers,
    date: new Date(nowMs).toUTCString(),
    ...(sessionToken !== '' && { 'x-amz-security-token': sessionToken }),
  }
  const query = subresources
    .filter((name) => searchParams.has(name))
    .map((name) => (searchParams.get(name) === '' ? name : `${name}=${searchParams.get(name)}`))
  const text = [
    request.method,
    ...['content-md5', 'content-type', 'date'].map((name) => headers[name] ?? ''),
    ...Object.keys(headers)
      .filter((name) => name.startsWith('x-amz-'))
      .sort()
      .map((name) => `${name}:${headers[name]!.trim()}`),
    `${bucketInHost === '' ? '' : `/${bucketInHost}`}${pathname}${query.length === 0 ? '' : `?${query.join('&')}`}`,
  ].join('\n')
  return { ...headers, authorization: `AWS ${accessKey}:${Buffer.from(hmacSha1(secretKey, text)).toString('base64')}` }
}
