// /cluster: the members of a hive with their data and work, shards that are being copied, and how far replicas are behind the log.
import { natsFullText, type ClusterNodeStatus, type ClusterStatus, type ReplicaStatus } from '../../../protocols/http/cluster-responses.ts'
import { largest } from '../graphs/extremes.ts'
import { isHive, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { Table } from '../design/table.tsx'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { bytesText, countText, durationText, sentence } from '../text.ts'

/** A smaller number of waiting records is normal. */
const behindMin = 50

export default function ClusterPage() {
  const flags = useFlags()
  const { answer } = useApi<ClusterStatus>(isHive(flags) ? 'api/v1/cluster' : '', {}, 3_000)
  const replicas = useApi<readonly ReplicaStatus[]>(isHive(flags) ? 'api/promhive/copies' : '', {}, 3_000).answer?.data ?? []
  if (answer === null) {
    return (
      <>
        <h1>Hive</h1>
        {flags !== null && !isHive(flags) && <p class="empty">This server is alone. With --cluster.nats several of them are a hive.</p>}
      </>
    )
  }
  const status = answer.data
  const silent = status.nodes.filter((node) => node.state !== 'left' && !node.alive)
  const heard = status.shards.map(({ ready }) => ready.filter((name) => !silent.some((node) => node.name === name)).length)
  const short = heard.filter((count) => count < status.copies).length
  const lost = heard.filter((count) => count === 0).length
  return (
    <>
      <div class="bar">
        <h1>Hive</h1>
        <span class="quiet">
          {status.hive}, as seen by {status.node}
        </span>
      </div>
      {status.natsFull !== null && <Problem text={natsFullText(status.natsFull)} />}
      {status.cutOff && <Problem text="This node has no contact to the others: its data may be outdated." />}
      <p>
        <State of={silent.length > 0 || short > 0 ? 'bad' : status.settled ? 'good' : 'waiting'}>
          {silent.length > 0
            ? `No response from ${silent.map(({ name }) => name).join(', ')}.`
            : !status.settled
              ? 'The hive has not settled.'
              : short > 0
                ? 'Replicas are missing.'
                : 'Every shard has all its replicas.'}
        </State>{' '}
        {lost > 0 && <State of="bad">{`${lost} shards have no live replica: queries miss their series. `}</State>}
        {short > lost && `${short - lost} of ${status.shards.length} shards have fewer than ${status.copies} live replicas. `}
        {short === 0 && `${status.shards.length} shards, replication factor ${status.copies}.`}
      </p>
      {!status.settled && (
        <ul class="name">
          {status.underWay.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
      {status.shardsWanted > status.shards.length && (
        <p>
          <progress aria-label="Progress of the split" value={status.shards.length} max={status.shardsWanted} /> Splitting:{' '}
          {status.shards.length} of {status.shardsWanted} shards exist.
        </p>
      )}
      {status.warnings?.map((text) => (
        <p key={text} class="notice name">
          <State of="warning">Warning:</State> {sentence(text)}
        </p>
      ))}
      <Nodes nodes={status.nodes} copies={replicas} />
      <Moves status={status} copies={replicas} />
      <h2>Shards</h2>
      <Shards status={status} copies={replicas} />
    </>
  )
}

function Nodes({ nodes, copies: replicas }: { nodes: readonly ClusterNodeStatus[]; copies: readonly ReplicaStatus[] }) {
  return (
    <Table columns={['Node', 'State', '#Shards', '#Behind the log', '#Share of the work', 'Zone', 'Address']}>
      {nodes.map((node) => (
        <tr key={node.number}>
          <td>
            <b>{node.name}</b>
          </td>
          <td>
            <State of={node.state === 'left' ? 'off' : !node.alive ? 'bad' : node.state === 'draining' ? 'waiting' : 'good'}>
              {node.state === 'left' || node.alive ? node.state : `unresponsive for ${durationText(node.silentSeconds * 1000)}`}
            </State>
          </td>
          <td class="number">
            {node.shards}
            {node.copying > 0 && ` + ${node.copying}`}
          </td>
          <td class="number">
            {node.state === 'left' || !node.alive ? '–' : behindText(replicas.filter((copy) => copy.node === node.number))}
          </td>
          <td class="number">{node.workPercent} %</td>
          <td>{node.zone || '–'}</td>
          <td>{node.address}</td>
        </tr>
      ))}
    </Table>
  )
}

function behindText(replicas: readonly ReplicaStatus[]): string {
  if (replicas.length === 0) return '–'
  const most = Math.max(0, largest(replicas.map(({ behind }) => behind)))
  return most < behindMin ? 'in sync' : `${countText(most)} records`
}

function Moves({ status, copies: replicas }: { status: ClusterStatus; copies: readonly ReplicaStatus[] }) {
  const numberOf = new Map(status.nodes.map(({ name, number }) => [name, number]))
  const moves = status.shards.flatMap(({ copying, ready }, shard) => copying.map((node) => ({ shard, node, from: ready })))
  if (moves.length === 0) return null
  return (
    <>
      <h2>On their way</h2>
      <ol class="story">
        {moves.map(({ shard, node, from }) => {
          const copy = replicas.find((one) => one.shard === shard && one.node === numberOf.get(node))
          return (
            <li key={`${shard} ${node}`}>
              <span>shard {shard}</span>
              <span>
                {from[0] ?? 'nobody'} → <b>{node}</b>
              </span>
              {copy !== undefined && copy.bytesAll > 0 ? (
                <label>
                  <progress value={copy.bytesFetched} max={copy.bytesAll} /> {bytesText(copy.bytesFetched)} of {bytesText(copy.bytesAll)}
                </label>
              ) : copy !== undefined && copy.behind > 0 ? (
                <span>follows the log, {countText(copy.behind)} records to go</span>
              ) : (
                <span class="quiet">being made</span>
              )}
            </li>
          )
        })}
      </ol>
    </>
  )
}

/** A table with a column for each node, which shows the distribution of replicas. */
function Shards({ status, copies: replicas }: { status: ClusterStatus; copies: readonly ReplicaStatus[] }) {
  const nodes = status.nodes.filter(({ state }) => state !== 'left')
  return (
    <Table columns={['#Shard', ...nodes.map(({ name }) => name)]}>
      {status.shards.map(({ ready, copying }, shard) => (
        <tr key={shard}>
          <th class="number">{shard}</th>
          {nodes.map(({ name, number, alive }) => {
            const replica = replicas.find((copy) => copy.shard === shard && copy.node === number)
            const behind = replica?.behind ?? 0
            return (
              <td key={name}>
                {ready.includes(name) && !alive ? (
                  <State of="bad">unresponsive</State>
                ) : replica?.isDamaged === true ? (
                  <State of="bad">needs a repair</State>
                ) : ready.includes(name) ? (
                  <State of={replica === undefined ? 'off' : behind < behindMin ? 'good' : 'waiting'}>
                    replica
                    {behind >= behindMin && `, ${behind} behind`}
                  </State>
                ) : copying.includes(name) ? (
                  <State of="waiting">copying</State>
                ) : (
                  ''
                )}
              </td>
            )
          })}
        </tr>
      ))}
    </Table>
  )
}
