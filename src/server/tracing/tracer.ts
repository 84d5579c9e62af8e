// Creates spans, and decides which traces are recorded. A trace that a caller passes in its `traceparent` header is
// recorded if the header's "sampled" flag is set. Traces that begin here are sampled at random, with `fraction`.
import type { Span, SpanAttributes, SpanKind, Tracer } from '../../core/base/span.ts'
import type { EndedSpan } from '../../../protocols/otlp/spans.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Random } from '../../core/ports/random.ts'

export type TracerDependencies = Readonly<{
  clock: Clock
  random: Random
  /** Share of recorded traces among those that begin here: 0 none, 1 all. */
  fraction: number
  /** Called with each span that has ended. */
  ended: (span: EndedSpan) => void
}>

/** Longer values are cut, because a query may have a megabyte. */
const valueCharactersMax = 8_192
const traceIdBytes = 16
const spanIdBytes = 8
/** The parent id of the first span of a trace. */
const noParentId = ''
/** The bit in the flags of `traceparent` that says that the caller records the trace. */
const sampledFlag = 1

/** An id of only zeros is invalid. */
const isValidId = (id: string): boolean => /[^0]/.test(id)

export class RecordingTracer implements Tracer {
  readonly isOn = true
  readonly #deps: TracerDependencies
  constructor(deps: TracerDependencies) {
    this.#deps = deps
  }

  begin(name: string, kind: SpanKind, attributes: SpanAttributes = {}, traceparent = ''): Span | null {
    const { random, fraction } = this.#deps
    const [, traceId = '', parentId = '', flags = ''] = traceparentPattern.exec(traceparent) ?? []
    const continuesTrace = isValidId(traceId) && isValidId(parentId)
    if (continuesTrace) {
      const isSampled = (Number.parseInt(flags, 16) & sampledFlag) !== 0
      return isSampled ? new RecordedSpan(this.#trace(traceId), parentId, name, kind, attributes) : null
    }

    if (!random.chance(fraction)) return null
    return new RecordedSpan(this.#trace(hexId(random, traceIdBytes)), noParentId, name, kind, attributes)
  }

  #trace(id: string): Trace {
    const { clock } = this.#deps
    return { deps: this.#deps, id, epochMs: clock.nowMs() - clock.monotonicMs() }
  }
}

/** The `traceparent` header: version 00, trace id, parent id, flags. Source: W3C Trace Context, 3.2. */
const traceparentPattern = /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/

function hexId(random: Random, bytes: number): string {
  return Buffer.from(random.bytes(bytes)).toString('hex')
}

/** What the spans of a trace have in common. */
type Trace = Readonly<{
  deps: TracerDependencies
  id: string
  /**
   * Wall time at which the monotonic clock was 0.
   * It is the same for all spans, so that they fit together even if the wall clock is changed.
   */
  epochMs: number
}>

class RecordedSpan implements Span {
  readonly id: string
  readonly #trace: Trace
  readonly #parentId: string
  readonly #name: string
  readonly #kind: SpanKind
  readonly #startMs: number
  readonly #attributes: Record<string, SpanAttributes[string]>
  #hasEnded = false

  constructor(
    trace: Trace,
    parentId: string,
    name: string,
    kind: SpanKind,
    attributes: SpanAttributes,
    startMs?: number,
  ) {
    this.#trace = trace
    this.id = hexId(trace.deps.random, spanIdBytes)
    this.#parentId = parentId
    this.#name = name
    this.#kind = kind
    this.#startMs = startMs ?? trace.deps.clock.monotonicMs()
    this.#attributes = { ...attributes }
  }

  get traceId(): string {
    return this.#trace.id
  }

  get traceparent(): string {
    return `00-${this.traceId}-${this.id}-01`
  }

  set(attributes: SpanAttributes): void {
    Object.assign(this.#attributes, attributes)
  }

  child(name: string, kind: SpanKind = 'internal', attributes: SpanAttributes = {}): Span {
    return new RecordedSpan(this.#trace, this.id, name, kind, attributes)
  }

  /** Adds a child span that has already ended. The times are those of the monotonic clock. */
  past(name: string, startMs: number, endMs: number, attributes: SpanAttributes = {}): Span {
    const span = new RecordedSpan(this.#trace, this.id, name, 'internal', attributes, startMs)
    span.#finish(endMs, null)
    return span
  }

  end(error: string | null = null): void {
    this.#finish(this.#trace.deps.clock.monotonicMs(), error)
  }

  #finish(endMs: number, error: string | null): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    const { epochMs, deps } = this.#trace
    deps.ended({
      traceId: this.traceId,
      id: this.id,
      parentId: this.#parentId,
      name: shortened(this.#name),
      kind: this.#kind,
      startNs: nanoseconds(epochMs + this.#startMs),
      endNs: nanoseconds(epochMs + endMs),
      attributes: Object.fromEntries(
        Object.entries(this.#attributes).map(([name, value]) => [
          name,
          typeof value === 'string' ? shortened(value) : value,
        ]),
      ),
      error: error === null ? null : shortened(error),
    })
  }
}

function shortened(text: string): string {
  return text.length <= valueCharactersMax ? text : text.slice(0, valueCharactersMax).toWellFormed()
}

function nanoseconds(ms: number): bigint {
  const wholeMs = Math.floor(ms)
  return BigInt(wholeMs) * 1_000_000n + BigInt(Math.round((ms - wholeMs) * 1e6))
}
