// The HTTP client of a bucket: limits concurrent requests, retries those that may succeed later,
// and turns the errors of all services into the same PromhiveErrors.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { messageOf, PromhiveError, type ErrorCode } from '../../../core/base/errors.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import type { BucketTransport } from '../../../config/objstore/http.ts'
import type { HttpResponse, HttpClient, HttpRequest } from '../../../core/ports/http.ts'
import { parseErrorBody, readTimeoutMs, type BucketPorts, type ObjectRequest } from './requests.ts'
import { doubledWaitMs } from '../../../core/base/back-off.ts'

type Operation = Readonly<{
  /** For messages: `cannot ‹verb› ‹what›`. */
  verb: string
  what: string
  request: ObjectRequest
  /** Signs and sends the request. Called for each attempt. */
  send: () => Promise<HttpResponse>
  /** Tries to remove the cause of an error response. True: the request is sent again, once for each kind of error. */
  recover: (code: string, response: HttpResponse) => boolean | Promise<boolean>
}>

/** An upload gets time for its body at this rate, 256 kB/s, in addition to its timeout. */
const uploadBytesPerMs = 256
/** S3 reports these problems with credentials with status 400. */
const credentialCodes = /^(ExpiredToken|ExpiredTokenException|InvalidToken|TokenRefreshRequired)$/
/** Error codes of S3 (with status 403), Azure and Oracle for an object that a lifecycle rule has archived. */
const archiveCodes = /^(InvalidObjectState|BlobArchived|BlobBeingRehydrated|NotRestored)$/
const configurationCodes =
  /^(NoSuchBucket|ContainerNotFound|BucketNotFound|AuthorizationHeaderMalformed|PermanentRedirect)$/

export class BucketClient {
  readonly #transport: BucketTransport
  readonly #ports: BucketPorts
  readonly #client: HttpClient
  #runningCount = 0
  /** Requests that wait for a free connection, oldest first. */
  readonly #waiting = new Set<() => void>()
  #isClosed = false

  constructor(transport: BucketTransport, ports: BucketPorts) {
    this.#transport = transport
    this.#ports = ports
    this.#client = ports.http.client(transport.http)
  }

  /** Makes one attempt. */
  async request(request: HttpRequest): Promise<HttpResponse> {
    const { retries, trace } = this.#transport
    const { clock, logger } = this.#ports
    await this.#acquire(request.signal)
    const startedMs = clock.monotonicMs()
    // headers are not logged, because they have credentials
    const log = (result: Readonly<Record<string, unknown>>): void => {
      const ms = Math.round(clock.monotonicMs() - startedMs)
      if (trace)
        logger?.debug({ method: request.method, url: redactUrl(request.url), ms, ...result }, 'request to the bucket')
    }
    try {
      if (request.signal?.aborted === true) throw new PromhiveError('QUERY_CANCELED', 'context canceled')
      const response = await this.#client.request({
        ...request,
        timeoutMs: retries.attemptTimeoutMs || totalTimeoutMs(request),
      })
      log({ status: response.status, requestId: response.headers['x-amz-request-id'] ?? '' })
      return response
    } catch (thrown) {
      log({ err: messageOf(thrown) })
      throw thrown
    } finally {
      this.#release()
    }
  }

  /** Resolves to a successful response, or to the 404 for an object that was to be removed. Throws as a Bucket does. */
  async run({ verb, what, request, send, recover }: Operation): Promise<HttpResponse> {
    const { clock } = this.#ports
    const { readAttempts, writeAttempts, delayMs, delayMsMax, attemptTimeoutMs } = this.#transport.retries
    const attempts = request.method === 'GET' ? readAttempts : writeAttempts
    // Without a timeout for each attempt (0), all attempts share the timeout of the request
    const deadlineMs = attemptTimeoutMs > 0 ? Infinity : clock.monotonicMs() + totalTimeoutMs(request)
    const recoveredErrors = new Set<string>()

    let attempt = 1
    for (;;) {
      let failure: Failure
      try {
        const response = await send()
        const { status } = response
        const isSuccess = status >= 200 && status <= 299
        const isAlreadyRemoved = status === 404 && verb === 'remove'
        if (isSuccess || isAlreadyRemoved) return response

        // A request that is sent again after a recovery does not count as an attempt
        const { code } = parseErrorBody(response)
        const errorKind = `${status} ${code}`
        const hasRecovered = !recoveredErrors.has(errorKind) && (await recover(code, response))
        if (hasRecovered) {
          recoveredErrors.add(errorKind)
          continue
        }
        failure = failureOfResponse(response, verb)
      } catch (thrown) {
        failure = failureOfTransport(thrown)
      }

      const waitMs = doubledWaitMs({ firstMs: delayMs, maxMs: delayMsMax }, attempt - 1)
      const mayRetry = failure.isTransient && attempt < attempts && !this.#isClosed
      if (!mayRetry || clock.monotonicMs() + waitMs >= deadlineMs)
        throw new PromhiveError(failure.code, `cannot ${verb} ${what}: ${failure.why}`, failure.detail, failure.cause)
      await untilCancelled(clock.sleep(waitMs), request.signal)
      attempt++
    }
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#client.close()
  }

  /** Waits until fewer requests than the limit are running, or until this one is cancelled. */
  async #acquire(signal: Cancellation | undefined): Promise<void> {
    const { concurrencyMax } = this.#transport
    const hasLimit = concurrencyMax > 0
    while (hasLimit && this.#runningCount >= concurrencyMax && signal?.aborted !== true) {
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#waiting.add(resolve)
      await untilCancelled(promise, signal)
      this.#waiting.delete(resolve)
    }
    this.#runningCount++
  }

  #release(): void {
    this.#runningCount--
    const [next] = this.#waiting
    if (next === undefined) return
    this.#waiting.delete(next)
    next()
  }
}

function totalTimeoutMs({ timeoutMs = readTimeoutMs, body }: Pick<ObjectRequest, 'timeoutMs' | 'body'>): number {
  return timeoutMs + Math.floor((body?.length ?? 0) / uploadBytesPerMs)
}

async function untilCancelled(wait: Promise<void>, signal: Cancellation | undefined): Promise<void> {
  if (signal?.aborted === true) return
  const { promise, resolve } = Promise.withResolvers<void>()
  signal?.addEventListener('abort', resolve)
  await Promise.race([wait, promise])
  signal?.removeEventListener('abort', resolve)
}

type Failure = Readonly<{
  code: ErrorCode
  why: string
  isTransient: boolean
  detail: Record<string, unknown>
  cause?: unknown
}>

/** Classifies an error that came instead of a response. */
function failureOfTransport(thrown: unknown): Failure {
  const { code = 'UNAVAILABLE', detail = {} } = thrown instanceof PromhiveError ? thrown : {}
  // An error response of the service that issues tokens has the code DISCOVERY
  const loginStatus = code === 'DISCOVERY' ? Number(detail['status']) : null
  const isLoginRefused = loginStatus !== null && [400, 401, 403].includes(loginStatus)
  const isLoginServiceDown = loginStatus !== null && loginStatus >= 500

  let reportedCode: ErrorCode = 'UNAVAILABLE'
  if (code === 'CONFIG_INVALID' || isLoginRefused) reportedCode = 'CONFIG_INVALID'
  else if (code === 'QUERY_CANCELED') reportedCode = code

  return {
    code: reportedCode,
    why: messageOf(thrown),
    isTransient: code === 'UNAVAILABLE' || code === 'QUERY_TIMEOUT' || isLoginServiceDown,
    detail: {},
    cause: thrown,
  }
}

/** Whether a response says that the credentials are wrong or have expired. */
export function refusesCredentials(status: number, code: string): boolean {
  return status === 401 || (status === 403 && !archiveCodes.test(code)) || credentialCodes.test(code)
}

function failureOfResponse(response: HttpResponse, verb: string): Failure {
  const { status } = response
  const { code, message } = parseErrorBody(response)
  const failure = (errorCode: ErrorCode, why: string, { isTransient = false } = {}): Failure => ({
    code: errorCode,
    why: message === '' ? why : `${why}: ${message}`,
    isTransient,
    detail: { status },
  })
  const codeOrStatus = code || `status ${status}`

  if (status === 507 || /StorageFull|QuotaExceeded|InsufficientCapacity/.test(code))
    return failure('STORAGE_FULL', codeOrStatus)
  if (archiveCodes.test(code))
    return failure('STORAGE_CORRUPT', `it is in an archive storage class, and must be restored first (${codeOrStatus})`)
  if (refusesCredentials(status, code))
    return failure('CONFIG_INVALID', `the credentials are refused (${codeOrStatus})`)
  if (status === 404 && verb === 'list') return failure('CONFIG_INVALID', code || 'there is no such bucket')
  if (configurationCodes.test(code)) return failure('CONFIG_INVALID', codeOrStatus)
  if (status === 404) return failure('NOT_FOUND', codeOrStatus)

  // 408 is a timeout, 429 a rate limit, and 499 nginx' status for a connection that has closed
  const isTransient = [408, 429, 499].includes(status) || status >= 500 || code === 'RequestTimeout'
  return failure('UNAVAILABLE', codeOrStatus, { isTransient })
}
