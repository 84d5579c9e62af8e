// The routes of the Alertmanager's configuration file, as a tree.
import { ArrowRight } from 'lucide'
import { matcherText } from '../../alerts/matchers.ts'
import { useNotifyingReceivers } from '../../alerts/use-deliveries.ts'
import { classes } from '../../design/classes.ts'
import { isTenant } from '../../server/caller.ts'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import type { LabelSet } from '../../text.ts'
import styles from './notifications.module.css'
import { ReceiverName } from './receiver-name.tsx'

const settings = [
  'group_by',
  'group_wait',
  'group_interval',
  'repeat_interval',
  'mute_time_intervals',
  'active_time_intervals',
] as const

/** As in the file: a route has only the settings that it does not inherit. */
type Route = Readonly<
  Partial<
    {
      receiver: string
      matchers: readonly string[]
      match: LabelSet
      match_re: LabelSet
      continue: boolean
      routes: readonly Route[]
    } & Record<(typeof settings)[number], string | readonly string[]>
  >
>

/** Shows nothing to tenants, who may not read the configuration file's routes. */
export function RoutingTree() {
  const path = alertmanagerPath('api/promhive/routes')
  const root = useApi<Readonly<{ route?: Route }>>(path, { everyMs: 60_000, isEnabled: !isTenant }).answer?.data.route
  const notifies = useNotifyingReceivers(alertmanagerPath, !isTenant)
  if (root === undefined) return null
  return (
    <section class={classes('box', styles.tree)} aria-label="Routing tree">
      <h2>Routing tree</h2>
      <p class="hint small">
        From the configuration file. An alert takes the first branch that matches, or else stays at the parent.
      </p>
      <Branches routes={[root]} inherited="" notifies={notifies} />
    </section>
  )
}

type BranchesProps = Readonly<{
  routes: readonly Route[]
  /** The receiver of the parent route; '' at the root. */
  inherited: string
  notifies: (receiver: string) => boolean
}>

const Branches = ({ routes, inherited, notifies }: BranchesProps) => (
  <ul>
    {routes.map((route, i) => {
      const matchers = matchersOf(route)
      const receiver = route.receiver ?? inherited
      return (
        <li key={i}>
          <div class={styles.node}>
            {matchers.length === 0 ? <span>All alerts</span> : matchers.map((text) => <code key={text}>{text}</code>)}
            <ReceiverName name={receiver} icon={ArrowRight} notifies={notifies(receiver)} />
            <span class="quiet small">{settingTexts(route).join(' · ')}</span>
          </div>
          {route.routes !== undefined && <Branches routes={route.routes} inherited={receiver} notifies={notifies} />}
        </li>
      )
    })}
  </ul>
)

/** The settings that the route itself has, such as `group_wait: 30s`. */
function settingTexts(route: Route): string[] {
  const texts = route.continue === true ? ['continue: true'] : []
  for (const name of settings) {
    const value = route[name]
    if (value !== undefined) texts.push(`${name}: ${[value].flat().join(', ') || '[]'}`)
  }
  return texts
}

function matchersOf({ matchers = [], match = {}, match_re: patterns = {} }: Route): readonly string[] {
  const textsOf = (labels: LabelSet, { isRegex }: Readonly<{ isRegex: boolean }>): string[] =>
    Object.entries(labels).map(([name, value]) => matcherText({ name, value, isRegex, isEqual: true }))
  return [...textsOf(match, { isRegex: false }), ...textsOf(patterns, { isRegex: true }), ...matchers]
}
