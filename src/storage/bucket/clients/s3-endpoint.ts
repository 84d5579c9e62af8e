// Chooses the host of an S3 bucket. Thanos replaces a public endpoint of AWS by the dual-stack one of the bucket's
// region, which a machine with only IPv6 needs. But a firewall, private DNS or the bucket's policy may allow only the
// configured host. So the configured host is tried first, and the two alternate until one has responded.
import { awsDomain } from '../../../core/base/aws/domain.ts'
import type { S3Options } from '../../../config/objstore/s3.ts'

/**
 * Matches a public endpoint of AWS in a URL, without a bucket's name before it: s3.amazonaws.com,
 * s3.REGION.amazonaws.com, s3-REGION.amazonaws.com or s3.dualstack.REGION.amazonaws.com, each also with .cn. Private
 * and FIPS endpoints do not match, and so are never replaced.
 */
const awsEndpoint = new RegExp(
  [
    /(?<=^https?:\/\/(?:[^/]*\.)?)s3/.source, // after the scheme and the bucket's name
    /(?:[.-](?:dualstack\.)?(?!fips-)[a-z]{2,}-[a-z-]+-\d+)?/.source, // the region
    /\.amazonaws\.com(?:\.cn)?(?=\/)/.source,
  ].join(''),
)

/** Whether a text is safe to use as a region, which becomes part of a host name and of a header. */
export const isRegionName = (text: string): boolean => /^[\w-]{1,64}$/.test(text)

export class S3Endpoint {
  readonly #options: Pick<S3Options, 'url' | 'dualStack'>
  /** The URLs of the bucket that may work. The first is in use. */
  #candidates: readonly string[]

  constructor(options: Pick<S3Options, 'url' | 'dualStack'>, region: string) {
    this.#options = options
    this.#candidates = isRegionName(region) ? [options.url, this.#urlIn(region)] : [options.url]
  }

  /** The URL of the bucket, with a trailing slash. */
  get url(): string {
    return this.#candidates[0]!
  }

  /** Uses only the endpoint of this region from now on. Hosts other than AWS' public ones stay as they are. */
  moveTo(region: string): void {
    this.#candidates = [this.#urlIn(region)]
  }

  /** Settles on the host that has responded. */
  noteResponse(requestUrl: string, status: number): void {
    const responding = this.#candidates.find((url) => requestUrl.startsWith(url))
    if (responding === undefined) return

    // The bucket's policy may demand the private route that only the configured host takes
    if (status === 403 && responding !== this.#options.url) this.noteUnreachable(requestUrl)
    else this.#candidates = [responding]
  }

  /** Switches to the other host, if there still is one. */
  noteUnreachable(requestUrl: string): void {
    // A concurrent request may have changed the host already
    if (requestUrl.startsWith(this.url)) this.#candidates = this.#candidates.toReversed()
  }

  #urlIn(region: string): string {
    const { url, dualStack } = this.#options
    return url.replace(awsEndpoint, `s3.${dualStack ? 'dualstack.' : ''}${region}.${awsDomain(region)}`)
  }
}
