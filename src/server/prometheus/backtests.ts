// Runs backtests for the HTTP API: replays rules on past samples, to show which alerts and notifications they would
// have caused. Their queries count as a client's, for limits, memory and the query log.
import { isInHive } from './settings.ts'
import type { AlertmanagerConnection } from '../../../actors/notifier/notifier.ts'
import type { Backtest } from '../../../protocols/http/backtest.ts'
import type { BacktestBackend, BacktestRequest } from '../../web/api/prometheus/backtest-routes.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { backtestLimits } from '../../core/base/limits.ts'
import { failure, success } from '../../core/base/result.ts'
import { releasePages } from '../../core/base/memory/shared-pages.ts'
import { parseRuleFile } from '../../config/rule-files.ts'
import { labelsFrom } from '../../core/model/labels.ts'
import { parseMetricSelector } from '../../promql/parse/parse.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { diagnoseQuery } from './diagnosis-backend.ts'
import type { ReadDependencies } from './read-backend.ts'
import { ruleChecks } from './rule-checks.ts'
import { BacktestBudget } from '../../analysis/backtest/allowance.ts'
import { backtest, schedule, type BacktestedServer, type BacktestOptions } from '../../analysis/backtest/backtest.ts'
import type { Routing } from '../../analysis/backtest/notification-replay.ts'
import { runningRoutes } from '../../analysis/backtest/running-routes.ts'
import { decodeSeries, type Source } from '../../analysis/backtest/source.ts'
import { unitTest } from '../../analysis/backtest/unit-test.ts'
import { mergePairs } from '../../core/model/label-changes.ts'
import { tenantsOf } from '../../core/model/scope.ts'

export type BacktestDependencies = ReadDependencies &
  Readonly<{
    /** The label whose values are the tenants; '' if there are none. */
    scopeLabel: () => string
    /** Null unless the users of this server may read its embedded Alertmanager. */
    alertmanager: object | null
    /** Null without an embedded Alertmanager. */
    ownAlertmanagerConfig: () => Required<Pick<Routing, 'config' | 'saved' | 'tenancy'>> | null
    alertmanagerConnections: () => readonly AlertmanagerConnection[]
  }>

/** Alertmanagers of one cluster have the same routes, so only a few are tried. */
const alertmanagersTried = 3
const shownProblemsMax = 10

export class ServerBacktests implements BacktestBackend {
  readonly #deps: BacktestDependencies
  #runningCount = 0

  constructor(deps: BacktestDependencies) {
    this.#deps = deps
  }

  run(
    request: BacktestRequest,
    range: Readonly<{ startMs: number; endMs: number }>,
    signal: Cancellation,
  ): Promise<Backtest> {
    return this.#admit(request, signal, async (groups, server, allowance) => {
      const routing = await this.#fetchRouting(signal)
      return backtest(
        {
          groups: this.#withTenantLabel(groups, request),
          ...range,
          routing,
          scope: request.scope,
          evaluationsMax: backtestLimits.evaluationsMax,
        },
        server,
        allowance,
      )
    })
  }

  /**
   * Writes a unit test for the request's first alerting rule, from the samples around `atMs`. `alert` selects an alert
   * by its labels, and may be ''.
   */
  unitTest(
    request: BacktestRequest,
    { atMs, alert }: Readonly<{ atMs: number; alert: string }>,
    signal: Cancellation,
  ): Promise<string> {
    return this.#admit(request, signal, (groups, server, allowance) => {
      // `schedule` lists a group's alerting rules with their times of evaluation
      const [rule] = groups.flatMap((group) => schedule(group, { startMs: atMs, endMs: atMs }, server))
      if (rule === undefined)
        throw new PromhiveError('BAD_REQUEST', 'cannot write a unit test: there is no alerting rule')

      const matchers = alert === '' ? [] : parseMetricSelector(alert).matchers
      if (matchers === null || matchers.some(({ kind }) => kind !== '='))
        throw new PromhiveError('BAD_REQUEST', 'invalid parameter "alert": expected labels such as {instance="a"}')

      const labels = labelsFrom(matchers.map(({ name, value }) => [name, value]))
      return unitTest(rule, { atMs, labels }, server, allowance)
    })
  }

  /**
   * Adds the tenant's label to the groups, as saving them would. Alerts then have the label even if their expressions
   * drop it, and are routed by it.
   */
  #withTenantLabel(groups: readonly RuleGroup[], { scope }: BacktestRequest): readonly RuleGroup[] {
    const label = this.#deps.scopeLabel()
    const tenants = tenantsOf(scope?.matchers ?? [], label)
    const canSaveGroups = this.#deps.settings.flags['web.enable-config-api']
    if (tenants.length !== 1 || !canSaveGroups) return groups

    const tenant = tenants[0]!
    return groups.map((group) => ({ ...group, labels: mergePairs([label, tenant], group.labels) }))
  }

  /**
   * Parses the rules of a request, and runs the work unless too many backtests are running. The work gets this server's
   * settings and samples, and an allowance that limits its time and memory.
   */
  async #admit<T>(
    request: BacktestRequest,
    signal: Cancellation,
    work: (groups: readonly RuleGroup[], server: BacktestedServer, allowance: BacktestBudget) => Promise<T>,
  ): Promise<T> {
    const { settings, clock, loaded } = this.#deps
    const { flags, promql: features, externalUrl } = settings
    const { config, groups: configuredGroups } = loaded()
    if (this.#runningCount >= backtestLimits.concurrencyMax)
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot backtest while ${this.#runningCount} other backtests are running: try again in a moment`,
      )

    const checks = { ...ruleChecks(features), nameValidation: config.global.metricNameValidationScheme }
    const { groups, problems } = parseRuleFile(request.rules, 'rules', checks)
    if (problems.length > 0)
      throw new PromhiveError('BAD_REQUEST', problems.slice(0, shownProblemsMax).map(printProblem).join('\n'))

    // A tenant does not see the groups of other tenants
    const isVisible = ({ owner }: RuleGroup): boolean => owner === undefined || (request.scope?.includes(owner) ?? true)
    const server: BacktestedServer = {
      config,
      features,
      externalUrl,
      resendDelayMs: flags['rules.alert.resend-delay'],
      groups: configuredGroups.filter(isVisible),
      isHive: isInHive(flags),
      source: this.#sampleSource(request, signal),
      diagnose: (query, timeMs) =>
        diagnoseQuery(this.#deps, { query, timeMs, scope: request.scope ?? null, origin: request.origin }, signal),
    }

    this.#runningCount++
    try {
      return await work(groups, server, new BacktestBudget(flags['query.timeout'], () => clock.monotonicMs(), signal))
    } finally {
      this.#runningCount--
    }
  }

  /**
   * Reads what is stored, as rules do. If samples are unavailable, a query fails, because their absence would look like
   * a quiet time.
   */
  #sampleSource({ scope, origin }: BacktestRequest, signal: Cancellation): Source {
    // Each null selects the server's default
    const commonOptions = {
      timeoutMs: null,
      lookbackMs: null,
      stats: 'none',
      useStartTimestamps: null,
      cost: null,
      partialResponse: false,
      // Reads the samples in an object storage bucket as a rule would
      bucket: { isRule: true },
      origin,
    } as const
    return async (query, grid, limit) => {
      const queries = this.#deps.queries()
      const input = { ...commonOptions, query, limit, ...(scope !== undefined && { scope: scope.matchers }) }
      const isInstant = grid.stepMs === 0
      const { data } = await (isInstant
        ? queries.instant({ ...input, timeMs: grid.startMs }, signal)
        : queries.range({ ...input, ...grid, asColumns: false }, signal))
      const text = Buffer.concat(data).toString()
      // The result's bytes are in memory that is shared with the workers, and must be given back
      releasePages(data)
      return decodeSeries(JSON.parse(text))
    }
  }

  /** The routes of the embedded or of an external Alertmanager, or why none are available. */
  async #fetchRouting(signal: Cancellation): Promise<BacktestOptions['routing']> {
    const { settings, alertmanager, ownAlertmanagerConfig, alertmanagerConnections } = this.#deps
    const embedded = ownAlertmanagerConfig()
    if (embedded !== null) {
      if (alertmanager === null) return failure('the embedded Alertmanager has its own users')
      return success({
        config: embedded.config,
        saved: embedded.saved,
        tenancy: embedded.tenancy,
        origin: 'the embedded Alertmanager',
        retentionMs: settings.flags['alertmanager.data.retention'],
      })
    }

    let problem = 'this server sends alerts to no Alertmanager'
    for (const { url, client, timeoutMs, relabel } of alertmanagerConnections().slice(0, alertmanagersTried)) {
      const origin = `the Alertmanager at ${new URL(url).host}`
      try {
        const statusUrl = url.replace(/alerts$/, 'status')
        const routes = await runningRoutes(statusUrl, client, { timeoutMs, signal })
        return success({ ...routes, origin, relabel })
      } catch (thrown) {
        problem = `cannot read the routes of ${origin}: ${messageOf(thrown)}`
      }
    }
    return failure(problem)
  }
}
