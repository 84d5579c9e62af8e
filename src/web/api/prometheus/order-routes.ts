// Routes for orders, which are an operator's commands to targets and rule groups: scrape a target now, evaluate a rule
// group now, or pause either. An order works on any node of a hive.
import { pauseMsMax, type RuleGroupAddress, type TargetAddress } from '../../../../protocols/bus/control.ts'
import type { ActiveTarget, RuleGroupStatus } from '../../../../protocols/bus/status.ts'
import type { RulesData, TargetsData } from '../../../../protocols/http/prometheus-responses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { parseDuration, printDuration } from '../../../core/model/duration.ts'
import { labelValue, quote } from '../../../core/model/labels.ts'
import { success } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import type { Route } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import { invalidParameter } from './parameters.ts'
import { groupData } from './rule-routes.ts'
import { demanded, targetData } from './target-routes.ts'

export function orderRoutes(edge: Edge): Route[] {
  return Object.entries(actorOrders(edge.backend, edge.options)).map(([path, execute]) => ({
    methods: ['POST'],
    path: `/api/promhive/${path}`,
    right: 'admin',
    api: true,
    handler: async ({ form }) => {
      demandOrders(edge.options)
      return success(await execute(form))
    },
  }))
}

/** Throws unless the admin API is enabled. */
export function demandOrders({ enableAdminApi }: Edge['options']): void {
  if (!enableAdminApi)
    throw new PromhiveError(
      'UNAVAILABLE',
      'orders are part of the admin API: start this server with --web.enable-admin-api',
    )
}

/** The orders by their paths. Each resolves to the new status of its actors. */
export function actorOrders({ targets, rules }: Pick<Edge['backend'], 'targets' | 'rules'>, options: Edge['options']) {
  // `demanded` throws for a missing parameter. Without `file`, the group may be in any file
  const groupOf = (form: Form): RuleGroupAddress => ({ name: demanded(form, 'group'), file: form.first('file') })
  const orderTargets = async (form: Form, execute: TargetOrder): Promise<Pick<TargetsData, 'activeTargets'>> => {
    const job = form.first('job')
    const scrapeUrl = form.first('scrapeUrl')
    const scrapePool = job || demanded(form, 'scrapePool')
    // `job` names both a pool and a value of the label `job`. Without `scrapeUrl`, all their targets are meant
    const addresses = [
      { scrapePool, scrapeUrl },
      ...(job === '' ? [] : await labelledElsewhere(targets, job, scrapeUrl)),
    ]
    const found = (await Promise.all(addresses.map(execute))).flat()
    if (found.length > 0) return { activeTargets: found.map((target) => targetData(target, options)) }
    const owner = `${job === '' ? 'pool' : 'job'} ${quote(scrapePool)}`
    throw new PromhiveError('NOT_FOUND', `no target of ${owner}${scrapeUrl === '' ? '' : ` has the URL ${scrapeUrl}`}`)
  }
  const groupsData = (found: readonly RuleGroupStatus[], { name, file }: RuleGroupAddress): RulesData => {
    if (found.length > 0)
      return { groups: found.map((group) => groupData(group, group.rules, { excludeAlerts: false })) }
    throw new PromhiveError(
      'NOT_FOUND',
      `there is no rule group ${quote(name)}${file === '' ? '' : ` in a file ${file}`}`,
    )
  }
  /**
   * Pauses a target or group. If none is found, the pause is withdrawn, so that it does not hit one that appears later.
   */
  const pause = async <T>(form: Form, execute: (forMs: number) => Promise<readonly T[]>): Promise<readonly T[]> => {
    const forMs = pauseOf(form)
    const found = await execute(forMs)
    // A duration of 0 ends a pause
    return found.length === 0 && forMs > 0 ? execute(0) : found
  }
  return {
    'targets/scrape': (form: Form) => orderTargets(form, (address) => targets.scrapeNow(address)),
    'targets/pause': (form: Form) =>
      orderTargets(form, (address) => pause(form, (forMs) => targets.pause(address, forMs))),
    'rules/evaluate': async (form: Form) => groupsData(await rules.evaluateNow(groupOf(form)), groupOf(form)),
    'rules/pause': async (form: Form) =>
      groupsData(await pause(form, (forMs) => rules.pause(groupOf(form), forMs)), groupOf(form)),
  }
}

type TargetOrder = (address: TargetAddress) => Promise<readonly ActiveTarget[]>

/**
 * Finds the targets whose label `job` equals `job` although their pool has another name, such as those from `promhive
 * add`.
 * @param url selects the targets with this scrape URL; '' for all.
 */
async function labelledElsewhere(
  targets: Edge['backend']['targets'],
  job: string,
  url: string,
): Promise<TargetAddress[]> {
  const found = (await targets.active({ search: job })).filter(
    ({ scrapePool, scrapeUrl, labels }) =>
      scrapePool !== job && labelValue(labels, 'job') === job && (url === '' || url === scrapeUrl),
  )
  // Targets that differ only in their labels have one address
  return [
    ...new Map(
      found.map(({ scrapePool, scrapeUrl }) => [`${scrapeUrl} ${scrapePool}`, { scrapePool, scrapeUrl }]),
    ).values(),
  ]
}

/** The parameter `duration`; 0 ends a pause. */
function pauseOf(form: Form): number {
  const text = demanded(form, 'duration')
  const { ms, problem } = parseDuration(text)
  if (problem !== null) throw invalidParameter('duration', problem)
  if (ms > pauseMsMax) throw invalidParameter('duration', `a pause lasts at most ${printDuration(pauseMsMax)}`)
  return ms
}
