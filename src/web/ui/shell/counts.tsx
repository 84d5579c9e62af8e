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
  /** The words after the number. */
  singular: string
  plural: string
  /** Null if the number is unknown. */
  count: (counts: AlertCounts) => number | null
}>

/** Number of firing alerts of a level. Alerts like `Watchdog`, which fire while everything works, are not counted. */
const firingCount = (counts: AlertCounts, level: string): number =>
  Object.entries(counts.severities).reduce(
    (sum, [severity, count]) => sum + (levelOf({ severity }) === level ? count : 0),
    0,
  )

const marks: readonly Mark[] = [
  {
    page: 'alerts',
    kind: 'bad',
    link: 'alerts?state=firing',
    singular: 'firing alert',
    plural: 'firing alerts',
    count: (counts) => firingCount(counts, 'bad'),
  },
  {
    page: 'alerts',
    kind: 'warning',
    link: 'alerts?state=firing',
    singular: 'firing warning',
    plural: 'firing warnings',
    count: (counts) => firingCount(counts, 'warning'),
  },
  {
    page: 'alerts',
    kind: 'waiting',
    link: 'alerts?state=pending',
    singular: 'pending alert',
    plural: 'pending alerts',
    count: ({ pending }) => pending,
  },
  {
    page: 'targets',
    kind: 'bad',
    link: 'targets?health=down',
    singular: 'target is down',
    plural: 'targets are down',
    count: ({ targetsDown }) => targetsDown,
  },
  {
    page: 'targets',
    kind: 'bad',
    icon: Globe,
    link: 'targets?health=down',
    singular: 'site is down',
    plural: 'sites are down',
    count: ({ sitesDown }) => sitesDown,
  },
  {
    page: 'cluster',
    kind: 'bad',
    link: 'cluster',
    singular: 'node is unresponsive',
    plural: 'nodes are unresponsive',
    count: ({ nodesSilent }) => nodesSilent,
  },
]

export const useCounts = (): LoadedApi<AlertCounts> =>
  useApiState('api/promhive/alert_counts', { everyMs: 10_000, isEnabled: serves === 'prometheus' })

type Props = Readonly<{ page: string; counts: LoadedApi<AlertCounts> }>

/** The counts beside the link to one page. */
export function Counts({ page, counts: loaded }: Props) {
  const pageMarks = marks.filter((mark) => mark.page === page)
  // Unknown counts get a mark of their own, because a navigation without numbers would suggest that all is well
  const unknownMark = (
    <span
      class={classes(styles.count, loaded.problem === '' && 'late')}
      data-state="off"
      title={`The number of problems is unknown. ${loaded.problem}`}
    >
      ?
    </span>
  )
  if (!isReliable(loaded)) return pageMarks.length > 0 && unknownMark

  return pageMarks.map(({ count, kind, icon = stateIcons[kind], link, singular, plural }) => {
    const number = count(loaded.answer!.data)
    if (number === null) return unknownMark
    if (!number) return null

    const text = `${countText(number)} ${number === 1 ? singular : plural}`
    return (
      <a key={singular} class={styles.count} data-state={kind} href={link} title={text} aria-label={text}>
        <Icon of={icon} /> {countText(number)}
      </a>
    )
  })
}
