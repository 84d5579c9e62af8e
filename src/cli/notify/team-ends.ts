// Keeps a team's alerts from the default channels, if its route must continue to routes of the user.
//
//   routes:
//     - { matchers: &team-shop [team=shop], receiver: team-shop, continue: true }
//     - …                                                   the user's routes
//     - { matchers: *team-shop, receiver: nobody-else }     the end
//     - …                                                   the routes for the default channels
//
// The alias ensures that only alerts end here which the team's route has taken, however the user edits that route. If
// it is deleted or moved below its end, the file does not load. Matchers such as team!=shop on the later routes would
// change the keys of their groups with each new team, so that all firing alerts would page again.
import { printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import type { YamlEdit } from '../../core/yaml/text-edit.ts'
import { channelsOf } from './channels.ts'
import { descendantsOf, routesPath } from './routes.ts'
import { endOf, endReceiver, isForDefault, otherRoutesFrom, teamMatchers, teamRoutesOf } from './team-routes.ts'

/** The edits for one end that is missing or needless. None if all ends are right. */
export function nextEndEdits(config: AlertmanagerConfig): YamlEdit[] {
  const { route: top, receivers } = config
  if (channelsOf(config).some(({ receiver }) => receiver === endReceiver)) return []
  const receiverIndex = receivers.findIndex(({ name }) => name === endReceiver)

  for (const { team, receiver, route } of teamRoutesOf(top)) {
    const laterRoutes = otherRoutesFrom(top, top.routes.indexOf(route))
    const lastOwn = laterRoutes.findLastIndex((later) => !isForDefault(later, top))
    const firstDefault = route.continue && lastOwn >= 0 ? laterRoutes[lastOwn + 1] : undefined
    const end = endOf(top, route)
    if (end !== undefined && otherRoutesFrom(top, top.routes.indexOf(end)).length === 0)
      return [{ kind: 'remove', path: [...routesPath, top.routes.indexOf(end)] }]
    if (end !== undefined || firstDefault === undefined) continue

    const anchor = /^[\w-]+$/.test(receiver) ? receiver : `team-${sha256Hex(printMatchers(route.matchers)).slice(0, 8)}`
    const endWith = (matchers: string): string =>
      `matchers: ${matchers} # The default channels do not get this team's alerts. Put your own routes above this one\n` +
      `receiver: ${endReceiver}`
    const path = [...routesPath, top.routes.indexOf(route), 'matchers']
    const index = top.routes.indexOf(firstDefault)
    return [
      ...(receiverIndex < 0 ? [{ kind: 'insert', path: ['receivers'], yaml: `name: ${endReceiver}` } as const] : []),
      { kind: 'set', path, yaml: `&${anchor} ${teamMatchers(team)}` },
      { kind: 'insert', path: routesPath, index, yaml: endWith(`*${anchor}`), expanded: endWith(teamMatchers(team)) },
    ]
  }

  const isUsed = [top, ...descendantsOf(top)].some(({ receiver }) => receiver === endReceiver)
  return receiverIndex < 0 || isUsed ? [] : [{ kind: 'remove', path: ['receivers', receiverIndex] }]
}
