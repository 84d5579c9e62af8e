// Narrows what the overview has loaded to one team. Rules, blind spots and nodes concern all teams, so they stay.
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { isOfTeam, type Team } from '../../parts/team-choice.tsx'
import type { LoadedApi } from '../../server/load.ts'
import type { useAlerts } from './firing.tsx'
import type { useMachines } from './machines.tsx'
import type { useSites } from './sites.tsx'

export type View = Readonly<{
  alerts: ReturnType<typeof useAlerts>
  /** Lists the targets that are not up. */
  targets: LoadedApi<TargetsOverview>
  sites: ReturnType<typeof useSites>
  machines: ReturnType<typeof useMachines>
}>

export function viewOfTeam(everything: View, team: Team): View {
  if (team === null) return everything

  const { alerts, targets, sites, machines } = everything
  return {
    alerts: {
      ...alerts,
      all: alerts.all.filter(({ alert }) => isOfTeam(alert.labels, team)),
      firing: alerts.firing.filter(({ alert }) => isOfTeam(alert.labels, team)),
    },
    targets:
      targets.answer === null
        ? targets
        : { ...targets, answer: { ...targets.answer, data: targetsOfTeam(targets.answer.data, team) } },
    sites: { ...sites, all: sites.all.filter(({ labels }) => isOfTeam(labels, team)) },
    machines: { ...machines, all: machines.all.filter(({ labels }) => isOfTeam(labels, team)) },
  }
}

/** Counts only the listed targets. The summary takes the others from the series `up`. */
function targetsOfTeam({ pools }: TargetsOverview, team: Team): TargetsOverview {
  const countsOf = (targets: readonly Readonly<{ health: string }>[]) => ({
    up: 0,
    down: targets.filter(({ health }) => health === 'down').length,
    unknown: targets.filter(({ health }) => health === 'unknown').length,
  })
  const teamPools = pools.map(({ name, targets }) => {
    const teamTargets = targets.filter(({ labels }) => isOfTeam(labels, team))
    return { name, targets: teamTargets, ...countsOf(teamTargets) }
  })
  return { counts: countsOf(teamPools.flatMap(({ targets }) => targets)), reasons: [], pools: teamPools }
}
