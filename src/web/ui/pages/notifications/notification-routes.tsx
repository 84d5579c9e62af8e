// Shows the receivers of an alert with given labels, and the matching routes.
import { ChevronRight, Send } from 'lucide'
import { useNotifyingReceivers } from '../../alerts/use-deliveries.ts'
import { Filter } from '../../design/choices.tsx'
import { Icon } from '../../design/icon.tsx'
import { List } from '../../design/list.tsx'
import { Figures } from '../../incidents/figures.tsx'
import { useParameter } from '../../navigation/address.ts'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { durationText } from '../../text.ts'
import { readLabels } from './label-text.ts'
import styles from './notifications.module.css'
import { ReceiverName } from './receiver-name.tsx'

type MatchingRoutes = readonly Readonly<{
  receiver: string
  /** The matchers of each route from the root down to the matching one. */
  way: readonly string[]
  groupBy: readonly string[]
  groupWaitMs: number
  groupIntervalMs: number
  repeatIntervalMs: number
  muteTimeIntervals: readonly string[]
  activeTimeIntervals: readonly string[]
}>[]

const example = 'alertname="DiskFull", severity="page"'

export function RoutingTest() {
  const [text, setText] = useParameter('labels')
  const labelSet = readLabels(text)
  const isLabelSet = labelSet !== null
  const labels = JSON.stringify(labelSet ?? {})
  const notifies = useNotifyingReceivers(alertmanagerPath)
  const { answer } = useApi<MatchingRoutes>(alertmanagerPath('api/promhive/receivers'), { parameters: { labels } })
  return (
    <>
      <div class="bar">
        <Filter value={text} set={setText} what="routes by the labels of an alert" placeholder={example} isWide />
        <span class="hint" role="status">
          {isLabelSet ? 'Type the labels of an alert to see its routes.' : `Write labels as ${example}.`}
        </span>
      </div>
      {answer !== null && isLabelSet && (
        <List>
          {answer.data.map((route, routeIndex) => (
            <li key={routeIndex} class={styles.route}>
              <div class={styles.path}>
                {route.way.map((matchers, i) => [
                  i === 0 ? <span class="quiet">Every alert</span> : <code>{matchers}</code>,
                  <Icon of={ChevronRight} class="quiet" />,
                ])}
                <ReceiverName name={route.receiver} icon={Send} notifies={notifies(route.receiver)} />
              </div>
              <Figures
                of={[
                  ['Group by', route.groupBy.join(', ') || 'nothing'],
                  ['Group wait', durationText(route.groupWaitMs)],
                  ['Group interval', durationText(route.groupIntervalMs)],
                  ['Repeat interval', durationText(route.repeatIntervalMs)],
                  route.muteTimeIntervals.length > 0 && ['Muted during', route.muteTimeIntervals.join(', ')],
                  route.activeTimeIntervals.length > 0 && ['Active only during', route.activeTimeIntervals.join(', ')],
                ]}
              />
            </li>
          ))}
        </List>
      )}
    </>
  )
}
