// Reads samples of Prometheus by remote read, within the trial's bound, and with the labels that its own queries see.
//
// Remote read adds the external labels to every series that lacks them, and turns a matcher for one of them into a matcher for its absence.
// Both are undone here. Where series also have such a label as their own, those with and without it are requested separately.
import type { ReadQuery } from '../../../protocols/remote/read.ts'
import type { Cancellation } from '../../base/cancel.ts'
import { PromhiveError } from '../../base/errors.ts'
import { silentLogger } from '../../base/logger.ts'
import { MetricsRegistry } from '../../base/metrics.ts'
import { equals } from '../../model/matcher.ts'
import { defaultHttpClientOptions } from '../../model/http-options.ts'
import { labelPairs, labelsFrom, labelValue, withoutLabels, type Labels } from '../../model/labels.ts'
import type { Clock } from '../../ports/clock.ts'
import type { HttpClient } from '../../ports/http.ts'
import { RemoteRead } from '../../query/remote-read/reader.ts'
import type { SeriesColumns } from '../../storage/shared/operations.ts'
import { requestTimeoutMs, type Prometheus, type PrometheusFacts } from './prometheus.ts'

const responseBytesMax = 16 << 20

export type ExternalLabels = Pick<PrometheusFacts, 'externalLabels' | 'storedExternal'>

export class PrometheusSamples {
  readonly max: number
  count = 0
  external: ExternalLabels = { externalLabels: [], storedExternal: [] }
  readonly #remote: RemoteRead

  constructor({ url, client }: Prometheus, max: number, { clock, userAgent }: Readonly<{ clock: Clock; userAgent: string }>) {
    this.max = max
    const bounded: HttpClient = {
      request: (request) =>
        client.request({ ...request, bodyBytesMax: responseBytesMax }).catch((thrown: unknown) => {
          if (!hasCode(thrown, 'TOO_LARGE')) throw thrown
          // Prometheus has done the work all the same. A sample takes about one byte
          this.count += responseBytesMax
          throw new PromhiveError('TOO_LARGE', tooLarge)
        }),
      close: async () => {},
    }
    const unused = { metrics: new MetricsRegistry(), logger: silentLogger, localStartMs: async () => Infinity }
    this.#remote = new RemoteRead({ ...unused, http: { client: () => bounded }, clock, userAgent })
    const endpoint = { url: `${url}/api/v1/read`, name: '', headers: {}, http: defaultHttpClientOptions, timeoutMs: requestTimeoutMs }
    const everything = { readRecent: true, requiredMatchers: {}, filterExternalLabels: false, chunkedReadLimitBytes: responseBytesMax }
    void this.#remote.apply([{ ...endpoint, ...everything }], [])
  }

  /** Never returns a part. Throws TOO_LARGE beyond the bounds, and UNAVAILABLE. */
  async read({ matchers, startMs, endMs }: ReadQuery, signal: Cancellation): Promise<readonly SeriesColumns[]> {
    if (this.count >= this.max) throw new PromhiveError('TOO_LARGE', `the trial has read its ${this.max} samples: raise --max-samples`)
    const parts = partsOf(matchers, this.external)
    const { series, warnings } = await this.#remote.read(
      parts.map((part) => ({ matchers: part.matchers, startMs, endMs, stepMs: 0 })),
      signal,
    )
    const [problem] = warnings
    if (problem !== undefined)
      throw problem.endsWith(tooLarge) ? new PromhiveError('TOO_LARGE', tooLarge) : new PromhiveError('UNAVAILABLE', problem)
    const found = parts.flatMap(({ added }, i) => series[i]!.map((one) => ({ ...one, labels: withoutPairs(one.labels, added) })))
    this.count += sampleCount(found)
    return found.filter(({ times }) => times.length > 0)
  }
}

const tooLarge = `a trial reads at most ${responseBytesMax >> 20} MiB for one selector`

export const hasCode = (thrown: unknown, ...codes: readonly PromhiveError['code'][]): boolean =>
  thrown instanceof PromhiveError && codes.includes(thrown.code)
export const sampleCount = (all: readonly SeriesColumns[]): number => all.reduce((sum, { times }) => sum + times.length, 0)

function partsOf(wanted: ReadQuery['matchers'], { externalLabels, storedExternal }: ExternalLabels) {
  const literal = wanted.map((one) =>
    one.kind === '=' && one.value !== '' && one.value === labelValue(externalLabels, one.name)
      ? { ...one, kind: '=~' as const, value: one.value.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&') }
      : one,
  )
  let parts = [{ matchers: literal, added: externalLabels }]
  for (const name of storedExternal)
    parts = parts.flatMap(({ matchers, added }) => [
      { matchers: [...matchers, equals(name, '')], added },
      { matchers: [...matchers, { name, kind: '!=' as const, value: '' }], added: withoutLabels(added, new Set([name])) },
    ])
  return parts
}

function withoutPairs(labels: Labels, pairs: Labels): Labels {
  return pairs.length === 0 ? labels : labelsFrom(labelPairs(labels).filter(([name, value]) => labelValue(pairs, name) !== value))
}
