// Interfaces for traces. Only recorded work has a span. Everywhere else the span is null, which costs nothing.

export type SpanKind = 'internal' | 'server' | 'client'
export type SpanValue = string | number | boolean
export type SpanAttributes = Readonly<Record<string, SpanValue>>

/** A timed operation in a trace. */
export interface Span {
  /** 32 and 16 hexadecimal digits. */
  readonly traceId: string
  readonly id: string
  /** The header `traceparent`, with which the receiver of a request continues the trace. */
  readonly traceparent: string
  set(attributes: SpanAttributes): void
  /** Begins a span within this one. */
  child(name: string, kind?: SpanKind, attributes?: SpanAttributes): Span
  /** Adds a span that has already ended. Times are those of the monotonic clock. */
  past(name: string, startMs: number, endMs: number, attributes?: SpanAttributes): Span
  /** @param error the error message, or null. Only the first call counts. */
  end(error?: string | null): void
}

export interface Tracer {
  /** False if `begin` always returns null, so that its arguments need not be prepared. */
  readonly isOn: boolean
  /**
   * Begins a trace, or continues that of a caller.
   * @param traceparent the header of the caller, if there is one.
   * @returns null if the trace is not recorded.
   */
  begin(name: string, kind: SpanKind, attributes?: SpanAttributes, traceparent?: string): Span | null
}
