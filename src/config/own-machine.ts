// Lets each node monitor itself and its machine under its own name, although all nodes have the same configuration.
// `promhive init --service` writes these targets with a loopback address and the name of the first machine. This file
// replaces that name: on the node `b`, instance="a:9100" becomes instance="b:9100". Each node scrapes its own loopback
// targets (cluster/placement/work-owner.ts).
import type { Loaded } from './loaded.ts'
import type { ScrapeJob } from './scrape-config.ts'
import { labelValue, withLabel } from '../core/model/labels.ts'
import { isLoopbackUrl } from '../core/model/net/url.ts'
import type { TargetGroup } from '../core/model/target-group.ts'

/**
 * The jobs whose targets get the node's name. Other exporters of the first machine, such as a database's, need not run
 * on every node.
 */
export const jobsOfEveryNode: readonly string[] = ['promhive', 'alertmanager', 'node']

/** The machine in the label `instance` of a group with one loopback target; undefined for any other group. */
function machineOf({ targets, labels }: TargetGroup): string | undefined {
  if (targets.length !== 1 || !isLoopbackUrl(`http://${labelValue(targets[0]!, '__address__')}`)) return undefined
  return /^(.+):\d+$/.exec(labelValue(labels, 'instance'))?.[1]
}

export function withOwnMachine(loaded: Loaded, nodeName: string): Loaded {
  const { scrapeJobs } = loaded.config
  const sections = scrapeJobs.find(({ options }) => options.jobName === 'promhive')?.discovery ?? []
  const [firstMachine, ...others] = sections.flatMap((one) =>
    one.kind === 'static' ? one.groups.flatMap((group) => machineOf(group) ?? []) : [],
  )
  // If the job lists several machines, the user has named each one explicitly, and these names are kept
  if (firstMachine === undefined || firstMachine === nodeName || others.length > 0) return loaded

  const renamed = (group: TargetGroup): TargetGroup => {
    if (machineOf(group) !== firstMachine) return group
    const instance = nodeName + labelValue(group.labels, 'instance').slice(firstMachine.length)
    return { ...group, labels: withLabel(group.labels, 'instance', instance) }
  }

  const adapted = (job: ScrapeJob): ScrapeJob => {
    if (!jobsOfEveryNode.includes(job.options.jobName)) return job
    return {
      ...job,
      discovery: job.discovery.map((one) =>
        one.kind === 'static' ? { ...one, groups: one.groups.map(renamed) } : one,
      ),
    }
  }

  return { ...loaded, config: { ...loaded.config, scrapeJobs: scrapeJobs.map(adapted) } }
}
