// Requests of OpenTelemetry in JSON, as a collector sends them.

export type OtlpAttributes = Readonly<Record<string, unknown>>

const valueOf = (value: unknown): unknown => {
  if (typeof value === 'string') return { stringValue: value }
  if (typeof value === 'boolean') return { boolValue: value }
  if (typeof value === 'number') return Number.isInteger(value) ? { intValue: String(value) } : { doubleValue: value }
  if (Array.isArray(value)) return { arrayValue: { values: value.map(valueOf) } }
  return { kvlistValue: { values: attributes(value as OtlpAttributes) } }
}
export const attributes = (given: OtlpAttributes): unknown[] =>
  Object.entries(given).map(([key, value]) => ({ key, value: valueOf(value) }))

export const delta = 1
export const cumulative = 2

export const nanos = (ms: number): string => `${ms}000000`

export function requestOf(
  resource: OtlpAttributes,
  metrics: readonly unknown[],
  scope: unknown = { name: 'lib', version: '1', attributes: attributes({ lang: 'ts' }) },
): Uint8Array {
  const scopeMetrics = [{ scope, metrics, schemaUrl: 'https://schema' }]
  return new TextEncoder().encode(
    JSON.stringify({ resourceMetrics: [{ resource: { attributes: attributes(resource) }, scopeMetrics }] }),
  )
}
