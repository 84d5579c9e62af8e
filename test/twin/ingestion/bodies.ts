// Writes metric families in the three exposition formats, without the writers of Promhive.
import { encodeFamilies, protoTypes, type ProtoFamily } from '../../support/metric-family.ts'

export const contentTypes = {
  text: 'text/plain; version=0.0.4',
  openmetrics: 'application/openmetrics-text; version=1.0.0',
  protobuf: 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
}
export type Format = keyof typeof contentTypes

const number = (value: number): string =>
  String(value)
    .replace(/^Infinity/, '+Inf')
    .replace('Infinity', 'Inf')
const pairs = (labels): string[] => Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)

export function bodyOf(families: readonly ProtoFamily[], format: Format): Buffer {
  if (format === 'protobuf') return Buffer.from(encodeFamilies(families))
  const isOpen = format === 'openmetrics'
  return Buffer.from(
    [...families.flatMap((family) => familyLines(family, isOpen)), ...(isOpen ? ['# EOF'] : []), ''].join('\n'),
  )
}

function familyLines({ name, help, unit, type, metrics }: ProtoFamily, isOpen: boolean): string[] {
  const family = isOpen && type === protoTypes.counter ? name.replace(/_total$/, '') : name
  const typeName = ['counter', 'gauge', 'summary', isOpen ? 'unknown' : 'untyped', 'histogram'][type]
  const lines = [
    `# HELP ${family} ${help}`,
    `# TYPE ${family} ${typeName}`,
    ...(isOpen && unit ? [`# UNIT ${family} ${unit}`] : []),
  ]
  const time = (ms?: number): string => (ms === undefined ? '' : ` ${isOpen ? ms / 1000 : ms}`)
  for (const metric of metrics) {
    const add = (series: string, value: number, more = {}, exemplar?): void => {
      const tail =
        isOpen && exemplar
          ? ` # {${pairs(exemplar.labels).join()}} ${number(exemplar.value)}${time(exemplar.timeMs)}`
          : ''
      lines.push(
        `${series}{${pairs({ ...metric.labels, ...more }).join()}} ${number(value)}${time(metric.timeMs)}${tail}`,
      )
    }
    const { summary, histogram, startMs } = metric
    for (const [quantile, value] of summary?.quantiles ?? []) add(name, value, { quantile: number(quantile) })
    for (const { upperBound, count, exemplar } of histogram?.buckets ?? [])
      add(`${name}_bucket`, count, { le: number(upperBound) }, exemplar)
    if (summary ?? histogram) for (const part of ['count', 'sum']) add(`${name}_${part}`, (summary ?? histogram)[part])
    else add(name, metric.value, {}, metric.exemplar)
    if (isOpen && startMs !== undefined) add(`${family}_created`, startMs / 1000)
  }
  return lines
}
