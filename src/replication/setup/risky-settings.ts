// Settings that work on a single server, but in a hive only under a condition that the operator has to meet.
import { isNamedAfter } from '../../../cluster/placement/local-targets.ts'
import { nodeLabelName, type WorkItem } from '../../../cluster/placement/work-item.ts'
import { allSupport } from '../../../protocols/bus/protocol.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { quote } from '../../core/model/labels.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { describeTargets } from '../status/local-target-texts.ts'
import type { NodeSetup } from './node-setup.ts'

export type RiskySetting = Readonly<{
  kind:
    | 'otlp-deltas'
    | 'filesystem-bucket'
    | 'loopback-targets'
    | 'unscraped-targets'
    | 'colliding-targets'
    | 'loopback-destinations'
  warning: string
}>

export function* riskySettings(setup: NodeSetup): Iterable<RiskySetting> {
  const { settings, config, discovered, isBucketDirectory, membership } = setup
  const { flags, features } = settings
  const addsUpDeltas = flags['web.enable-otlp-receiver'] && features.has('otlp-deltatocumulative')
  const forwardsDeltas = flags['cluster.forward-writes'] && allSupport(membership.table, 'forwardedDeltas')
  if (addsUpDeltas && !forwardsDeltas)
    yield {
      kind: 'otlp-deltas',
      warning:
        'Each node adds up only the OTLP deltas that it receives. Send all deltas of a series to one node, or send cumulative metrics',
    }
  if (isBucketDirectory)
    yield {
      kind: 'filesystem-bucket',
      warning:
        'A FILESYSTEM bucket must be the same directory on all nodes. Mount a shared file system, or use object storage',
    }

  yield* unscrapedTargets(membership)

  // The remaining checks concern loopback addresses, which are harmless on one machine, as with `npm run hive`
  const isOnOneMachine = currentNodes(membership.table).every(({ address }) => isLoopbackUrl(address))
  if (isOnOneMachine) return

  const { targets, alertmanagers } = discovered()
  // A local target, such as localhost:9100, is another program on each machine. It needs no warning if one of its
  // labels names a node, because it is then meant for that node's machine alone
  const namesNode = (target: WorkItem): boolean =>
    target.nodeLabel !== undefined || membership.table.nodes.some((node) => isNamedAfter(target, node))
  const ambiguousTargets = targets.filter((target) => target.local !== undefined && !namesNode(target))
  const jobs = new Set(ambiguousTargets.map(({ job }) => `job ${quote(job)}`))
  // With the example configuration, each node scrapes only itself
  if (jobs.size > 0 && settings.example === undefined)
    yield {
      kind: 'loopback-targets',
      warning: `A target at a loopback address is scraped from only one machine. To watch the others too, use host names or the label ${nodeLabelName} in ${[...jobs].join(', ')}`,
    }

  const destinationsBySection = {
    remote_write: config().remoteWrite,
    remote_read: config().remoteRead,
    alerting: alertmanagers,
  }
  const sections = Object.entries(destinationsBySection)
    .filter(([, destinations]) => destinations.some(({ url }) => isLoopbackUrl(url)))
    .map(([section]) => section)
  if (sections.length > 0)
    yield {
      kind: 'loopback-destinations',
      warning: `A loopback address means whichever node does the work at the moment. Unless all nodes run on one machine, use host names in ${sections.join(', ')}`,
    }
}

function* unscrapedTargets(membership: NodeSetup['membership']): Iterable<RiskySetting> {
  const byExplanation = Map.groupBy(membership.unscrapedTargets, ({ reason, advice }) => `${reason}. ${advice}`)
  for (const [explanation, targets] of byExplanation)
    yield { kind: 'unscraped-targets', warning: `Nobody scrapes ${describeTargets(targets)}: ${explanation}` }
}
