// `promhive tool chart-values`: converts values of the chart kube-prometheus-stack to those of Promhive's chart,
// and explains what has no counterpart.
import { convertValues } from '../../config/chart/convert.ts'
import { printValues, readValues } from '../../config/chart/helm-values.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { actedOnFlags } from '../../server/prometheus/settings.ts'
import { exitCodes } from './check/io.ts'
import type { ToolIo } from './tool-io.ts'

export function chartValues(file: string, io: ToolIo): number {
  const originalValues = readValues(decodeText(io.readFile(file)), file)
  // `actedOnFlags` are the flags that `promhive serve` supports. `lost` lists the values without a counterpart
  const { values, lost } = convertValues(originalValues, actedOnFlags)

  // A line break in a key would end the YAML comment that is printed here
  const comments = lost.map(({ path, why }) => `#   ${path}: ${why}`.replace(/[\p{Cc}\u2028\u2029]+/gu, ' '))
  if (lost.length > 0) io.print(['# Not taken over:', ...comments].join('\n'))
  io.write(printValues(values))
  return exitCodes.success
}
