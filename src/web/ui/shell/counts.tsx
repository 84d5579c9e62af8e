// Shows the numbers of alerts, of failed targets and sites, and of unresponsive nodes in the navigation, with links to
// them.
import { Globe, type IconNode } from 'lucide'
import { serves } from '../navigation/address.ts'
import type { AlertCounts } from '../../../../protocols/http/prometheus-responses.ts'
import { isReliable, type LoadedApi, useApiState } from '../server/load.ts'
import { levelOf } from '../alerts/severity.ts'
import { countText } from '../text.ts'
import { classes } from '../design/classes.ts'
import { Icon } from '../design/icon.tsx'
import { stateIcons, type StateKind } from '../design/state.tsx'
import styles from './counts.module.css'

/** A count beside the link to `page` in the navigation. */
type Mark = Readonly<{
  page: string
  kind: StateKind
  /** Instead of the state's icon. */
  icon?: IconNode
  link: string
  /** Description for one, and for several. */
  what: readonly [string, string]
  /** Null if the number is unknown. */
  count: (counts: AlertCounts) => number | null
}>

/** Number of firing alerts of a level. Alerts like `Watchdog`, which fire while everything works, are not counted. */
const firing = (counts: AlertCounts, level: string): number =>
  Object.entries(counts.severities).reduce(
    (sum, [severity, count]) => sum + (levelOf({ severity }) === level ? count : 0),
    0,
  )

const marks: readonly Mark[] = [
  {
    page: 'alerts',
    kind: 'bad',
    link: 'alerts?state=firing',
    what: ['firing alert', 'firing alerts'],
    count: (counts) => firing(counts, 'bad'),
  },
  {
    page: 'alerts',
    kind: 'warning',
    link: 'alerts?state=firing',
    what: ['firing warning', 'firing warnings'],
    count: (counts) => firing(counts, 'warning'),
  },
  {
    page: 'alerts',
    kind: 'waiting',
    link: 'alerts?state=pending',
    what: ['pending alert', 'pending alerts'],
    count: ({ pending }) => pending,
  },
  {
    page: 'targets',
    kind: 'bad',
    link: 'targets?health=down',
    what: ['target is down', 'targets are down'],
    count: ({ targetsDown }) => targetsDown,
  },
  {
    page: 'targets',
    kind: 'bad',
    icon: Globe,
    link: 'targets?health=down',
    what: ['site is down', 'sites are down'],
    count: ({ sitesDown }) => sitesDown,
  },
  {
    page: 'cluster',
    kind: 'bad',
    link: 'cluster',
    what: ['node is unresponsive', 'nodes are unresponsive'],
    count: ({ nodesSilent }) => nodesSilent,
  },
]

export const useCounts = (): LoadedApi<AlertCounts> =>
  useApiState('api/promhive/alert_counts', { everyMs: 10_000, isEnabled: serves === 'prometheus' })

type Props = Readonly<{ /** The page whose counts are shown. */ of: string; counts: LoadedApi<AlertCounts> }>

export function Counts({ of, counts: loaded }: Props) {
  const own = marks.filter(({ page }) => page === of)
  // Unknown counts get a mark of their own, because a navigation without numbers would suggest that all is well
  const unknown = (
    <span
      class={classes(styles.count, loaded.problem === '' && 'late')}
      data-state="off"
      title={`The number of problems is unknown. ${loaded.problem}`}
    >
      ?
    </span>
  )
  if (!isReliable(loaded)) return own.length > 0 && unknown
  return own.map(({ count, kind, icon = stateIcons[kind], link, what }) => {
    const number = count(loaded.answer!.data)
    if (!number) return number === null && unknown
    const text = `${countText(number)} ${what[number === 1 ? 0 : 1]}`
    return (
      <a key={what[0]} class={styles.count} data-state={kind} href={link} title={text} aria-label={text}>
        <Icon of={icon} /> {countText(number)}
      </a>
    )
  })
}
