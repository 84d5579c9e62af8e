// /notifications of an Alertmanager: alerts in their groups, the next flush of each group, and notifications that were sent,
// suppressed or lost.
import type { DecisionResponse, HistoryResponse } from '../../../protocols/http/decision-responses.ts'
import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { serves, useAddress, useParameter } from '../navigation/address.ts'
import {
  deliveries,
  fateOf,
  fates,
  lostMessages,
  regrouped,
  type Fate,
  type SentAlert,
  type SentGroup,
} from '../alerts/alerts-of-alertmanager.ts'
import { nowMs } from '../server/clock.ts'
import { smallest } from '../graphs/extremes.ts'
import { may } from '../server/caller.ts'
import { takesOrders, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { alertmanagerPath } from '../server/where-alertmanagers-are.ts'
import { equalMatchers, matchersText, matcherText, readMatchers } from '../alerts/matchers.ts'
import { AcknowledgeButton } from '../parts/acknowledge-button.tsx'
import {
  acknowledgementOfAlert,
  DeadReceivers,
  DecisionList,
  quietText,
  Unreached,
  type Known,
  type NamedSilence,
} from '../parts/decisions.tsx'
import { Button } from '../design/button.tsx'
import { Filter } from '../design/choices.tsx'
import { Labels } from '../design/labels.tsx'
import { matches, agoText, commonLabels, durationText, shortened, storyLink, webLink, type LabelSet } from '../text.ts'
import { State } from '../design/state.tsx'
import { WebLink } from '../design/web-link.tsx'
import { OrderButton } from '../parts/order-button.tsx'
import { rankOf } from '../alerts/severity.ts'
import { History } from './notifications/notification-history.tsx'
import { WhereTo } from './notifications/notification-routes.tsx'

type NextFlush = Readonly<{ group: string; receiver: string; labels: LabelSet; owner?: LabelSet; nextLookAt: string }>

const views = [
  ['now', 'Now'],
  ['history', 'History'],
  ['route', 'Where would it go?'],
] as const

export default function NotificationsPage() {
  const [view, setView] = useParameter('view', 'now')
  const loaded = useApi<readonly NamedSilence[]>(alertmanagerPath('api/v2/silences'), {}, 30_000)
  const silences = loaded.answer?.data ?? []
  // the groups contain the alerts too
  const alerts = useApi<readonly SentAlert[]>(view === 'history' ? alertmanagerPath('api/v2/alerts') : '', {}, 10_000).answer?.data ?? []
  const known: Known = { silences, alerts }
  const tabs = (
    <span class="tabs" role="group" aria-label="Show">
      {views.map(([name, title]) => (
        <Button key={name} aria-pressed={view === name} onClick={() => setView(name)}>
          {title}
        </Button>
      ))}
    </span>
  )
  if (view === 'route') return <WhereTo>{tabs}</WhereTo>
  return view === 'history' ? (
    <History known={known}>{tabs}</History>
  ) : (
    <Groups silences={silences} reloadSilences={loaded.again} tabs={tabs} />
  )
}

type GroupsProps = Readonly<{ silences: readonly NamedSilence[]; reloadSilences: () => void; tabs: ComponentChildren }>

function Groups({ silences, reloadSilences, tabs }: GroupsProps) {
  const [filter, setFilter] = useParameter('filter')
  const [receiver, setReceiver] = useParameter('receiver')
  const { parameters } = useAddress()
  // the server evaluates filters with matchers, the browser searches words
  const matchers = /[=~]/.test(filter) ? readMatchers(filter) : null
  const flags = useFlags()
  const takes = serves === 'alertmanager' ? may('admin') : takesOrders(flags)
  const { answer, state, again } = useApi<readonly SentGroup[]>(
    alertmanagerPath('api/v2/alerts/groups'),
    { filter: (matchers ?? []).map(matcherText), ...(receiver !== '' && { receiver }) },
    10_000,
  )
  const flushes = useApi<readonly NextFlush[]>(alertmanagerPath('api/promhive/groups'), {}, 10_000).answer?.data ?? []
  const flushesByKey = Map.groupBy(flushes, (flush) => keyOf(flush.receiver, flush.labels))
  // Tenants may give their receivers the same name.
  const flushOf = ({ receiver: { name }, labels, alerts: [first] }: (typeof groups)[number]): NextFlush | undefined =>
    flushesByKey
      .get(keyOf(name, labels))
      ?.findLast(({ owner = {} }) => Object.entries(owner).every(([label, value]) => first?.labels[label] === value))
  const history = useApi<HistoryResponse>(alertmanagerPath('api/promhive/history'), deliveries, 10_000).answer?.data
  const lost = useMemo(() => lostMessages(history), [history])
  // set only in links to Alertmanager's own pages
  const [by, setBy] = useParameter('customGrouping')
  const names = (parameters.get('group') ?? '').split(',').filter((one) => one !== '')
  const groups = useMemo(() => (by === 'true' ? regrouped(answer?.data ?? [], names) : (answer?.data ?? [])), [answer, by, names.join()])
  const alerts = useMemo(() => groups.flatMap((group) => group.alerts), [groups])
  const known: Known = { silences, alerts }
  const counts = useMemo(() => {
    const all = { active: 0, silenced: 0, inhibited: 0, muted: 0 }
    for (const alert of alerts) all[fateOf(alert)]++
    return all
  }, [alerts])
  const [groupsShown, setGroupsShown] = useState(50)
  const isShown = (fate: Fate): boolean => (parameters.get(fate) ?? String(fate === 'active')) === 'true'
  const shown = groups
    .map((group) => ({
      group,
      alerts: group.alerts.filter(
        (alert) =>
          isShown(fateOf(alert)) &&
          (matchers !== null || filter === '' || matches(filter, JSON.stringify([alert.labels, alert.annotations]))),
      ),
    }))
    .filter((one) => one.alerts.length > 0)
    .sort((a, b) => worstOf(a.alerts) - worstOf(b.alerts) || b.alerts.length - a.alerts.length)
  return (
    <>
      <div class="bar">
        <h1>Notifications</h1>
        {tabs}
        <Filter value={filter} set={setFilter} what='alerts, or severity="page"' />
        <span class="chips" role="group" aria-label="Alerts to show">
          {fates.map((fate) => (
            <FateChip key={fate} fate={fate} isOn={isShown(fate)} count={answer === null ? null : counts[fate]} />
          ))}
        </span>
        {receiver !== '' && (
          <Button title="Show all receivers" onClick={() => setReceiver('')}>
            to {receiver} ×
          </Button>
        )}
        {by === 'true' && (
          <Button title="Show the groups that people are notified of" onClick={() => setBy('')}>
            by {names.join(', ') || 'nothing'} ×
          </Button>
        )}
      </div>
      <DeadReceivers history={history} />
      {state === 'current' && shown.length === 0 && (
        <p class="empty">
          {alerts.length === 0 ? (
            <State of="good">No alerts{filter === '' ? '' : ' that match'}.</State>
          ) : (
            `None of ${alerts.length} alerts is shown: the buttons above show those that nobody is notified of.`
          )}
        </p>
      )}
      {shown.slice(0, groupsShown).map(({ group, alerts: some }) => (
        <Group
          key={keyOf(group.receiver.name, { ...group.labels, ...flushOf(group)?.owner })}
          group={group}
          alerts={some}
          flush={flushOf(group)}
          lost={lost}
          known={known}
          reload={() => [reloadSilences, again].forEach((load) => load())}
          isOpenFirst={shown.length <= 20}
          onFlushed={takes ? again : null}
        />
      ))}
      {shown.length > groupsShown && (
        <p class="hint">
          {shown.length - groupsShown} more groups: filter to see them, or{' '}
          <Button kind="link" onClick={() => setGroupsShown(groupsShown + 500)}>
            show more
          </Button>
        </p>
      )}
    </>
  )
}

type GroupProps = Readonly<{
  group: SentGroup
  alerts: readonly SentAlert[]
  flush: NextFlush | undefined
  lost: ReadonlyMap<string, DecisionResponse>
  known: Known
  reload: () => void
  isOpenFirst: boolean
  /** Called after a flush that the user requested; null if the user may not request one. */
  onFlushed: (() => void) | null
}>

/** The content is only rendered when the group is open, because it may have thousands of alerts. */
function Group({ group, alerts: some, flush, lost, known, reload, isOpenFirst, onFlushed }: GroupProps) {
  const [isOpen, setOpen] = useState(isOpenFirst)
  const unreached = lost.get(some.find(({ fingerprint }) => lost.has(fingerprint))?.fingerprint ?? '')
  return (
    <details class="box" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {Object.keys(group.labels).length === 0 ? <b>All alerts together</b> : <Labels labels={group.labels} />}
        <span>
          {some.length} {some.length === 1 ? 'alert' : 'alerts'} → <b class="name">{group.receiver.name}</b>
        </span>
        {flush !== undefined && <span class="push quiet">next check {untilText(flush.nextLookAt)}</span>}
      </summary>
      {unreached !== undefined && unreached.receiver?.startsWith(`${group.receiver.name}/`) === true && (
        <p class="line">
          <Unreached decision={unreached} />
        </p>
      )}
      {isOpen && <AlertsOfGroup group={group} alerts={some} known={known} reload={reload} />}
      {isOpen && flush !== undefined && onFlushed !== null && (
        <OrderButton
          name="Check now"
          path={alertmanagerPath('api/promhive/groups/flush')}
          parameters={{ group: flush.group }}
          done={onFlushed}
        />
      )}
      {isOpen && flush !== undefined && <Why group={flush.group} receiver={group.receiver.name} known={known} />}
    </details>
  )
}

function AlertsOfGroup({ group, alerts, known, reload }: Pick<GroupProps, 'group' | 'alerts' | 'known' | 'reload'>) {
  const grouped = Object.keys(group.labels)
  const common = commonLabels(alerts.map(({ labels }) => labels))
  for (const name of ['alertname', ...grouped]) delete common[name]
  return (
    <>
      {Object.keys(common).length > 0 && (
        <p class="hint line">
          All of them: <Labels labels={common} />
        </p>
      )}
      <ul class="alerts">
        {alerts.slice(0, 200).map((alert) => (
          <OneAlert key={alert.fingerprint} alert={alert} known={known} reload={reload} without={[...grouped, ...Object.keys(common)]} />
        ))}
      </ul>
      {alerts.length > 200 && <p class="hint">{alerts.length - 200} more: filter to see them.</p>}
    </>
  )
}

const keyOf = (receiver: string, labels: LabelSet): string =>
  JSON.stringify([receiver, Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))])

const worstOf = (alerts: readonly SentAlert[]): number => smallest(alerts.map(({ labels }) => rankOf(labels)))

function untilText(time: string): string {
  const ms = Date.parse(time) - nowMs()
  return ms < 1000 ? 'now' : `in ${durationText(ms)}`
}

function FateChip({ fate, isOn, count }: { fate: Fate; isOn: boolean; count: number | null }) {
  const [, set] = useParameter(fate, String(fate === 'active'))
  return (
    <Button aria-pressed={isOn} onClick={() => set(String(!isOn))}>
      {fate[0]!.toUpperCase() + fate.slice(1)} <b>{count}</b>
    </Button>
  )
}

function OneAlert({ alert, known, reload, without }: { alert: SentAlert; known: Known; reload: () => void; without: readonly string[] }) {
  const fate = fateOf(alert)
  const source = webLink(alert.generatorURL)
  const own = equalMatchers(alert.labels)
  return (
    <li class={fate === 'active' ? 'firing' : 'quieted'}>
      <State of={fate === 'active' ? 'bad' : 'off'}>{fate === 'active' ? 'firing' : fate}</State>
      <div>
        {source === null ? (
          <b class="name title">{alert.labels['alertname']}</b>
        ) : (
          <a class="name title" href={storyLink(source, alert.labels)} rel="noopener noreferrer">
            {alert.labels['alertname']}
          </a>
        )}{' '}
        <span class="name">{shortened(alert.annotations['summary'] ?? alert.annotations['description'] ?? '')}</span>
        <div class="small">
          <Labels labels={alert.labels} without={['alertname', ...without]} />
        </div>
      </div>
      <div class="fate small">
        {fate !== 'active' && <span class="quiet">{quietText(alert, known)}</span>}
        {fate === 'silenced' ? (
          <a href={`silences?${new URLSearchParams({ id: alert.status.silencedBy[0]! }).toString()}`}>Its silence</a>
        ) : (
          may('silence') && <a href={`silences?${new URLSearchParams({ new: '1', filter: matchersText(own) }).toString()}`}>Silence</a>
        )}
        <AcknowledgeButton alert={alert} isAcknowledged={acknowledgementOfAlert(alert, known.silences) !== null} changed={reload} />
        {source !== null && (
          <a href={source} rel="noopener noreferrer">
            Source
          </a>
        )}
        <WebLink to={alert.annotations['runbook_url']}>Runbook</WebLink>
      </div>
      <div class="figures">{agoText(alert.startsAt)}</div>
    </li>
  )
}

/** Loads the reasons when the user opens it. */
function Why(props: { group: string; receiver: string; known: Known }) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details class="why" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Why was somebody notified, or not?</summary>
      {isOpen && <DecisionsOfGroup {...props} />}
    </details>
  )
}

type Explained = Readonly<{ groups: readonly Readonly<{ decisions: readonly DecisionResponse[] }>[] }>

function DecisionsOfGroup({ group, receiver, known }: { group: string; receiver: string; known: Known }) {
  const { answer } = useApi<Explained>(alertmanagerPath('api/promhive/decisions'), { group }, 10_000)
  // routes with the same matchers have the same group keys
  const decisions = (answer?.data.groups ?? [])
    .flatMap((one) => one.decisions)
    .filter((one) => one.receiver === undefined || one.receiver.startsWith(`${receiver}/`))
  return (
    <>
      {answer !== null && decisions.length === 0 && <p class="hint">Nothing was decided since this Alertmanager started.</p>}
      <DecisionList decisions={decisions.toReversed()} known={known} names />
    </>
  )
}
