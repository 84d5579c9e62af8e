// Limits of --enable-feature=query-cost. A request may only lower the limits of the configuration.
import { PromhiveError } from '../../core/base/errors.ts'
import { printGoDuration } from '../../core/model/go-duration.ts'

/** 0 = no limit. */
export type CostLimits = Readonly<{ seriesMax: number; samplesReadMax: number; durationMaxMs: number }>

export const noCostLimits: CostLimits = { seriesMax: 0, samplesReadMax: 0, durationMaxMs: 0 }

/**
 * The limits of one query. If the configuration does not limit the duration, --query.timeout is the limit.
 * @throws PromhiveError BAD_REQUEST if the request asks for more than the configuration allows.
 */
export function lowerLimits(ceilings: CostLimits, asked: CostLimits, timeoutMs: number): CostLimits {
  const longestMs = ceilings.durationMaxMs > 0 ? ceilings.durationMaxMs : timeoutMs
  return {
    seriesMax: lower('max_series', asked.seriesMax, ceilings.seriesMax, String),
    samplesReadMax: lower('max_samples_read', asked.samplesReadMax, ceilings.samplesReadMax, String),
    durationMaxMs: lower('max_query_duration', asked.durationMaxMs, longestMs, printGoDuration),
  }
}

function lower(name: string, asked: number, ceiling: number, print: (value: number) => string): number {
  if (asked === 0) return ceiling
  if (ceiling === 0 || asked <= ceiling) return asked
  throw new PromhiveError(
    'BAD_REQUEST',
    `requested ${name} of ${print(asked)} exceeds the server limit of ${print(ceiling)}`,
  )
}
