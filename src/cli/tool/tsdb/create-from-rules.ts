// `tsdb create-blocks-from rules`: reads the rule files, and asks a server for the results.
import type { WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import { printProblem } from '../../../core/schema/problem.ts'
import type { ConfigProblem } from '../../../core/schema/problem.ts'
import { readText } from '../../../config/config-files.ts'
import { parseRuleFile } from '../../../config/rule-files.ts'
import { labelsFromObject } from '../../../core/model/labels.ts'
import { parseGoFloat } from '../../../core/model/number-text.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import type { RuleGroup } from '../../../alerting/rules/options.ts'
import { ApiClient, readNamedTime, secondsText } from '../api-client.ts'
import { timeMistake } from '../time-flags.ts'
import { exitCodes, type ExitCode } from '../check/io.ts'
import { ruleChecks } from '../../../server/prometheus/rule-checks.ts'
import { newUlid, progressOf, toolPorts, type ToolIo } from '../tool-io.ts'
import { createBlocksFromRules, type CreateRulesIo } from './create-rules.ts'
import { checkAgainstRetention } from './retention-check.ts'

/** Without --end, the range ends this long before now. */
const defaultEndAgeMs = 3 * hourMs

export type CreateFromRulesOptions = Readonly<{
  url: string
  httpConfigFile: string
  /** Unix seconds or RFC 3339. The end '' means three hours ago. */
  start: string
  end: string
  outputDir: string
  /** Milliseconds. */
  evalInterval: number
  quiet: boolean
  force: boolean
  /** The longest block to write; 0 for the default. */
  maxBlockMs: number
  /** If set, `maxBlockMs` is not rounded to one of the block lengths that Prometheus uses. */
  allowsIncompatibleDuration?: boolean
  features: PromqlFeatures
}>

/** Throws PromhiveError with the message that promtool prints. */
export async function createFromRules(
  files: readonly string[],
  options: CreateFromRulesOptions,
  io: ToolIo,
): Promise<ExitCode> {
  const nowMs = toolPorts.clock.nowMs()
  // promtool accepts such times, so they only get a warning
  for (const name of ['start', 'end'] as const) {
    const mistake = timeMistake(name, options[name], nowMs)
    if (mistake !== null) io.printError(`WARNING: ${mistake}`)
  }
  const endMs = options.end === '' ? nowMs - defaultEndAgeMs : readNamedTime('end', options.end)
  const startMs = readNamedTime('start', options.start)
  if (startMs >= endMs) throw new PromhiveError('BAD_REQUEST', 'start time is not before end time')

  const groups = files.flatMap((file) => readRuleGroups(file, options.features, io))
  checkAgainstRetention({ dataDirectory: options.outputDir, oldestMs: startMs, force: options.force }, io)

  const client = new ApiClient(
    { url: options.url, httpConfigFile: options.httpConfigFile, headers: {} },
    toolPorts.http,
    io,
  )
  try {
    const hasSucceeded = await createBlocksFromRules(
      groups,
      {
        outputDirectory: options.outputDir,
        quiet: options.quiet,
        maxBlockMs: options.maxBlockMs,
        allowsIncompatibleDuration: options.allowsIncompatibleDuration === true,
        startMs,
        endMs,
        evalIntervalMs: options.evalInterval,
      },
      {
        disk: toolPorts.disk,
        newUlid,
        print: io.print,
        printError: io.printError,
        queryRange: rangeQueries(client),
        progress: progressOf(io),
      },
    )
    return hasSucceeded ? exitCodes.success : exitCodes.failure
  } finally {
    await client.close()
  }
}

function readRuleGroups(file: string, features: PromqlFeatures, io: ToolIo): readonly RuleGroup[] {
  const readProblems: ConfigProblem[] = []
  const source = readText(file, io, readProblems)
  const { groups, problems } =
    source === null ? { groups: [], problems: readProblems } : parseRuleFile(source, file, ruleChecks(features))
  if (problems.length > 0)
    throw new PromhiveError('CONFIG_INVALID', `rule importer parse error: ${problems.map(printProblem).join('\n')}`)
  return groups
}

function rangeQueries(client: ApiClient): CreateRulesIo['queryRange'] {
  return async (expr, startMs, endMs, stepMs) => {
    const { data, warnings } = await client.request('POST', '/api/v1/query_range', [
      ['query', expr],
      ['start', secondsText(startMs)],
      ['end', secondsText(endMs)],
      ['step', secondsText(stepMs)],
      // Refuse a result from only a part of the samples, because it would be stored permanently
      ['partial_response', 'false'],
    ])
    const { resultType, result } = data as { resultType: string; result: readonly WireSeries[] }
    if (resultType !== 'matrix') throw new PromhiveError('UNAVAILABLE', `rule result is wrong type ${resultType}`)
    const series = result.map(({ metric, values = [], histograms = [] }) => ({
      labels: labelsFromObject(metric),
      times: Float64Array.from(values, ([seconds]) => Math.round(seconds * 1000)),
      values: Float64Array.from(values, ([, text]) => parseGoFloat(text) ?? NaN),
      hasHistograms: histograms.length > 0,
    }))
    return { series, warnings }
  }
}
