// Switches the tracing of a program on or off, as the configuration says. The code for it is loaded only if it is on.
import type { Span, SpanAttributes, SpanKind, Tracer } from '../../core/base/span.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { TracingOptions } from '../../config/storage-config.ts'
import type { Random } from '../../core/ports/random.ts'
import type { ExporterDependencies, SpanExporter } from './exporter.ts'

export type TracingDependencies = ExporterDependencies & Readonly<{ random: Random }>

/** How long the remaining spans are sent at the end, as in Prometheus. */
const closeDeadlineMs = 5_000
const tracingOffJson = JSON.stringify(null)

export class Tracing implements Tracer {
  readonly #deps: TracingDependencies
  /** The applied options as JSON; undefined while `apply` is loading its modules, or after that has failed. */
  #appliedJson: string | undefined = tracingOffJson
  /** Counts calls of `close`, which cancel an `apply` that is still loading its modules. */
  #generation = 0
  #exporter: SpanExporter | null = null
  #tracer: Tracer | null = null

  constructor(deps: TracingDependencies) {
    this.#deps = deps
  }

  get isOn(): boolean {
    return this.#tracer !== null
  }

  begin(name: string, kind: SpanKind, attributes?: SpanAttributes, traceparent?: string): Span | null {
    return this.#tracer === null ? null : this.#tracer.begin(name, kind, attributes, traceparent)
  }

  /** Null switches tracing off. Spans of requests that are already running are then dropped. */
  async apply(options: TracingOptions | null): Promise<void> {
    const optionsJson = JSON.stringify(options)
    if (optionsJson === this.#appliedJson) return

    // Until the code is loaded, nothing counts as applied, so that the next reload repeats a failed attempt
    this.#appliedJson = options === null ? tracingOffJson : undefined
    void this.close() // a reload must not wait for an unreachable collector
    if (options === null) return

    const generation = this.#generation
    const [{ SpanExporter }, { RecordingTracer }] = await Promise.all([import('./exporter.ts'), import('./tracer.ts')])
    if (generation !== this.#generation) return

    this.#appliedJson = optionsJson
    const { clock, random, logger } = this.#deps
    const exporter = new SpanExporter(options, this.#deps)
    this.#exporter = exporter
    this.#tracer = new RecordingTracer({
      clock,
      random,
      fraction: options.samplingFraction,
      ended: (span) => exporter.add(span),
    })
    logger.info({ endpoint: redactUrl(options.endpoint), fraction: options.samplingFraction }, 'Traces are sent')
  }

  /** Sends the remaining spans. */
  async close(): Promise<void> {
    this.#generation++
    const exporter = this.#exporter
    this.#exporter = null
    this.#tracer = null
    await exporter?.close(closeDeadlineMs)
  }
}
