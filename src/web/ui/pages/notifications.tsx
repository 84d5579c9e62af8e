// /notifications of an Alertmanager: alerts in their groups, the next flush of each group, and notifications that were
// sent, suppressed or lost, and the receivers.
//
// An alert's fate is `active`, or the reason why it is suppressed: `silenced`, `inhibited` or `muted`.
import { BellOff, CircleCheck, X } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { smallest } from '../../../core/base/extremes.ts'
import {
  fateOf,
  fates,
  regrouped,
  type Fate,
  type SentAlert,
  type SentGroup,
} from '../alerts/alerts-of-alertmanager.ts'
import { matcherText, readMatchers } from '../alerts/matchers.ts'
import { rankOf } from '../alerts/severity.ts'
import { useDeliveries } from '../alerts/use-deliveries.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter, Segments } from '../design/choices.tsx'
import { Empty } from '../design/empty.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { go, serves, useAddress, useParameter } from '../navigation/address.ts'
import { viewsOfPages } from '../navigation/views.ts'
import { DeadReceivers, type Known, type NamedSilence } from '../parts/decisions.tsx'
import { may } from '../server/caller.ts'
import { takesOrders, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { alertmanagerPath } from '../server/where-alertmanagers-are.ts'
import { capitalized, countText, matches, type LabelSet } from '../text.ts'
import { Group, type NextFlush } from './notifications/notification-group.tsx'
import { History } from './notifications/notification-history.tsx'
import { RoutingTest } from './notifications/notification-routes.tsx'
import { Receivers } from './notifications/receivers.tsx'
import { RoutingTree } from './notifications/routing-tree.tsx'

const groupsShownAtFirst = 50
const groupsAddedPerClick = 500
/** If there are more groups than this, they begin folded. */
const openGroupsMax = 20

export default function NotificationsPage() {
  const [view, setView] = useParameter('view', 'now')
  const silenceList = useApi<readonly NamedSilence[]>(alertmanagerPath('api/v2/silences'), { everyMs: 10_000 })
  const silences = silenceList.answer?.data ?? []
  // Only the history needs this request. The view of the groups gets its alerts with the groups
  const alertList = useApi<readonly SentAlert[]>(alertmanagerPath('api/v2/alerts'), {
    everyMs: 10_000,
    isEnabled: view === 'history',
  })
  const alerts = alertList.answer?.data ?? []

  const renderView = () => {
    if (view === 'route')
      return (
        <>
          <RoutingTest />
          <RoutingTree />
        </>
      )
    if (view === 'receivers') return <Receivers />
    if (view === 'history') return <History known={{ silences, alerts }} />
    return <Groups silences={silences} reloadSilences={silenceList.again} />
  }

  return (
    <>
      <PageHeader title="Notifications">
        <Segments label="Show" value={view} choose={setView} options={viewsOfPages.notifications} isTabs />
      </PageHeader>
      {renderView()}
    </>
  )
}

type GroupsProps = Readonly<{ silences: readonly NamedSilence[]; reloadSilences: () => void }>

function Groups({ silences, reloadSilences }: GroupsProps) {
  const [filter, setFilter] = useParameter('filter')
  const [receiver, setReceiver] = useParameter('receiver')
  const { page, parameters } = useAddress()
  // The server evaluates a filter that consists of matchers. Any other text is searched for here
  const matchers = /[=~]/.test(filter) ? readMatchers(filter) : null
  const flags = useFlags()
  /** Whether the user may flush a group at once. */
  const mayFlush = serves === 'alertmanager' ? may('admin') : takesOrders(flags)
  const { answer, state, again } = useApi<readonly SentGroup[]>(alertmanagerPath('api/v2/alerts/groups'), {
    parameters: { filter: (matchers ?? []).map(matcherText), ...(receiver !== '' && { receiver }) },
    everyMs: 10_000,
  })

  const flushes =
    useApi<readonly NextFlush[]>(alertmanagerPath('api/promhive/groups'), { everyMs: 10_000 }).answer?.data ?? []
  const flushesByKey = Map.groupBy(flushes, (flush) => keyOf(flush.receiver, flush.labels))
  // Receivers of different tenants may have the same name, so the owner's labels must match the group's alerts too
  const flushOf = (group: (typeof groups)[number]): NextFlush | undefined => {
    const [firstAlert] = group.alerts
    const ownsAlerts = ({ owner = {} }: NextFlush): boolean =>
      Object.entries(owner).every(([label, value]) => firstAlert?.labels[label] === value)
    return flushesByKey.get(keyOf(group.receiver.name, group.labels))?.findLast(ownsAlerts)
  }

  const { attempts, dead, lost } = useDeliveries(alertmanagerPath)

  // `customGrouping` and `group` come only from links in the format of Alertmanager's own UI
  const [customGrouping, setCustomGrouping] = useParameter('customGrouping')
  const groupingLabels = (parameters.get('group') ?? '').split(',').filter((name) => name !== '')
  const groups = useMemo(
    () => (customGrouping === 'true' ? regrouped(answer?.data ?? [], groupingLabels) : (answer?.data ?? [])),
    [answer, customGrouping, groupingLabels.join()],
  )
  const alerts = useMemo(() => groups.flatMap((group) => group.alerts), [groups])
  const known: Known = { silences, alerts }
  const counts = useMemo(() => {
    const countByFate = { active: 0, silenced: 0, inhibited: 0, muted: 0 }
    for (const alert of alerts) countByFate[fateOf(alert)]++
    return countByFate
  }, [alerts])
  const [groupLimit, setGroupLimit] = useState(groupsShownAtFirst)

  const isShownByDefault = (fate: Fate): boolean => fate === 'active'
  const isShown = (fate: Fate): boolean =>
    parameters.has(fate) ? parameters.get(fate) === 'true' : isShownByDefault(fate)
  const toggle = (fate: Fate): void => {
    const next = new URLSearchParams(parameters)
    // The URL has a parameter only for a choice that differs from the default
    if (isShown(fate) === isShownByDefault(fate)) next.set(fate, String(!isShown(fate)))
    else next.delete(fate)
    go(page, next, { replace: true })
  }

  const searchesText = matchers === null && filter !== ''
  const isListed = (alert: SentAlert): boolean => {
    if (!isShown(fateOf(alert))) return false
    return !searchesText || matches(filter, JSON.stringify([alert.labels, alert.annotations]))
  }
  const shownGroups = groups
    .map((group) => ({ group, alerts: group.alerts.filter(isListed) }))
    .filter((entry) => entry.alerts.length > 0)
    .sort((a, b) => worstSeverityRank(a.alerts) - worstSeverityRank(b.alerts) || b.alerts.length - a.alerts.length)

  const reloadAll = (): void => {
    reloadSilences()
    again()
  }

  return (
    <>
      <div class="bar">
        <Filter value={filter} set={setFilter} what="alerts" placeholder='Filter by text or severity="page"' />
        <Chips
          chips={fates.map((value) => ({ value, name: capitalized(value), count: counts[value] }))}
          chosen={fates.filter(isShown)}
          choose={(fate) => toggle(fate as Fate)}
          waits={answer === null}
        />
        {receiver !== '' && (
          <Button icon={X} title="Show all receivers" onClick={() => setReceiver('')}>
            Receiver: {receiver}
          </Button>
        )}
        {customGrouping === 'true' && (
          <Button icon={X} title="Show the groups of the routes" onClick={() => setCustomGrouping('')}>
            Grouped by {groupingLabels.join(', ') || 'nothing'}
          </Button>
        )}
      </div>
      <DeadReceivers receivers={dead} />
      {state === 'current' &&
        shownGroups.length === 0 &&
        (alerts.length === 0 ? (
          <Empty icon={CircleCheck} title={filter === '' ? 'No alerts' : 'No alerts that match'} />
        ) : (
          <Empty icon={BellOff} title="No alerts to show">
            The filter and the buttons above hide{' '}
            {alerts.length === 1 ? 'one alert' : `${countText(alerts.length)} alerts`}.
          </Empty>
        ))}
      {shownGroups.slice(0, groupLimit).map(({ group, alerts: shownAlerts }) => (
        <Group
          key={keyOf(group.receiver.name, { ...group.labels, ...flushOf(group)?.owner })}
          group={group}
          alerts={shownAlerts}
          flush={flushOf(group)}
          lost={lost}
          deliveries={attempts}
          known={known}
          reload={reloadAll}
          isOpenFirst={shownGroups.length <= openGroupsMax}
          onFlushed={mayFlush ? again : null}
        />
      ))}
      {shownGroups.length > groupLimit && (
        <p class="hint">
          {shownGroups.length - groupLimit} more groups: filter to see them, or{' '}
          <Button kind="link" onClick={() => setGroupLimit(groupLimit + groupsAddedPerClick)}>
            show more
          </Button>
        </p>
      )}
    </>
  )
}

const keyOf = (receiver: string, labels: LabelSet): string =>
  JSON.stringify([receiver, Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))])

/** The rank of the worst severity. Lower is worse. */
const worstSeverityRank = (alerts: readonly SentAlert[]): number => smallest(alerts.map(({ labels }) => rankOf(labels)))
