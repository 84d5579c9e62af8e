// An alert keeps its labels when its target is renamed. The status page must still know whose outage it is.
import { expect, it } from 'vitest'
import { channels } from '../../../../protocols/bus/control.ts'
import { outageAlerts } from '../../../../src/analysis/status-page/outage-alerts.ts'
import { formerNamesLabel } from '../../../../src/core/model/targets/setting-labels.ts'
import { sourcesOf } from '../../../../src/server/status-page/sources.ts'
import { watch, type Target } from '../../../support/paging/outages.ts'

it('an outage follows a rename, and is not that of the target which takes the old name', async () => {
  const targets: Record<string, Target> = {
    old: { respond: (index) => (index < 0 ? 'a 1' : 500), labels: {} },
    newcomer: { respond: () => 'a 1', labels: {} },
  }
  const server = watch(targets, { rules: ['TargetDown'], downAfterMs: 60_000 })
  await server.begin(60)
  await server.pass(120)

  const { world } = server
  const formerNames = [{ job: 'node', instance: 'old', machine: '', untilMs: world.clock.nowMs() }]
  Object.assign(targets.old.labels, { instance: 'new', [formerNamesLabel]: JSON.stringify(formerNames) })
  Object.assign(targets.newcomer.labels, { instance: 'old' })
  server.install()
  await server.pass(90)

  const groups = await world.run(world.server('a')!.roles.control.request(channels.ruleGroups, null))
  const alertOf = outageAlerts(groups.flat(), [], sourcesOf({ backend: {} }).labelEffect)
  const states = ['new', 'old'].map((instance) =>
    alertOf({
      name: { job: 'node', instance, distinctions: [] },
      namesakes: { own: [[]], others: [] },
      alertNames: ['TargetDown'],
    }),
  )
  expect(states).toEqual(['firing', undefined])
})
