// /cluster: the members of a hive with their data and work, shards that are being copied, and how far replicas are
// behind the log.
//
// The API calls the replication factor `copies`, and a partitioned node `cutOff`. A shard is `lost` here if it has no
// live in-sync replica, and `short` if it has too few.
import { Hexagon } from 'lucide'
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import { currentNodes } from '../../../../protocols/http/node-states.ts'
import {
  natsFullText,
  troubledNatsServers,
  type ClusterStatus,
  type ReplicaStatus,
} from '../../../../protocols/http/cluster-responses.ts'
import { Empty } from '../design/empty.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { ShareBar } from '../parts/share-bar.tsx'
import { isHive, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { sentence } from '../text.ts'
import { isDown, lagText, shardHealth } from './cluster/hive-health.ts'
import { Moves, Nodes, Shards } from './cluster/hive-parts.tsx'

export default function ClusterPage() {
  const flags = useFlags()
  const { answer } = useApi<ClusterStatus>('api/v1/cluster', { everyMs: 3_000, isEnabled: isHive(flags) })
  const replicas =
    useApi<readonly ReplicaStatus[]>('api/promhive/copies', { everyMs: 3_000, isEnabled: isHive(flags) }).answer
      ?.data ?? []
  if (answer === null) {
    return (
      <>
        <PageHeader title="Hive" />
        {flags !== null && !isHive(flags) && (
          <Empty icon={Hexagon} title="This server is not part of a hive.">
            Join several servers with <code>promhive cluster invite</code>, and they share their work and replicate
            their samples.
          </Empty>
        )}
      </>
    )
  }

  const status = answer.data
  const members = currentNodes(status)
  const down = members.filter(isDown)

  const shards = shardHealth(status, replicas)
  const count = (state: string): number => shards.filter((shard) => shard.state === state).length
  const lost = count('unavailable')
  const short = count('short')
  const damaged = count('damaged')
  const healthy = count('healthy')

  // `machineLoss` says whether the hive would survive the loss of one machine
  const { natsServers = [], machineLoss } = status
  const natsTroubled = troubledNatsServers(status).length
  // Other nodes do the work of a node that is slow, or that cannot reach its targets
  const hasHandedOverWork = members.some(({ slow, scrapes }) => slow !== undefined || scrapes === 'handed-over')
  const isDegraded = down.length > 0 || healthy < shards.length || natsTroubled > 0 || hasHandedOverWork
  const liveReplicas = replicas.filter(({ node }) => members.some(({ number, alive }) => number === node && alive))

  return (
    <>
      <PageHeader
        title="Hive"
        about={`${status.hive}, as seen by ${status.node}`}
        aside={!status.cutOff && <HealthBadge isDegraded={isDegraded} isSettled={status.settled} />}
      />
      {status.natsFull !== null && (
        <Notice kind="bad" manual={manualTopics.natsFull}>
          {natsFullText(status.natsFull)}
        </Notice>
      )}
      {status.cutOff && (
        <Notice kind="bad" manual={manualTopics.natsDown}>
          This node is partitioned from the others: its data may be outdated.
        </Notice>
      )}
      {down.length + lost + short > 0 && (
        <Notice
          kind={down.length + lost > 0 ? 'bad' : 'warning'}
          manual={
            lost > 0 ? manualTopics.shardsLost : down.length > 0 ? manualTopics.nodeDown : manualTopics.redundancyLost
          }
        >
          <b>
            {down.length > 0 ? `No response from ${down.map(({ name }) => name).join(', ')}.` : 'Replicas are missing.'}
          </b>{' '}
          {lost > 0 && lostShardsText(lost)}
          {short > 0 && shortShardsText({ short, lost }, status)}
        </Notice>
      )}
      {status.warnings?.map((text) => (
        <Notice key={text} manual={manualTopics.hiveProblems}>
          Warning: {sentence(text)}
        </Notice>
      ))}
      {machineLoss && (
        <Notice kind={machineLoss.survives === 'no' ? 'warning' : 'info'} manual={manualTopics.machineLoss}>
          {sentence(machineLoss.text)}
        </Notice>
      )}
      <KeyFigures>
        <KeyFigure name="Nodes up" value={members.length - down.length} suffix={`of ${members.length}`}>
          <ShareBar
            shares={[
              ['good', members.length - down.length],
              ['bad', down.length],
            ]}
          />
        </KeyFigure>
        <KeyFigure name="Healthy shards" value={healthy} suffix={`of ${shards.length}`}>
          <ShareBar
            shares={[
              ['good', healthy],
              ['warning', short],
              ['bad', lost + damaged],
            ]}
          />
        </KeyFigure>
        {natsServers.length > 0 && !status.cutOff && (
          <KeyFigure
            name="NATS servers in sync"
            value={natsServers.length - natsTroubled}
            suffix={`of ${natsServers.length}`}
          >
            <ShareBar
              shares={[
                ['good', natsServers.length - natsTroubled],
                ['bad', natsTroubled],
              ]}
            />
          </KeyFigure>
        )}
        <KeyFigure name="Replication factor" value={status.copies} />
        <KeyFigure name="Largest lag" value={lagText(liveReplicas)} />
        {status.shardsWanted > shards.length && (
          <KeyFigure name="Splitting shards" value={shards.length} suffix={`of ${status.shardsWanted}`}>
            <ShareBar shares={[['plain', shards.length]]} total={status.shardsWanted} />
          </KeyFigure>
        )}
      </KeyFigures>
      <Nodes status={status} replicas={replicas} />
      <Shards all={shards} replicationFactor={status.copies} />
      <Moves status={status} replicas={replicas} />
    </>
  )
}

/** A hive is settled when every replica is on its intended node. */
function HealthBadge({ isDegraded, isSettled }: { isDegraded: boolean; isSettled: boolean }) {
  if (isDegraded) return <State of="bad" isBadge children="Degraded" />
  if (!isSettled) return <State of="waiting" isBadge children="Rebalancing" />
  return <State of="good" isBadge children="Healthy" />
}

function lostShardsText(lost: number): string {
  const subject = lost === 1 ? '1 shard has' : `${lost} shards have`
  return `${subject} no live replica, so query results are incomplete. `
}

function shortShardsText({ short, lost }: { short: number; lost: number }, { shards, copies }: ClusterStatus): string {
  const subject = lost > 0 ? `${short} more` : `${short} of ${shards.length} shards`
  return `${subject} ${short === 1 ? 'has' : 'have'} fewer than ${copies} live replicas.`
}
