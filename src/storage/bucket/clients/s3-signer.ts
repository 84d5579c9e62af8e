// Signs and sends the requests to an S3 bucket, and learns from error responses what a signature depends on: the
// bucket's region, the service's time, and when credentials expire.
import { hmacSha1, sha256Hex } from '../../../core/base/digests.ts'
import { signRequest, unsignedPayload, type AwsCredentials } from '../../../core/base/aws/sigv4.ts'
import type { S3Options } from '../../../config/objstore/s3.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import type { Api } from '../../../core/cloud/api.ts'
import type { HttpRequest, HttpResponse } from '../../../core/ports/http.ts'
import { isRedirect } from '../../../core/ports/http-request.ts'
import { refusesCredentials, type BucketClient } from './client.ts'
import {
  bucketItself,
  serviceClockAheadMs,
  parseErrorBody,
  loginApi,
  toHttpRequest,
  type BucketPorts,
} from './requests.ts'
import { isRegionName, S3Endpoint } from './s3-endpoint.ts'

const defaultRegion = 'us-east-1'
const wrongRegionCodes =
  /^(AuthorizationHeaderMalformed|InvalidRegion|PermanentRedirect|IllegalLocationConstraintException)$/
const redirectsMax = 10

export class S3Signer {
  readonly endpoint: S3Endpoint
  readonly #options: S3Options
  readonly #ports: BucketPorts
  readonly #client: BucketClient
  readonly #account: AwsAccount
  /** The HTTP client for the services that issue credentials. */
  readonly #logins: Api
  #region: string
  /** How far the service's clock is ahead of this machine's. */
  #aheadMs = 0

  constructor(options: S3Options, ports: BucketPorts, client: BucketClient) {
    const { environment: processEnvironment } = ports
    this.#options = options
    this.#ports = ports
    this.#client = client
    this.#logins = loginApi(ports, options.http)
    // `likelyRegion` is the one in the endpoint's name
    this.#region =
      options.account.region ||
      options.likelyRegion ||
      processEnvironment['AWS_REGION'] ||
      processEnvironment['AWS_DEFAULT_REGION'] ||
      defaultRegion
    this.endpoint = new S3Endpoint(options, this.#region)
    const environment = {
      ...processEnvironment,
      ...(options.stsEndpoint !== '' && { AWS_ENDPOINT_URL_STS: options.stsEndpoint }),
    }
    this.#account = new AwsAccount({ ...options.account, region: this.#region }, { ...ports, environment })
  }

  /** Follows redirects itself, because a signature is valid for only one URL. */
  async send(request: HttpRequest, region = this.#region): Promise<HttpResponse> {
    let response = await this.#sendToEndpoint({ ...request, headers: await this.#sign(request, region) })

    for (let redirects = 0, currentUrl = request.url; redirects < redirectsMax; redirects++) {
      const target = redirectTarget(response, request.method, currentUrl)
      if (target === null) break
      const next = { ...request, url: target.href }
      const isPresigned = target.searchParams.has('X-Amz-Signature') || target.searchParams.has('Signature')
      response = await this.#client.request(isPresigned ? next : { ...next, headers: await this.#sign(next, region) })
      currentUrl = target.href
    }
    return response
  }

  async #sendToEndpoint(request: HttpRequest): Promise<HttpResponse> {
    try {
      const response = await this.#client.request(request)
      this.endpoint.noteResponse(request.url, response.status)
      return response
    } catch (thrown) {
      if (request.signal?.aborted !== true) this.endpoint.noteUnreachable(request.url)
      throw thrown
    }
  }

  /** Returns the headers of the request together with those of the signature. */
  async #sign(request: HttpRequest, region: string): Promise<Record<string, string>> {
    const { account, sessionToken, signatureVersion, checksum, bucketInHost } = this.#options
    // Without a configured key, credentials are looked for as by AWS' SDK
    const credentials =
      account.accessKey === ''
        ? await this.#account.credentials(this.#logins)
        : { accessKey: account.accessKey, secretKey: account.secretKey.reveal(), sessionToken }
    const nowMs = this.#ports.clock.nowMs() + this.#aheadMs
    if (signatureVersion === 2) return signVersion2(request, bucketInHost, credentials, nowMs)
    const payload = checksum === 'sha256' && request.body !== undefined ? sha256Hex(request.body) : unsignedPayload
    const headers = { ...request.headers, 'X-Amz-Content-Sha256': payload }
    return signRequest({ ...request, headers, body: '' }, { region, service: 's3' }, credentials, nowMs)
  }

  /** Learns from an error response with this code. Returns whether the request may succeed if it is signed again. */
  async recover(code: string, response: HttpResponse): Promise<boolean> {
    if (code === 'RequestTimeTooSkewed') {
      this.#aheadMs = serviceClockAheadMs(response, this.#ports.clock)
      return true
    }
    const { region: configuredRegion, accessKey } = this.#options.account
    const reportedRegion = response.headers['x-amz-bucket-region'] || parseErrorBody(response).region
    if (wrongRegionCodes.test(code)) {
      this.#moveTo(configuredRegion || reportedRegion || (await this.#fetchRegion()))
      return true
    }
    if (!refusesCredentials(response.status, code)) return false

    // Drops the cached credentials, so that the next signature gets new ones
    this.#account.forget()
    const mayGetNewCredentials = accessKey === ''
    if (configuredRegion !== '') return mayGetNewCredentials

    // Some services report a wrong region as wrong credentials
    let region = reportedRegion
    if (region === '' && code === 'SignatureDoesNotMatch') region = await this.#fetchRegion()
    if (region === '') return mayGetNewCredentials
    if (region !== this.#region) this.#moveTo(region)
    // Even if the region was already known, the request may have been signed before a concurrent one discovered it
    return true
  }

  #moveTo(region: string): void {
    if (!isRegionName(region)) return
    this.#region = region
    this.endpoint.moveTo(region)
  }

  /**
   * Requests the bucket's region, which services name in the response to a request that is signed for the default one.
   */
  async #fetchRegion(): Promise<string> {
    const request = toHttpRequest(this.endpoint.url, 'location=', {}, { method: 'GET', key: bucketItself })
    const response = await this.send(request, defaultRegion)
    const [, constraint = ''] = /<LocationConstraint[^>]*>([^<]+)</.exec(new TextDecoder().decode(response.body)) ?? []
    const location = constraint.trim()
    // `EU` is S3's old name of eu-west-1
    if (location === 'EU') return 'eu-west-1'
    return location || parseErrorBody(response).region || defaultRegion
  }
}

/** Where the request must be repeated; null if the response is no redirect that can be followed. */
function redirectTarget(
  { status, headers }: HttpResponse,
  method: HttpRequest['method'],
  currentUrl: string,
): URL | null {
  const location = headers['location']
  // Redirects other than 307 and 308 would turn an upload into a GET, whose success proves nothing
  const keepsMethod = status >= 307 || method === 'GET'
  if (location === undefined || !isRedirect(status) || !keepsMethod) return null

  const target = URL.parse(location, currentUrl)
  // Samples and session tokens must not leave TLS
  return target?.protocol === 'https:' || target?.protocol === new URL(currentUrl).protocol ? target : null
}

/** The query parameters that this client sends and that version 2 signs, sorted. */
const subresources = ['location', 'partNumber', 'uploadId', 'uploads']

/**
 * Source: docs.aws.amazon.com "Signing and authenticating REST requests (AWS signature version 2)". `bucketInHost` is
 * the bucket's name if it is part of the host, and otherwise ''.
 */
function signVersion2(
  request: HttpRequest,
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
  const bucketPath = bucketInHost === '' ? '' : `/${bucketInHost}`
  const querySuffix = query.length === 0 ? '' : `?${query.join('&')}`

  const stringToSign = [
    request.method,
    ...['content-md5', 'content-type', 'date'].map((name) => headers[name] ?? ''),
    ...Object.keys(headers)
      .filter((name) => name.startsWith('x-amz-'))
      .sort()
      .map((name) => `${name}:${headers[name]!.trim()}`),
    `${bucketPath}${pathname}${querySuffix}`,
  ].join('\n')
  const signature = Buffer.from(hmacSha1(secretKey, stringToSign)).toString('base64')
  return { ...headers, authorization: `AWS ${accessKey}:${signature}` }
}
