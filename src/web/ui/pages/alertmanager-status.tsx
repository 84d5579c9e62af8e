// /status of an Alertmanager: its version, its peers and its configuration.
import { isTenant } from '../server/caller.ts'
import { useApi } from '../server/load.ts'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { Table } from '../design/table.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { CopyButton } from '../parts/copy-button.tsx'
import { nowMs } from '../server/clock.ts'
import { roughly, timeText } from '../text.ts'
import { ConfigView } from './status/config-view.tsx'

type Status = Readonly<{
  cluster: Readonly<{ name?: string; status: string; peers: readonly Readonly<{ name: string; address: string }>[] }>
  config: Readonly<{ original: string }>
  timeZoneData: string
  /** Despite its name in Alertmanager's API, the time of the start. */
  uptime: string
  /** `version` is that of the compatible Alertmanager, and `buildUser` has Promhive's own. */
  versionInfo: Readonly<Record<string, string>>
}>

export default function AlertmanagerStatusPage() {
  const { answer } = useApi<Status>('api/v2/status', { everyMs: 10_000 })
  if (answer === null) return <PageHeader title="Status" />
  const { cluster, config, timeZoneData, uptime, versionInfo } = answer.data
  const isStandalone = cluster.status === 'disabled'
  const membersWord = cluster.peers.length === 1 ? 'member' : 'members'
  return (
    <>
      <PageHeader title="Status" />
      <KeyFigures>
        <KeyFigure name="Uptime" value={roughly(Math.max(0, nowMs() - Date.parse(uptime)))}>
          since {timeText(Date.parse(uptime))}
        </KeyFigure>
        <KeyFigure
          name="Cluster"
          value={isStandalone ? 'Standalone' : cluster.peers.length}
          suffix={isStandalone ? undefined : membersWord}
        >
          {isStandalone ? (
            'Clustering is disabled'
          ) : (
            <State of={cluster.status === 'ready' ? 'good' : 'waiting'}>{cluster.status}</State>
          )}
        </KeyFigure>
        <KeyFigure name="Version" value={versionInfo['buildUser']}>
          compatible with Alertmanager {versionInfo['version']}
        </KeyFigure>
      </KeyFigures>
      <p class="hint">Time zone data: {timeZoneData}</p>
      {cluster.peers.length > 0 && (
        <section>
          <h2>Peers</h2>
          <Table columns={['Name', 'Address']}>
            {cluster.peers.map(({ name, address }) => (
              <tr key={name} class="name">
                <td>
                  {name} {name === cluster.name && <span class="quiet">(this one)</span>}
                </td>
                <td>
                  <code>{address}</code>
                </td>
              </tr>
            ))}
          </Table>
        </section>
      )}
      {!isTenant && (
        <section>
          <div class="bar">
            <h2>Configuration</h2>
            <CopyButton text={config.original} label="Copy the configuration" />
          </div>
          <ConfigView yaml={config.original} />
        </section>
      )}
    </>
  )
}
