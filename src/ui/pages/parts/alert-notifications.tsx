// A summary of an alert's notifications: who was notified, who was not, and why. Single decisions open on a click.
import { useState } from 'preact/hooks'
import type { DecisionsResponse } from '../../../../protocols/http/decision-responses.ts'
import { finderOf } from '../../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../../alerts/use-known.ts'
import { nowMs } from '../../server/clock.ts'
import { condensed } from '../../alerts/condensed-decisions.ts'
import { smallest } from '../../graphs/extremes.ts'
import { showsAlertmanager, useFlags } from '../../server/flags.ts'
import { useApi } from '../../server/load.ts'
import { equalMatchers, matcherText } from '../../alerts/matchers.ts'
import { AcknowledgeButton } from '../../parts/acknowledge-button.tsx'
import { DecisionList, quietText } from '../../parts/decisions.tsx'
import { Button, State } from '../../parts/elements.tsx'
import { durationText, type LabelSet } from '../../text.ts'
import { useAlertmanagers } from '../../server/where-alertmanagers-are.ts'

export function AlertNotifications({ labels, isFiring }: { labels: LabelSet; isFiring: boolean }) {
  const filter = equalMatchers(labels).map(matcherText)
  const flags = useFlags()
  const isShown = showsAlertmanager(flags)
  const decided = useApi<DecisionsResponse>(isShown ? 'alertmanager/api/promhive/decisions' : '', { filter }, 10_000)
  const { known, hasAlerts, isAcknowledged, reload } = useKnown()
  const alertmanagers = useAlertmanagers()
  const own = finderOf(known.alerts)(labels)
  const groups = decided.answer?.data.groups ?? []
  const decisions = groups.flatMap((group) => group.decisions).sort((a, b) => Date.parse(b.lastAt ?? b.at) - Date.parse(a.lastAt ?? a.at))
  const [isWhole, setWhole] = useState(false)
  const short = condensed(decisions)
  const quiet = own === undefined ? '' : quietText(own, known)
  const next = groups.flatMap(({ nextLookAt }) => (nextLookAt === null ? [] : [Date.parse(nextLookAt)]))
  if (flags !== null && !isShown) {
    return (
      <>
        {alertmanagers === null ? null : alertmanagers.length === 0 ? (
          <p>Nobody: this server knows no Alertmanager.</p>
        ) : (
          <p>
            An Alertmanager elsewhere decides:{' '}
            {alertmanagers.map((url) => (
              <a
                key={url}
                href={`${url}/#/alerts?${new URLSearchParams({ filter: `{${filter.join(', ')}}` }).toString()}`}
                rel="noopener noreferrer"
              >
                {url}
              </a>
            ))}
          </p>
        )}
      </>
    )
  }
  return (
    <>
      {own !== undefined && (
        <div class="bar">
          <span>
            {quiet === '' ? (
              <>
                Goes to <b class="name">{[...new Set(own.receivers.map((one) => one.name))].join(', ')}</b>.
              </>
            ) : (
              <State of="off">{quiet}</State>
            )}
            {next.length > 0 && <span class="quiet"> Next look {nextText(smallest(next))}.</span>}
          </span>
          <AcknowledgeButton alert={own} isAcknowledged={isAcknowledged(own)} changed={reload} />
        </div>
      )}
      {own === undefined && isFiring && hasAlerts && <p>The Alertmanager has not heard of it yet.</p>}
      {decisions.length === 0 && decided.state === 'current' && !isFiring && <p class="quiet">Nobody: nothing was decided about it.</p>}
      <DecisionList decisions={isWhole ? decisions.slice(0, 100) : short} known={known} names={false} />
      {decisions.length > short.length && (
        <Button class="link" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'In short' : `All ${decisions.length} decisions`}
        </Button>
      )}
    </>
  )
}

const nextText = (ms: number): string => (ms - nowMs() < 1000 ? 'now' : `in ${durationText(ms - nowMs())}`)
