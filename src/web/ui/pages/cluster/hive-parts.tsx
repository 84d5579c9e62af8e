// The sections of the hive's page: a card for each node, replicas that are being copied, and a tile for each shard.
//
// A hive is `settled` when every replica is on its intended node. Until then, `underWay` describes the remaining steps.
// The kind of a `State`, such as `good` or `bad`, chooses its colour.
import { hasLeft } from '../../../../../protocols/http/node-states.ts'
import type {
  ClusterNodeStatus,
  ClusterStatus,
  ReplicaStatus,
} from '../../../../../protocols/http/cluster-responses.ts'
import { Chips, stateChips } from '../../design/choices.tsx'
import { Summary } from '../../design/disclosure.tsx'
import { State, type StateKind } from '../../design/state.tsx'
import { Table } from '../../design/table.tsx'
import { useChoices } from '../../navigation/address.ts'
import { ShareBar } from '../../parts/share-bar.tsx'
import { countText, roughly } from '../../text.ts'
import { isDown, lagText, servingReplicas, type ShardHealth } from './hive-health.ts'
import styles from './hive.module.css'
import { bytesText } from '../../parts/bytes-text.ts'

type Props = Readonly<{ status: ClusterStatus; replicas: readonly ReplicaStatus[] }>

/** Why other nodes do this node's work; undefined if they do not. */
function faultText({ scrapes, slow }: ClusterNodeStatus): string | undefined {
  if (scrapes === 'handed-over') return 'cannot scrape'
  return slow && 'slow'
}

function nodeKind(node: ClusterNodeStatus): StateKind {
  if (hasLeft(node)) return 'off'
  if (isDown(node)) return 'bad'
  return node.state === 'draining' || faultText(node) ? 'waiting' : 'good'
}

function nodeStateText(node: ClusterNodeStatus): string {
  if (isDown(node)) return `down for ${roughly(node.silentSeconds * 1000)}`
  if (node.state !== 'member') return node.state
  return faultText(node) ?? 'up'
}

export const Nodes = ({ status, replicas }: Props) => (
  <section>
    <h2>Nodes</h2>
    <ul class={styles.nodes}>
      {status.nodes.map((node) => {
        const { name, number, zone, address, shards, copying, workPercent, disk } = node
        const kind = nodeKind(node)
        return (
          <li key={number} data-state={kind}>
            <div>
              <b class="name">{name}</b>
              <State of={kind} isBadge>
                {nodeStateText(node)}
              </State>
            </div>
            <p class="quiet small name">{[address, zone && `zone ${zone}`].filter(Boolean).join(', ')}</p>
            {!hasLeft(node) && (
              <dl>
                <dt>Shards</dt>
                <dd>
                  {shards}
                  {copying > 0 && `, ${node.alive ? 'copying' : 'to copy'} ${copying} more`}
                </dd>
                <dt>Lag</dt>
                <dd>{lagText(servingReplicas(status, replicas).filter((replica) => replica.node === number))}</dd>
                <dt title="Share of the targets and rule groups">Work</dt>
                <dd>
                  {node.alive ? (
                    <>
                      <ShareBar shares={[['plain', workPercent]]} total={100} /> <span>{workPercent} %</span>
                    </>
                  ) : (
                    '–'
                  )}
                </dd>
                {node.alive && disk !== undefined && (
                  <>
                    <dt title="Room for replicas, within the free space and the size limit">Disk</dt>
                    <dd>
                      <ShareBar
                        shares={[[disk.hasRoom ? 'plain' : 'warning', disk.usedBytes]]}
                        total={disk.capacityBytes}
                      />
                      {/* `usedBytes` lacks the log and the open chunks, which are all that a new hive has */}
                      <span>
                        {bytesText(Math.max(0, disk.capacityBytes - disk.usedBytes))} left
                        {!disk.hasRoom && ', too little for a replica'}
                      </span>
                    </dd>
                  </>
                )}
              </dl>
            )}
          </li>
        )
      })}
    </ul>
  </section>
)

/** A longer list of remaining steps is collapsed at first. */
const expandedStepsMax = 5

/** The progress of new replicas. A shard's `copying` names the nodes that are building one. */
export function Moves({ status, replicas }: Props) {
  const nodeNumbers = new Map(status.nodes.map(({ name, number }) => [name, number]))
  const downNames = status.nodes.filter(isDown).map(({ name }) => name)
  const moves = status.shards.flatMap(({ copying }, shard) => copying.map((node) => ({ shard, node })))
  if (moves.length === 0 && status.settled) return null
  return (
    <section>
      <h2>Rebalancing</h2>
      {moves.length > 0 && (
        <Table columns={['Shard', 'New replica on', 'Progress']}>
          {moves.map(({ shard, node }) => {
            const replica = replicas.find((report) => report.shard === shard && report.node === nodeNumbers.get(node))
            return (
              <tr key={`${shard} ${node}`}>
                <td>{shard}</td>
                <td class="name">{node}</td>
                <td class={styles.progress}>
                  {downNames.includes(node) ? 'the node is down' : <CopyProgress replica={replica} />}
                </td>
              </tr>
            )
          })}
        </Table>
      )}
      {!status.settled && (
        <details class="box" open={status.underWay.length <= expandedStepsMax}>
          <Summary>Remaining steps: {status.underWay.length}</Summary>
          <ul class={styles.steps}>
            {status.underWay.map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </details>
      )}
    </section>
  )
}

/** A new replica first fetches files from another node, and then catches up with the log. */
function CopyProgress({ replica }: Readonly<{ replica: ReplicaStatus | undefined }>) {
  if (replica !== undefined && replica.bytesAll > 0)
    return (
      <>
        {bytesText(replica.bytesFetched)} of {bytesText(replica.bytesAll)}
        <ShareBar shares={[['plain', replica.bytesFetched]]} total={replica.bytesAll} />
      </>
    )
  if (replica?.behind === 1) return 'catching up, 1 record behind'
  if (replica !== undefined && replica.behind > 0) return `catching up, ${countText(replica.behind)} records behind`
  return <span class="quiet">starting</span>
}

const shardStates = { unavailable: 'Unavailable', short: 'Under-replicated', damaged: 'Damaged', healthy: 'Healthy' }
const shardKinds = { unavailable: 'bad', short: 'warning', damaged: 'bad', healthy: 'good' }

export function Shards({
  all: shards,
  replicationFactor,
}: Readonly<{ all: readonly ShardHealth[]; replicationFactor: number }>) {
  const [chosenStates, choose] = useChoices('state')
  const shown = shards.filter(({ state }) => chosenStates.length === 0 || chosenStates.includes(state))
  const chips = stateChips(
    shardStates,
    shards.map(({ state }) => state),
  ).filter(({ value, count }) => count !== 0 || chosenStates.includes(value))
  return (
    <section>
      <div class={styles.heading}>
        <h2>Shards</h2>
        <Chips chips={chips} chosen={chosenStates} choose={choose} />
      </div>
      {shown.length === 0 && <p class="hint">No shard is in this state.</p>}
      <ul class={styles.shards} aria-label="Shards">
        {shown.map(({ number, state, liveCount, replicas }) => (
          <li key={number} data-state={shardKinds[state]}>
            <div>
              <b>Shard {number}</b>
              <span class="quiet">
                {/* A shard has a further replica while it moves */}
                {liveCount} of {Math.max(liveCount, replicationFactor)} live
              </span>
            </div>
            {replicas.map(({ node, kind, note }) => (
              <div key={node}>
                <State of={kind}>
                  <span class={styles.node}>{node}</span>
                </State>
                <span class={note === '' ? 'unseen' : 'quiet'}>{note || 'in sync'}</span>
              </div>
            ))}
          </li>
        ))}
      </ul>
    </section>
  )
}
