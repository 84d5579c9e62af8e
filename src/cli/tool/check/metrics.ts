// `check metrics`: parses an exposition from standard input, lints it, and counts its series.
// Source: prometheus cmd/promtool. In addition, OpenMetrics is checked strictly against its specification.
import { checkOpenMetrics } from '../../../../protocols/exposition/openmetrics-strict.ts'
import { checkText } from '../../../../protocols/exposition/text-strict.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { largest } from '../../../core/base/extremes.ts'
import { exitCodes } from './io.ts'
import type { CheckIo, ExitCode } from './io.ts'
import { readFamilies } from '../../../../protocols/exposition/lint-families.ts'
import type { MetricFamily } from '../../../../protocols/exposition/lint-families.ts'
import { lintMetrics } from '../../../../protocols/exposition/lint.ts'

export type CheckMetricsOptions = Readonly<{
  /** Whether to print the number of series of each metric. */
  extended: boolean
  lint: 'all' | 'none'
  /** auto: OpenMetrics if there is a `# EOF` line, otherwise the text format. */
  format: 'auto' | 'text' | 'openmetrics'
}>

const lineFeed = 0x0a
/** The number of spaces after the widest cell of a column. */
const columnGap = 4

export async function checkMetrics(options: CheckMetricsOptions, io: CheckIo): Promise<ExitCode> {
  if (!options.extended && options.lint === 'none') {
    io.printError('error: at least one of --extended or linting must be enabled')
    io.printError('Use --extended for cardinality analysis, or remove --lint=none to enable linting')
    return exitCodes.failure
  }

  const body = await io.readStdin()
  const isOpenMetrics =
    options.format === 'openmetrics' ||
    (options.format === 'auto' && /^# EOF/m.test(new TextDecoder('latin1').decode(body)))

  let families: MetricFamily[]
  try {
    if (isOpenMetrics) {
      const problems = checkOpenMetrics(body)
      for (const { line, message } of problems)
        io.printError(`error while linting: OpenMetrics, line ${line}: ${message}`)
      if (problems.length > 0) return exitCodes.failure
    } else if (body.length > 0 && body.at(-1) !== lineFeed) {
      io.printError(
        'error while linting: text format parsing error: unexpected end of input, the last line must end with a line feed',
      )
      return exitCodes.failure
    }

    const problem = isOpenMetrics ? null : checkText(body)
    if (problem !== null) {
      io.printError(`error while linting: text format parsing error in line ${problem.line}: ${problem.message}`)
      return exitCodes.failure
    }
    families = readFamilies(body, isOpenMetrics ? 'openmetrics' : 'text')
  } catch (thrown) {
    io.printError(`error while linting: ${messageOf(thrown)}`)
    return exitCodes.failure
  }

  const problems = options.lint === 'none' ? [] : lintMetrics(families)
  for (const { metric, text } of problems) io.printError(`${metric} ${text}`)
  if (options.extended) printCardinality(families, io)
  return problems.length > 0 ? exitCodes.lint : exitCodes.success
}

function printCardinality(families: readonly MetricFamily[], io: CheckIo): void {
  const rows = families
    .map((family) => ({ name: family.name, series: seriesOf(family) }))
    .sort((a, b) => b.series - a.series || (a.name < b.name ? -1 : 1))
  const total = rows.reduce((sum, { series }) => sum + series, 0)

  const header = ['Metric', 'Cardinality', 'Percentage']
  const cells = [
    header,
    ...rows.map(({ name, series }) => [name, String(series), `${((series / total) * 100).toFixed(2)}%`]),
    ['Total', String(total), '100%'],
  ]
  const widths = header.map((_, column) => largest(cells.map((row) => row[column]!.length)) + columnGap)
  for (const row of cells) io.print(row.map((cell, column) => cell.padEnd(widths[column]!)).join(''))
}

/** Like promtool, assumes that all metrics of a family have as many buckets or quantiles (`parts`) as the first. */
function seriesOf({ type, metrics, parts }: MetricFamily): number {
  if (type !== 'histogram' && type !== 'summary') return metrics.length

  const [bucketsOrQuantiles = 0] = parts
  const sumAndCount = 2
  return metrics.length * (bucketsOrQuantiles + sumAndCount)
}
