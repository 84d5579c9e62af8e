// A group of alerts on /notifications: its receiver, its alerts, its next flush, and the decisions about it.
//
// A decision says what happened to a group's notification, such as `sent` or `silenced`. Its `receiver` includes the
// integration, as in `team/slack[0]`.
import { ChartLine, Send } from 'lucide'
import { useState } from 'preact/hooks'
import type { DecisionResponse, DecisionsResponse } from '../../../../../protocols/http/decision-responses.ts'
import { RunbookButton, SilenceButton } from '../../alerts/alert-buttons.tsx'
import { AlertList, AlertRow, MoreRows, summaryOf, Suppression } from '../../alerts/alert-row.tsx'
import { fateOf, type SentAlert, type SentGroup } from '../../alerts/alerts-of-alertmanager.ts'
import { DecisionList, newestFirst } from '../../alerts/decision-list.tsx'
import { LinkButton } from '../../design/button.tsx'
import { classes } from '../../design/classes.ts'
import { Summary } from '../../design/disclosure.tsx'
import { Icon } from '../../design/icon.tsx'
import { Labels } from '../../design/labels.tsx'
import { AcknowledgeButton } from '../../parts/acknowledge-button.tsx'
import { acknowledgementOfAlert, nextCheckText, Unreached, type Known } from '../../parts/decisions.tsx'
import { OrderButton } from '../../parts/order-button.tsx'
import { may } from '../../server/caller.ts'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { clockText, commonLabels, countText, storyLink, webLink, type LabelSet } from '../../text.ts'
import styles from './notifications.module.css'

/** When the Alertmanager next checks a group for a notification (`nextLookAt`). `group` is the group's key. */
export type NextFlush = Readonly<{
  group: string
  receiver: string
  labels: LabelSet
  /** For a saved route, the labels of the tenant that owns it. */
  owner?: LabelSet
  nextLookAt: string
}>

const alertsMax = 200

type Props = Readonly<{
  group: SentGroup
  /** Those of the group's alerts that pass the page's filters. */
  alerts: readonly SentAlert[]
  flush: NextFlush | undefined
  /** By the fingerprint of an alert: its last notification, if that failed. */
  lost: ReadonlyMap<string, DecisionResponse>
  /** The delivery attempts for all groups, the newest first. */
  deliveries: readonly DecisionResponse[]
  /** The Alertmanager's alerts and silences, which explain a suppression. */
  known: Known
  reload: () => void
  isOpenFirst: boolean
  /** Called after a flush that the user requested; null if the user may not request one. */
  onFlushed: (() => void) | null
}>

/** The content is only rendered when the group is open, because it may have thousands of alerts. */
export function Group({ group, alerts, flush, lost, deliveries, known, reload, isOpenFirst, onFlushed }: Props) {
  const [isOpen, setOpen] = useState(isOpenFirst)
  const isToThisReceiver = ({ receiver }: DecisionResponse): boolean =>
    receiver?.startsWith(`${group.receiver.name}/`) === true

  const undeliveredAlert = alerts.find(({ fingerprint }) => lost.has(fingerprint))
  const failure = undeliveredAlert && lost.get(undeliveredAlert.fingerprint)
  const lastSent = deliveries.find(
    (delivery) => delivery.decision === 'sent' && delivery.group === flush?.group && isToThisReceiver(delivery),
  )
  const sentAt = lastSent?.lastAt ?? lastSent?.at

  const sharedLabels = { ...commonLabels(alerts.map(({ labels }) => labels)), ...group.labels }
  return (
    <details class={classes('box', styles.group)} open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <Summary>
        <b class="name">
          <Icon of={Send} /> {group.receiver.name}
        </b>
        {Object.keys(group.labels).length === 0 ? <span>All alerts together</span> : <Labels labels={group.labels} />}
        <span class="quiet small">{alerts.length === 1 ? '1 alert' : `${countText(alerts.length)} alerts`}</span>
        {failure !== undefined && isToThisReceiver(failure) && <Unreached decision={failure} />}
      </Summary>
      {isOpen && (
        <>
          <CommonLabels labels={sharedLabels} without={['alertname', 'severity', ...Object.keys(group.labels)]} />
          <AlertList isFlush>
            {alerts.slice(0, alertsMax).map((alert) => (
              <OneAlert
                key={alert.fingerprint}
                alert={alert}
                known={known}
                reload={reload}
                without={Object.keys(sharedLabels)}
              />
            ))}
            {alerts.length > alertsMax && (
              <MoreRows>{countText(alerts.length - alertsMax)} more: filter to see them.</MoreRows>
            )}
          </AlertList>
        </>
      )}
      {isOpen && flush !== undefined && (
        <div class={styles.foot}>
          <CollapsedDecisions group={flush.group} receiver={group.receiver.name} known={known} />
          <span class={styles.check}>
            <span>
              {sentAt !== undefined && `Notified ${clockText(sentAt)} · `}
              {nextCheckText(Date.parse(flush.nextLookAt))}
            </span>
            {onFlushed !== null && (
              <OrderButton
                name="Check now"
                path={alertmanagerPath('api/promhive/groups/flush')}
                parameters={{ group: flush.group }}
                done={onFlushed}
              />
            )}
          </span>
        </div>
      )}
    </details>
  )
}

const CommonLabels = ({ labels, without }: Readonly<{ labels: LabelSet; without: readonly string[] }>) =>
  Object.keys(labels).every((name) => without.includes(name)) ? null : (
    <p class={styles.common}>
      Common labels <Labels labels={labels} without={without} />
    </p>
  )

function OneAlert({
  alert,
  known,
  reload,
  without,
}: {
  alert: SentAlert
  known: Known
  reload: () => void
  without: readonly string[]
}) {
  const { labels, annotations } = alert
  const isAcknowledged = acknowledgementOfAlert(alert, known.silences) !== null
  const source = webLink(alert.generatorURL)
  const name = labels['alertname']
  return (
    <AlertRow
      status={{ state: 'firing', fate: isAcknowledged ? 'acknowledged' : fateOf(alert), labels }}
      title={source === null ? name : <a href={storyLink(source, labels)} rel="noopener noreferrer" children={name} />}
      summary={summaryOf(annotations)}
      delivery={<Suppression alert={alert} known={known} />}
      sinceMs={Date.parse(alert.startsAt)}
      actions={
        <>
          <RunbookButton annotations={annotations} isSmall />
          {source !== null && (
            <LinkButton
              icon={ChartLine}
              label="Source"
              data-action="source"
              isSmall
              href={source}
              rel="noopener noreferrer"
            />
          )}
          <AcknowledgeButton alert={alert} isAcknowledged={isAcknowledged} isSmall changed={reload} />
          {may('silence') && <SilenceButton labels={labels} isSmall changed={reload} />}
        </>
      }
    >
      <Labels labels={labels} without={['alertname', 'severity', ...without]} />
    </AlertRow>
  )
}

type DecisionsProps = Readonly<{ group: string; receiver: string; known: Known }>

/** Loads the reasons when the user opens it. */
function CollapsedDecisions(props: DecisionsProps) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <Summary class="quiet small">Why was somebody notified, or not?</Summary>
      {isOpen && <DecisionsOfGroup {...props} />}
    </details>
  )
}

function DecisionsOfGroup({ group, receiver, known }: DecisionsProps) {
  const { answer } = useApi<DecisionsResponse>(alertmanagerPath('api/promhive/decisions'), {
    parameters: { group },
    everyMs: 10_000,
  })
  // Routes with the same matchers have the same group keys, so the response may include other receivers
  const decisions = (answer?.data.groups ?? [])
    .flatMap((decidedGroup) => decidedGroup.decisions)
    .filter((decision) => decision.receiver === undefined || decision.receiver.startsWith(`${receiver}/`))
  return (
    <>
      {answer !== null && decisions.length === 0 && (
        <p class="hint">Nothing was decided since this Alertmanager started.</p>
      )}
      <DecisionList decisions={newestFirst(decisions)} known={known} names />
    </>
  )
}
