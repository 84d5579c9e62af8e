// /cluster: the members of a hive with their data and work, shards that are being copied, and how far replicas are
// behind the log.
//
// The API calls the replication factor `copies`, and a node without contact to NATS `cutOff`. A shard is `unavailable`
// if it has no live in-sync replica, and `short` if it has too few.
import { Hexagon } from 'lucide'
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import { currentNodes } from '../../../../protocols/http/node-states.ts'
import {
  natsFullText,
  replacementText,
  secretStepTexts,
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
import { capitalized, sentence } from '../text.ts'
import { isDown, lagText, servingReplicas, shardHealth } from './cluster/hive-health.ts'
import { Moves, Nodes, Shards } from './cluster/hive-parts.tsx'

export default function ClusterPage() {
  const flags = useFlags()
  const polling = { everyMs: 3_000, isEnabled: isHive(flags) }
  const { answer } = useApi<ClusterStatus>('api/v1/cluster', polling)
  const replicaList = useApi<readonly ReplicaStatus[]>('api/promhive/copies', polling)
  const replicas = replicaList.answer?.data ?? []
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
  const downMembers = members.filter(isDown)

  const shards = shardHealth(status, replicas)
  const countInState = (state: string): number => shards.filter((shard) => shard.state === state).length
  const unavailableCount = countInState('unavailable')
  const underReplicatedCount = countInState('short')
  const damagedCount = countInState('damaged')
  const healthyCount = countInState('healthy')
  const hasOutage = downMembers.length > 0 || unavailableCount > 0

  const isWorkTakenOver =
    downMembers.every(({ workPercent }) => workPercent === 0) && members.some(({ workPercent }) => workPercent > 0)
  const continuesMonitoring = !status.cutOff && downMembers.length > 0 && unavailableCount === 0 && isWorkTakenOver

  // `machineLoss` says whether the hive would survive the loss of one machine
  const { natsServers = [], machineLoss, secretChange } = status
  const troubledNatsCount = troubledNatsServers(status).length
  // Other nodes do the work of a node that is slow, or that cannot reach its targets
  const hasHandedOverWork = members.some(({ slow, scrapes }) => slow !== undefined || scrapes === 'handed-over')
  const isDegraded =
    downMembers.length > 0 || healthyCount < shards.length || troubledNatsCount > 0 || hasHandedOverWork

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
          This node has no contact with NATS, so this is the last known state.
        </Notice>
      )}
      {(hasOutage || underReplicatedCount > 0) && (
        <Notice
          kind={hasOutage ? 'bad' : 'warning'}
          manual={topicOfWorstProblem({ unavailableCount, downCount: downMembers.length })}
        >
          <b>
            {downMembers.length > 0
              ? `No response from ${downMembers.map(({ name }) => name).join(', ')}.`
              : 'Replicas are missing.'}
          </b>{' '}
          {continuesMonitoring && 'Monitoring continues on the other nodes, which have all shards. '}
          {unavailableCount > 0 && lostShardsText(unavailableCount)}
          {underReplicatedCount > 0 && shortShardsText({ underReplicatedCount, unavailableCount }, status)}
          {downMembers.map(
            ({ name, replaceInSeconds }) =>
              replaceInSeconds !== undefined && ` ${sentence(capitalized(replacementText(name, replaceInSeconds)))}`,
          )}
        </Notice>
      )}
      {status.warnings?.map((text) => (
        <Notice key={text} manual={manualTopics.hiveProblems}>
          Warning: {sentence(text)}
        </Notice>
      ))}
      {secretChange && (
        <Notice kind="info" manual={manualTopics.secretChange}>
          <b>The secret is being replaced:</b>{' '}
          {sentence(secretChange.nodes.map(({ name, step }) => `${name} ${secretStepTexts[step]}`).join('; '))}{' '}
          <b>Next:</b> {sentence(secretChange.next)}
        </Notice>
      )}
      {machineLoss && (
        <Notice kind={machineLoss.survives === 'no' ? 'warning' : 'info'} manual={manualTopics.machineLoss}>
          {sentence(machineLoss.text)}
        </Notice>
      )}
      <KeyFigures>
        <KeyFigure name="Nodes up" value={members.length - downMembers.length} suffix={`of ${members.length}`}>
          <ShareBar
            shares={[
              ['good', members.length - downMembers.length],
              ['bad', downMembers.length],
            ]}
          />
        </KeyFigure>
        <KeyFigure name="Available shards" value={shards.length - unavailableCount} suffix={`of ${shards.length}`}>
          <ShareBar
            shares={[
              ['good', healthyCount],
              ['warning', underReplicatedCount],
              ['bad', unavailableCount + damagedCount],
            ]}
          />
        </KeyFigure>
        {natsServers.length > 0 && !status.cutOff && (
          <KeyFigure
            name="NATS servers in sync"
            value={natsServers.length - troubledNatsCount}
            suffix={`of ${natsServers.length}`}
          >
            <ShareBar
              shares={[
                ['good', natsServers.length - troubledNatsCount],
                ['bad', troubledNatsCount],
              ]}
            />
          </KeyFigure>
        )}
        <KeyFigure name="Replication factor" value={status.copies} />
        <KeyFigure name="Largest lag" value={lagText(servingReplicas(status, replicas))} />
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

/** The section of the manual for unavailable shards, or else for nodes that are down, or else for missing replicas. */
function topicOfWorstProblem({ unavailableCount, downCount }: { unavailableCount: number; downCount: number }) {
  if (unavailableCount > 0) return manualTopics.shardsLost
  return downCount > 0 ? manualTopics.nodeDown : manualTopics.redundancyLost
}

function lostShardsText(unavailableCount: number): string {
  const subject = unavailableCount === 1 ? '1 shard has' : `${unavailableCount} shards have`
  return `${subject} no live replica, so query results are incomplete. `
}

function shortShardsText(
  { underReplicatedCount, unavailableCount }: { underReplicatedCount: number; unavailableCount: number },
  { shards, copies }: ClusterStatus,
): string {
  const subject =
    unavailableCount > 0 ? `${underReplicatedCount} more` : `${underReplicatedCount} of ${shards.length} shards`
  return `${subject} ${underReplicatedCount === 1 ? 'has' : 'have'} fewer than ${copies} live replicas.`
}
