// The time intervals of the routes that are muting alerts now. They are not silences, but users look for them here.
import { BellOff } from 'lucide'
import { useMemo } from 'preact/hooks'
import type { SentGroup } from '../../alerts/alerts-of-alertmanager.ts'
import { Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { countText } from '../../text.ts'
import styles from './silences.module.css'

export type MutingInterval = Readonly<{ name: string; receivers: readonly string[]; alertCount: number }>

/** Null while it is unknown. There may be many alerts, so they are requested only if some group is muted. */
export function useMutingIntervals(): readonly MutingInterval[] | null {
  type Summary = Readonly<{ mutedBy?: readonly string[] }>
  const summaries = useApi<readonly Summary[]>(alertmanagerPath('api/promhive/groups'), { everyMs: 10_000 }).answer
    ?.data
  const isAnyMuted = summaries?.some(({ mutedBy }) => mutedBy !== undefined)
  const { answer } = useApi<readonly SentGroup[]>(alertmanagerPath('api/v2/alerts/groups'), {
    everyMs: 10_000,
    isEnabled: isAnyMuted === true,
  })
  const intervals = useMemo(() => answer && mutingIntervalsOf(answer.data), [answer])
  return isAnyMuted === false ? [] : intervals
}

function mutingIntervalsOf(groups: readonly SentGroup[]): MutingInterval[] {
  const muted = groups.flatMap(({ alerts, receiver }) =>
    alerts.flatMap(({ fingerprint, status }) =>
      status.mutedBy.map((name) => ({ name, fingerprint, receiver: receiver.name })),
    ),
  )
  return Array.from(
    Map.groupBy(muted, ({ name }) => name),
    ([name, mutedAlerts]) => ({
      name,
      receivers: [...new Set(mutedAlerts.map(({ receiver }) => receiver))],
      alertCount: new Set(mutedAlerts.map(({ fingerprint }) => fingerprint)).size,
    }),
  )
}

export function MutingIntervals({ intervals }: Readonly<{ intervals: readonly MutingInterval[] }>) {
  return (
    <section class={styles.container}>
      <h2>Time intervals</h2>
      <List>
        {intervals.map(({ name, receivers, alertCount }) => (
          <li key={name} class={styles.row}>
            <div class={styles.state}>
              <State of="good" icon={BellOff} isBadge children="muting" />
            </div>
            <div class={styles.subject}>
              <b>
                <Long text={name} />
              </b>{' '}
              <span class="quiet">in the route to {receivers.join(', ')}</span>
            </div>
            <div class={styles.effect}>
              <a href="notifications?muted=true">
                Mutes {alertCount === 1 ? '1 alert' : `${countText(alertCount)} alerts`}
              </a>
            </div>
          </li>
        ))}
      </List>
      <p class="hint">Time intervals are part of the Alertmanager’s configuration, and are changed there.</p>
    </section>
  )
}
