// /status of an Alertmanager: its version, its peers and its configuration.
import { isTenant } from '../server/caller.ts'
import { useApi } from '../server/load.ts'
import { State } from '../design/state.tsx'
import { agoText } from '../text.ts'

type Status = Readonly<{
  cluster: Readonly<{ name?: string; status: string; peers: readonly Readonly<{ name: string; address: string }>[] }>
  config: Readonly<{ original: string }>
  uptime: string
  versionInfo: Readonly<Record<string, string>>
}>

export default function AlertmanagerStatusPage() {
  const { answer } = useApi<Status>('api/v2/status', {}, 10_000)
  const status = answer?.data
  return (
    <>
      <h1>Status</h1>
      {status !== undefined && (
        <>
          <p>
            Started {agoText(status.uptime)}. Speaks the API of Alertmanager {status.versionInfo['version']};{' '}
            {status.versionInfo['buildUser']}.
          </p>
          <h2>Peers</h2>
          <p>
            <State of={status.cluster.status === 'ready' ? 'good' : status.cluster.status === 'disabled' ? 'off' : 'waiting'}>
              {status.cluster.status === 'disabled'
                ? 'It works alone.'
                : `${status.cluster.status}, with ${status.cluster.peers.length} members`}
            </State>
          </p>
          <table class="facts">
            <tbody>
              {status.cluster.peers.map(({ name, address }) => (
                <tr key={name}>
                  <th>{name === status.cluster.name ? `${name} (this one)` : name}</th>
                  <td>{address}</td>
                </tr>
              ))}
            </tbody>
          </table>
          {!isTenant && <h2>Configuration</h2>}
          {!isTenant && <pre class="box">{status.config.original}</pre>}
        </>
      )}
    </>
  )
}
