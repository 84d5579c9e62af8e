// The headers of a scrape's request.
import { acceptHeader } from '../../../protocols/exposition/formats.ts'
import type { ScrapeFeatures, ScrapeOptions } from './options.ts'
import type { Target } from './target.ts'

export function requestHeaders(
  options: ScrapeOptions,
  target: Target,
  { userAgent, features }: Readonly<{ userAgent: string; features: ScrapeFeatures }>,
): Readonly<Record<string, string>> {
  const encodings = features.zstd ? 'zstd,gzip' : 'gzip'
  return {
    accept: acceptHeader(options.scrapeProtocols, options.metricNameEscapingScheme),
    'accept-encoding': options.enableCompression ? encodings : 'identity',
    'user-agent': userAgent,
    'x-prometheus-scrape-timeout-seconds': String(target.timeoutMs / 1000),
  }
}
