// What a module tells its operator: metrics and log lines.
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'

/** The value of each series, by its name without `prefix` and its label values: `requests_total GET 200`. */
export async function metricValues(registry: MetricsRegistry, prefix = ''): Promise<Record<string, number>> {
  const keyOf = (name, { suffix, labels }) =>
    [name.replace(prefix, '') + suffix, ...labels.filter((_, i) => i % 2 === 1)].join(' ')
  const families = await registry.gather()
  return Object.fromEntries(
    families.flatMap(({ name, samples }) => samples.map((sample) => [keyOf(name, sample), sample.value])),
  )
}

/** Adds the level, the message and the fields of each line to `lines`. */
export function loggerInto(lines: object[]): Logger {
  const at = (level) => (fields, message) => void lines.push({ level, message, ...fields })
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), child: () => loggerInto(lines) }
}
