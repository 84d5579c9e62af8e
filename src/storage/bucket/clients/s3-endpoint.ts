// Chooses the host of an S3 bucket. As in Thanos, a public endpoint of AWS is replaced by that of the bucket's region:
// the others may not know a new bucket for a day, and only the dual-stack ones have IPv6.
//
// A firewall or private DNS may serve only the configured host. So the two hosts alternate until one has responded.
import { awsDomain } from '../../../core/base/aws/domain.ts'
import type { S3Options } from '../../../config/objstore/s3.ts'

/**
 * The public endpoints of AWS, after the bucket's name if that is in the host. Private and FIPS endpoints are never
 * replaced.
 */
const awsEndpoint =
  /(?<=^https?:\/\/(?:[^/]*\.)?)s3(?:[.-](?:dualstack\.)?(?!fips-)[a-z]{2,}-[a-z-]+-\d+)?\.amazonaws\.com(?:\.cn)?(?=\/)/

/** A region becomes part of a host name and of a header. */
export const isRegionName = (text: string): boolean => /^[\w-]{1,64}$/.test(text)

export class S3Endpoint {
  readonly #options: Pick<S3Options, 'url' | 'dualStack'>
  /** The URLs of the bucket that are still in question. The first is in use. */
  #candidates: readonly string[]

  constructor(options: Pick<S3Options, 'url' | 'dualStack'>, region: string) {
    this.#options = options
    this.#candidates = isRegionName(region) ? [this.#urlIn(region), options.url] : [options.url]
  }

  /** The URL of the bucket, with a trailing slash. */
  get url(): string {
    return this.#candidates[0]!
  }

  moveTo(region: string): void {
    this.#candidates = [this.#urlIn(region)]
  }

  noteResponse(requestUrl: string): void {
    const responding = this.#candidates.find((url) => requestUrl.startsWith(url))
    if (responding !== undefined) this.#candidates = [responding]
  }

  noteUnreachable(requestUrl: string): void {
    // A concurrent request may have changed the host already
    if (requestUrl.startsWith(this.url)) this.#candidates = this.#candidates.toReversed()
  }

  #urlIn(region: string): string {
    const { url, dualStack } = this.#options
    return url.replace(awsEndpoint, `s3.${dualStack ? 'dualstack.' : ''}${region}.${awsDomain(region)}`)
  }
}
