// Writes lists of samples as an exposition: Promhive's own /metrics, in the text format and in OpenMetrics. text-writer.ts writes the
// metrics of programs that use the library; src/api/prometheus/federate.ts writes federation's responses.
import { appendAll } from '../../src/base/append-all.ts'
import { ByteWriter } from '../../src/base/bytes.ts'
import type { MetricFamily, MetricSample } from '../../src/base/metrics.ts'
import { isLegacyLabelName } from '../../src/model/labels.ts'
import { formatFloatG } from '../../src/model/number-text.ts'
import { negotiate } from './negotiation.ts'
import { printBoundLabel } from './numbers.ts'
import { escapeHelp, escapeValue, putText } from './text-writer.ts'

export type WrittenFormat = 'text' | 'openmetrics'

export const writtenContentTypes: Readonly<Record<WrittenFormat, string>> = {
  text: 'text/plain; version=0.0.4; charset=utf-8; escaping=underscores',
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8; escaping=underscores',
}

/** The format that the client's Accept header prefers; OpenMetrics only if the header names it. */
export function writtenFormat(accept: string): WrittenFormat {
  return negotiate(accept, ['text', 'openmetrics'])
}

/** Writes families with the same name as one, with the samples of both. */
export function writeFamilies(families: readonly MetricFamily[], format: WrittenFormat): Uint8Array {
  const merged = new Map<string, { family: MetricFamily; samples: MetricSample[] }>()
  for (const family of families) {
    const known = merged.get(family.name)
    if (known === undefined) merged.set(family.name, { family, samples: family.samples.slice() })
    else appendAll(known.samples, family.samples)
  }
  const openMetrics = format === 'openmetrics'
  const out = new ByteWriter(64 << 10)
  for (const { family, samples } of merged.values()) {
    if (samples.length === 0) continue
    // OpenMetrics names a counter's family without the suffix of its samples
    const total = openMetrics && family.kind === 'counter'
    const name = total ? family.name.replace(/_total$/, '') : family.name
    putText(out, `# HELP ${name} ${escapeHelp(family.help, openMetrics)}\n# TYPE ${name} ${family.kind}\n`)
    for (const sample of samples) {
      putText(out, `${name}${total ? '_total' : sample.suffix}`)
      putLabels(out, sample.labels, openMetrics)
      putText(out, ` ${openMetrics ? printBoundLabel(sample.value) : formatFloatG(sample.value)}\n`)
    }
  }
  if (openMetrics) putText(out, '# EOF\n')
  return out.written()
}

function putLabels(out: ByteWriter, labels: readonly string[], openMetrics: boolean): void {
  if (labels.length === 0) return
  const parts: string[] = []
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    const value = labels[i + 1]!
    const bound = openMetrics && (name === 'le' || name === 'quantile') && Number.isFinite(Number(value))
    parts.push(pair(name, bound ? printBoundLabel(Number(value)) : value))
  }
  putText(out, `{${parts.join(',')}}`)
}

function pair(name: string, value: string): string {
  return `${isLegacyLabelName(name) ? name : quoted(name)}="${escapeValue(value)}"`
}

function quoted(name: string): string {
  return `"${escapeValue(name)}"`
}
