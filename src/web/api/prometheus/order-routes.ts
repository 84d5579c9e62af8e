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
import { requiredParameter, targetData } from './target-routes.ts'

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

/** The orders by their paths. Each resolves to the new status of the targets or groups that it has reached. */
export function actorOrders({ targets, rules }: Pick<Edge['backend'], 'targets' | 'rules'>, options: Edge['options']) {
  // Without `file`, the group may be in any file
  const parseGroupAddress = (form: Form): RuleGroupAddress => ({
    name: requiredParameter(form, 'group'),
    file: form.first('file'),
  })

  const orderTargets = async (form: Form, execute: TargetOrder): Promise<Pick<TargetsData, 'activeTargets'>> => {
    const job = form.first('job')
    const scrapeUrl = form.first('scrapeUrl')
    const scrapePool = job || requiredParameter(form, 'scrapePool')
    // `job` names both a pool and a value of the label `job`. Without `scrapeUrl`, all their targets are meant
    const otherAddresses = job === '' ? [] : await jobTargetsInOtherPools(targets, job, scrapeUrl)
    const addresses = [{ scrapePool, scrapeUrl }, ...otherAddresses]
    const found = (await Promise.all(addresses.map(execute))).flat()
    if (found.length > 0) return { activeTargets: found.map((target) => targetData(target, options)) }

    const owner = `${job === '' ? 'pool' : 'job'} ${quote(scrapePool)}`
    const urlClause = scrapeUrl === '' ? '' : ` has the URL ${scrapeUrl}`
    throw new PromhiveError('NOT_FOUND', `no target of ${owner}${urlClause}`)
  }

  const groupsData = (found: readonly RuleGroupStatus[], { name, file }: RuleGroupAddress): RulesData => {
    if (found.length > 0)
      return { groups: found.map((group) => groupData(group, group.rules, { excludeAlerts: false })) }
    const fileClause = file === '' ? '' : ` in a file ${file}`
    throw new PromhiveError('NOT_FOUND', `there is no rule group ${quote(name)}${fileClause}`)
  }

  return {
    'targets/scrape': (form: Form) => orderTargets(form, (address) => targets.scrapeNow(address)),
    'targets/pause': (form: Form) => orderTargets(form, (address) => targets.pause(address, parsePauseMs(form))),
    'rules/evaluate': async (form: Form) => {
      const address = parseGroupAddress(form)
      return groupsData(await rules.evaluateNow(address), address)
    },
    'rules/pause': async (form: Form) => {
      const forMs = parsePauseMs(form)
      const address = parseGroupAddress(form)
      return groupsData(await rules.pause(address, forMs), address)
    },
  }
}

type TargetOrder = (address: TargetAddress) => Promise<readonly ActiveTarget[]>

/**
 * Finds the targets whose label `job` equals `job` although their pool has another name, such as those from `promhive
 * add`.
 * @param url selects the targets with this scrape URL; '' for all.
 */
async function jobTargetsInOtherPools(
  targets: Edge['backend']['targets'],
  job: string,
  url: string,
): Promise<TargetAddress[]> {
  // Targets that differ only in their labels have one address
  const uniqueAddresses = new Map<string, TargetAddress>()
  for (const { scrapePool, scrapeUrl, labels } of await targets.active({ search: job })) {
    if (scrapePool === job || labelValue(labels, 'job') !== job) continue
    if (url !== '' && url !== scrapeUrl) continue
    uniqueAddresses.set(`${scrapeUrl} ${scrapePool}`, { scrapePool, scrapeUrl })
  }
  return [...uniqueAddresses.values()]
}

/** The parameter `duration`; 0 ends a pause. */
function parsePauseMs(form: Form): number {
  const text = requiredParameter(form, 'duration')
  const { ms, problem } = parseDuration(text)
  if (problem !== null) throw invalidParameter('duration', problem)
  if (ms > pauseMsMax) throw invalidParameter('duration', `a pause lasts at most ${printDuration(pauseMsMax)}`)
  return ms
}
