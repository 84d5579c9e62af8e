// Sets up the tracing of a server with what is specific to Node (gzip, the runtime's version), and counts its spans.
import { promisify } from 'node:util'
import type { Logger } from '../core/base/logger.ts'
import type { MetricsRegistry } from '../core/base/metrics.ts'
import type { Clock } from '../core/ports/clock.ts'
import type { Http } from '../core/ports/http.ts'
import type { Random } from '../core/ports/random.ts'
import { Tracing } from './tracing/tracing.ts'

export type ProgramDependencies = Readonly<{
  clock: Clock
  random: Random
  http: Http
  metrics: MetricsRegistry
  logger: Logger
}>

/** @param name value of `service.name` in its spans. */
export function openTracing(
  name: string,
  version: string,
  { metrics, logger, ...ports }: ProgramDependencies,
): Tracing {
  const spans = metrics.counter(
    'promhive_tracing_spans_total',
    'Spans that a collector accepted, and those that were dropped.',
    ['outcome'],
  )
  return new Tracing({
    ...ports,
    logger: logger.child({ component: 'tracing' }),
    counts: { sent: (count) => spans.labels('sent').inc(count), lost: (count) => spans.labels('lost').inc(count) },
    resource: {
      'service.name': name,
      'service.version': version,
      'process.runtime.name': 'nodejs',
      'process.runtime.version': process.versions.node,
    },
    gzip: (bytes) => {
      const { gzip } = process.getBuiltinModule('node:zlib')
      return promisify<Uint8Array, Buffer>(gzip)(bytes)
    },
  })
}
