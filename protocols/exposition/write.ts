// Writes lists of samples as an exposition: Promhive's own /metrics, in the text format and in OpenMetrics.
// text-writer.ts writes the metrics of programs that use the library; src/web/api/prometheus/federate.ts writes
// federation's responses.
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import type { MetricFamily } from '../../src/core/base/metrics.ts'
import { isLegacyLabelName, labelsEqual } from '../../src/core/model/labels.ts'
import { formatFloatG } from '../../src/core/model/number-text.ts'
import { negotiate } from './negotiation.ts'
import { printBoundLabel } from './numbers.ts'
import { escapeHelp, escapeValue } from './text-writer.ts'

export type WrittenFormat = 'text' | 'openmetrics'

export const writtenContentTypes: Readonly<Record<WrittenFormat, string>> = {
  text: 'text/plain; version=0.0.4; charset=utf-8; escaping=underscores',
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8; escaping=underscores',
}

/** The format that the client's Accept header prefers; OpenMetrics only if the header names it. */
export function writtenFormat(accept: string): WrittenFormat {
  return negotiate(accept, ['text', 'openmetrics'])
}

/** A cached line of a sample. `start` is the text before the value, and `text` the whole line. */
type Line = {
  readonly suffix: string
  readonly labels: readonly string[]
  readonly start: string
  value: number
  text: string
}
/** `head` is the text of the HELP and TYPE lines. */
type WrittenFamily = Readonly<{ help: string; kind: string; head: string; lines: Line[] }>

/** Writes families with the same name as one, with the samples of both. */
export function writeFamilies(families: readonly MetricFamily[], format: WrittenFormat): Uint8Array {
  return new FamilyWriter().write(families, format)
}

/**
 * Like `writeFamilies`, for writing the same metrics repeatedly. It caches the lines of the last exposition, because
 * few of them change.
 */
export class FamilyWriter {
  #format: WrittenFormat = 'text'
  #families = new Map<string, WrittenFamily>()

  write(families: readonly MetricFamily[], format: WrittenFormat): Uint8Array {
    const previousFamilies = format === this.#format ? this.#families : null
    this.#format = format
    this.#families = new Map()
    const openMetrics = format === 'openmetrics'
    const texts: string[] = []
    for (const family of mergeByName(families)) {
      if (family.samples.length === 0) continue
      const written = updateLines(previousFamilies?.get(family.name), family, openMetrics)
      this.#families.set(family.name, written)
      texts.push(written.head)
      for (const { text } of written.lines) texts.push(text)
    }
    if (openMetrics) texts.push('# EOF\n')
    return utf8Bytes(texts.join(''))
  }
}

function mergeByName(families: readonly MetricFamily[]): Iterable<MetricFamily> {
  const byName = new Map<string, MetricFamily>()
  for (const family of families) {
    const earlier = byName.get(family.name)
    byName.set(
      family.name,
      earlier === undefined ? family : { ...earlier, samples: earlier.samples.concat(family.samples) },
    )
  }
  return byName.values()
}

/** Returns the lines of a family. `cached` has its lines of the last exposition, which are changed in place. */
function updateLines(cached: WrittenFamily | undefined, family: MetricFamily, openMetrics: boolean): WrittenFamily {
  const { help, kind, samples } = family
  // OpenMetrics names a counter's family without the suffix of its samples
  const isTotal = openMetrics && kind === 'counter'
  const name = isTotal ? family.name.replace(/_total$/, '') : family.name
  const hasSameHead = cached?.help === help && cached.kind === kind
  const written = hasSameHead
    ? cached
    : { help, kind, head: `# HELP ${name} ${escapeHelp(help, openMetrics)}\n# TYPE ${name} ${kind}\n`, lines: [] }

  const { lines } = written
  for (let i = 0; i < samples.length; i++) {
    const { suffix, labels, value } = samples[i]!
    let line = lines[i]
    if (line?.suffix !== suffix || !labelsEqual(line.labels, labels)) {
      const start = `${name}${isTotal ? '_total' : suffix}${printLabels(labels, openMetrics)} `
      line = { suffix, labels, start, value, text: '' }
      lines[i] = line
    } else if (Object.is(line.value, value)) continue
    line.value = value
    // OpenMetrics prints values like bounds: 1 is `1.0`
    line.text = `${line.start}${openMetrics ? printBoundLabel(value) : formatFloatG(value)}\n`
  }
  lines.length = samples.length
  return written
}

function printLabels(labels: readonly string[], openMetrics: boolean): string {
  if (labels.length === 0) return ''
  const parts: string[] = []
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    const value = labels[i + 1]!
    const isBound = name === 'le' || name === 'quantile'
    const needsCanonicalForm = openMetrics && isBound && Number.isFinite(Number(value))
    parts.push(printLabel(name, needsCanonicalForm ? printBoundLabel(Number(value)) : value))
  }
  return `{${parts.join(',')}}`
}

function printLabel(name: string, value: string): string {
  return `${isLegacyLabelName(name) ? name : quoted(name)}="${escapeValue(value)}"`
}

function quoted(name: string): string {
  return `"${escapeValue(name)}"`
}
