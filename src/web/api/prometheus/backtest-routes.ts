// Backtests: what alerting rules would have done in the past, and unit tests made from that. Neither changes anything.
import type { Backtest } from '../../../../protocols/http/backtest.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { backtestLimits } from '../../../core/base/limits.ts'
import { parsingCosts } from '../../../core/base/memory/text-cost.ts'
import type { Scope } from '../../../core/model/scope.ts'
import { success } from '../edge/envelope.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import { invalidParameter, requiredTime, optionalTime } from './parameters.ts'
import { type EdgeOf, originOf, type RequestOrigin } from './prometheus-edge.ts'
import { expansionBytes } from '../../../core/base/memory/regex-size.ts'

export type BacktestRequest = Readonly<{
  /** The text of a rule file. */
  rules: string
  /** Restricts all queries, and the alerts that are routed (scoped-backend.ts). */
  scope?: Scope
  /** Who has sent the request, for the query log and the costs of queries. */
  origin: RequestOrigin
}>

export interface BacktestBackend {
  run(
    request: BacktestRequest,
    range: Readonly<{ startMs: number; endMs: number }>,
    signal: Cancellation,
  ): Promise<Backtest>
  /**
   * Returns a file for `promtool test rules` about the first alerting rule, with the stored samples that made it fire.
   * @param firing a time at which the rule began to fire, and a selector such as `{instance="a"}` for the alert.
   */
  unitTest(
    request: BacktestRequest,
    firing: Readonly<{ atMs: number; alert: string }>,
    signal: Cancellation,
  ): Promise<string>
}

export function backtestRoutes(edge: EdgeOf<Readonly<{ backtests: BacktestBackend }>>): Route[] {
  const { backend, clock } = edge
  const routeDefaults = {
    methods: ['GET', 'POST'],
    readsOnly: true,
    right: 'read',
    forTenants: true,
    api: true,
    serverOnly: true,
  } as const

  const readBacktestRequest = async (request: ApiRequest): Promise<BacktestRequest> => {
    const rules = request.form.first('rules')
    const { rulesBytesMax } = backtestLimits
    if (Buffer.byteLength(rules) > rulesBytesMax)
      throw new PromhiveError(
        'TOO_LARGE',
        `cannot backtest more than ${rulesBytesMax >> 10} KiB of rules: use promhive tool backtest`,
      )
    // Reserves memory for parsing the YAML, and for compiling its regular expressions
    await request.memory.acquireParsed(Buffer.from(rules), parsingCosts.yaml)
    await request.memory.acquire(expansionBytes(rules))
    return { rules, origin: originOf(edge, request) }
  }

  return [
    {
      ...routeDefaults,
      path: '/api/promhive/backtest',
      handler: async (request) => {
        const startMs = requiredTime(request.form, 'start')
        const requestedEndMs = optionalTime(request.form, 'end', Infinity)
        const endMs = Math.min(requestedEndMs, clock.nowMs())
        if (endMs <= startMs) throw invalidParameter('start', 'must be before the end, and in the past')
        const backtest = await readBacktestRequest(request)
        return success(await backend.backtests.run(backtest, { startMs, endMs }, request.cancellation))
      },
    },
    {
      ...routeDefaults,
      path: '/api/promhive/backtest/unit_test',
      handler: async (request) => {
        const firing = { atMs: requiredTime(request.form, 'time'), alert: request.form.first('alert') }
        const backtest = await readBacktestRequest(request)
        return success(await backend.backtests.unitTest(backtest, firing, request.cancellation))
      },
    },
  ]
}
