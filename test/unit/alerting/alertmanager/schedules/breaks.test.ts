import { expect, it } from 'vitest'
import { Route } from '../../../../../src/alerting/alertmanager/routing/route.ts'
import { shortBreakWarning } from '../../../../../src/alerting/alertmanager/schedules/breaks.ts'
import { parseAlertmanagerConfig } from '../../../../../src/config/alertmanager/alertmanager-config.ts'
import { equals } from '../../../../../src/core/model/matcher.ts'
import { matcherOfValues } from '../../../../../src/core/model/scope.ts'
import { promisesOnly, simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { openSchedulingPeer, scheduleDraft } from '../../../../support/alertmanager/schedules.ts'

const treeOf = (route: string): Route =>
  new Route(parseAlertmanagerConfig(`{route: {receiver: r, ${route}}, receivers: [{name: r}]}`, 'a.yml').config.route)

const tree = treeOf(`routes: [
  {matchers: [team=fast], group_interval: 1m},
  {matchers: [team=slow], group_interval: 1h},
  {matchers: [severity=info], group_interval: 1d}]`)

it.each([
  [5, [equals('instance', 'a')], 'refused'],
  [6, [equals('instance', 'a')], 'warned'],
  [6, [equals('severity', 'page'), equals('team', 'other')], 'accepted'],
  [2, [equals('team', 'fast')], 'accepted'],
  [60, [equals('team', 'slow')], 'refused'],
  [61, [equals('team', 'slow')], 'accepted'],
  [30, [matcherOfValues('team', ['fast', 'slow'])], 'refused'],
  [1_000, [equals('severity', 'info')], 'refused'],
  [1, null, 'refused'],
  [2, null, 'accepted'],
])('a break of %i minutes for %j is %s', (minutes, matchers, wanted) => {
  const warning = shortBreakWarning(minutes * 60_000, matchers, [tree])
  expect(warning === null ? 'accepted' : warning.isSerious ? 'refused' : 'warned').toBe(wanted)
})

it('reports an existing schedule while the routes are too slow for it, and refuses another', async () => {
  const clock = simulatedClock(Date.UTC(2027, 0, 4), promisesOnly())
  const shown = new Set<string>()
  const notices = { add: (text) => shown.add(text), remove: (text) => shown.delete(text) }
  const { schedules } = await openSchedulingPeer(clock, { notices })
  const draft = scheduleDraft({ cron: '0 0 * * *', durationMs: 1_439 * 60_000 })
  await schedules.add(draft)

  let routes = [treeOf('group_interval: 5m')]
  await schedules.useRoutes(() => routes)
  const text =
    "an outage may never page: its longest break is 1m, but must be longer than its route's group_interval of 5m"
  expect([await schedules.list(), shown.size]).toMatchObject([[{ warnings: [text] }], 1])
  await expect(schedules.add(draft)).rejects.toThrow(text)

  routes = [treeOf('group_interval: 30s')]
  await clock.advance(60_000)
  expect([shown.size, await schedules.list()]).toMatchObject([0, [{ warnings: [] }]])
})
