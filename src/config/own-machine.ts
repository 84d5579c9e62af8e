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
  if (targets.length !== 1) return undefined
  const address = labelValue(targets[0]!, '__address__')
  if (!isLoopbackUrl(`http://${address}`)) return undefined

  const [, machine] = /^(.+):\d+$/.exec(labelValue(labels, 'instance')) ?? []
  return machine
}

/** The machine in the job with which `promhive init` scrapes the server; undefined without such a job. */
export function firstMachineOf({ config }: Loaded): string | undefined {
  const sections = config.scrapeJobs.find(({ options }) => options.jobName === 'promhive')?.discovery ?? []
  const staticGroups = sections.flatMap((section) => (section.kind === 'static' ? section.groups : []))
  const [firstMachine, ...otherMachines] = staticGroups.flatMap((group) => machineOf(group) ?? [])
  // If the job lists several machines, the user has named each one explicitly, and these names are kept
  return otherMachines.length > 0 ? undefined : firstMachine
}

export function withOwnMachine(loaded: Loaded, nodeName: string): Loaded {
  const { scrapeJobs } = loaded.config
  const firstMachine = firstMachineOf(loaded)
  if (firstMachine === undefined || firstMachine === nodeName) return loaded

  const renameInstance = (group: TargetGroup): TargetGroup => {
    if (machineOf(group) !== firstMachine) return group
    const colonAndPort = labelValue(group.labels, 'instance').slice(firstMachine.length)
    return { ...group, labels: withLabel(group.labels, 'instance', nodeName + colonAndPort) }
  }

  const renameInJob = (job: ScrapeJob): ScrapeJob => {
    if (!jobsOfEveryNode.includes(job.options.jobName)) return job
    return {
      ...job,
      discovery: job.discovery.map((section) =>
        section.kind === 'static' ? { ...section, groups: section.groups.map(renameInstance) } : section,
      ),
    }
  }

  return { ...loaded, config: { ...loaded.config, scrapeJobs: scrapeJobs.map(renameInJob) } }
}
