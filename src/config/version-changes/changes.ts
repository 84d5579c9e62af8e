// The changes since Prometheus 2.42 that a move to Promhive brings with it, as an upgrade to Prometheus 3 would, and
// their remedies.
// Source: prometheus docs/migration.md and CHANGELOG.md.

export type VersionChange = Readonly<{
  /** The first version of Prometheus that behaves like Promhive. */
  since: readonly [major: number, minor: number]
  /** Continues the sentence "Since Prometheus 3.0, …". */
  what: string
  remedy: string
}>

/**
 * The last sentence of each remedy that adds a setting which an older Prometheus rejects. If that Prometheus read the
 * changed file, it would fail at its next reload or start.
 */
const useCopyAdvice = 'Do that in a copy of the configuration, because an older Prometheus refuses the setting.'

export const versionChanges = {
  utf8Names: {
    since: [3, 0],
    what: 'a target may send names with dots and other UTF-8 characters instead of underscores',
    remedy: `To keep the old names, set "metric_name_escaping_scheme: underscores" under "global". ${useCopyAdvice}`,
  },
  nativeHistograms: {
    since: [3, 9],
    what: '--enable-feature=native-histograms has no effect, so native histograms are not scraped',
    remedy: `Set "scrape_native_histograms: true" under "global". ${useCopyAdvice}`,
  },
  classicHistograms: {
    since: [3, 0],
    what: 'scrape_classic_histograms has another name',
    remedy: `Rename it to always_scrape_classic_histograms. ${useCopyAdvice}`,
  },
  bounds: {
    since: [3, 0],
    what: 'scrapes store the labels le and quantile as floats, such as "1.0" for "1"',
    remedy: 'Match both spellings in rules, panels and relabeling, as in le=~"1(\\\\.0)?".',
  },
  contentType: {
    since: [3, 0],
    what: 'a scrape fails unless the target sends a known Content-Type',
    remedy: `Set "fallback_scrape_protocol: PrometheusText0.0.4" in the job. ${useCopyAdvice}`,
  },
  defaultPort: {
    since: [3, 0],
    what: 'the port 80 or 443 is not added to the instance of a target',
    remedy: 'To keep the instance, add the port to the address of the target.',
  },
  externalLabels: {
    since: [3, 0],
    what: '$NAME in an external label is replaced by the environment variable',
    remedy: 'Write $$ for a dollar sign, in a copy of the configuration: Prometheus 2 would keep both signs.',
  },
  alertmanagerV1: {
    since: [3, 0],
    what: 'version 1 of the API of Alertmanager is not supported',
    remedy: 'Set "api_version: v2", which needs Alertmanager 0.16 or newer.',
  },
  remoteWriteHttp2: {
    since: [3, 0],
    what: 'remote write uses HTTP/1.1 by default',
    remedy: 'If the receiver needs HTTP/2, set "enable_http2: true" in its section.',
  },
  agentFeature: {
    since: [3, 0],
    what: '--enable-feature=agent has no effect',
    remedy: 'Use --agent.',
  },
  remoteWriteFeature: {
    since: [3, 0],
    what: '--enable-feature=remote-write-receiver has no effect, so remote writes are refused',
    remedy: 'Use --web.enable-remote-write-receiver.',
  },
  otlpFeature: {
    since: [3, 0],
    what: '--enable-feature=otlp-write-receiver has no effect, so OTLP is refused',
    remedy: 'Use --web.enable-otlp-receiver.',
  },
  holtWinters: {
    since: [3, 0],
    what: 'holt_winters is named double_exponential_smoothing',
    remedy: 'Rename the function in a copy of the file, and add --enable-feature=promql-experimental-functions.',
  },
  openRanges: {
    since: [3, 0],
    what: 'a range and the lookback exclude a sample exactly at their start',
    remedy: 'If the query needs that sample, make the range longer, as in [2m:1m] for [1m:1m].',
  },
  lineBreaks: {
    since: [3, 0],
    what: 'a dot in a regular expression also matches a line break',
    remedy: 'To exclude line breaks, write [^\\n] for the dot.',
  },
  extrapolation: {
    since: [2, 51],
    what: 'rate and increase extrapolate less far before the first sample of a counter',
    remedy: 'Only new series are affected. Check thresholds that must catch their first increase.',
  },
} as const satisfies Record<string, VersionChange>

export type VersionChangeId = keyof typeof versionChanges

/**
 * False for a version that cannot be parsed, because comparisons with NaN are false.
 * @param version as Prometheus reports it, such as 2.42.0+ds.
 */
export function isBefore(version: string, major: number, minor = 0): boolean {
  const [actualMajor = NaN, actualMinor = NaN] = version.split('.').map(Number)
  return actualMajor < major || (actualMajor === major && actualMinor < minor)
}

/** Whether this version of Prometheus still has the old behaviour. */
export function predates(version: string, id: VersionChangeId): boolean {
  const [major, minor] = versionChanges[id].since
  return isBefore(version, major, minor)
}

/** Both texts are whole sentences. */
export function describeChange(id: VersionChangeId): Readonly<{ detail: string; remedy: string }> {
  const { since, what, remedy } = versionChanges[id]
  return { detail: `Since Prometheus ${since.join('.')}, ${what}.`, remedy }
}
