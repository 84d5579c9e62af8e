// /overview, the start page: what is wrong now, what has changed, and the next step while the setup is incomplete.
import type { TargetsOverview } from '../../../../protocols/http/prometheus-responses.ts'
import { isInformational } from '../alerts/severity.ts'
import { PageHeader } from '../design/page-header.tsx'
import { useSampledRange } from '../graphs/sampled-range.ts'
import { useLater } from '../navigation/later.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { TeamChoice, useTeam } from '../parts/team-choice.tsx'
import { isTenant } from '../server/caller.ts'
import { nowMs, useNow } from '../server/clock.ts'
import { useApiState } from '../server/load.ts'
import { useFirstRange } from '../time/first-range.ts'
import { resolveRange, useTimeRange } from '../time/range.ts'
import { TimePicker } from '../time/time-picker.tsx'
import { BlindSpots, useBlindSpots } from './overview/blind-spots.tsx'
import { Dashboards } from './overview/dashboards.tsx'
import { DownTargets } from './overview/down-targets.tsx'
import { Firing, useAlerts } from './overview/firing.tsx'
import { Machines, useMachines } from './overview/machines.tsx'
import { NextStep } from './overview/next-step.tsx'
import styles from './overview/overview.module.css'
import { OverviewSection } from './overview/section.tsx'
import { Sites, useSites } from './overview/sites.tsx'
import { Summary } from './overview/summary.tsx'
import { viewOfTeam } from './overview/team-view.ts'
import { isTrial } from '../navigation/address.ts'

/** Graphs of a longer range are refreshed less often: they cost more, and change more slowly. */
const shortRangeMsMax = 6 * 3_600_000
const shortRangeRefreshMs = 30_000
const longRangeRefreshMs = 120_000

export default function OverviewPage() {
  // The last hour, or less while the server has only a few minutes of samples
  const firstRange = useFirstRange({ from: 'now-1h', to: 'now' })
  const [chosenRange, setRange] = useTimeRange(firstRange)
  const { startMs, endMs } = resolveRange(chosenRange, nowMs())
  const refreshTick = useNow(endMs - startMs > shortRangeMsMax ? longRangeRefreshMs : shortRangeRefreshMs)
  const range = useSampledRange(chosenRange, setRange, refreshTick)

  const team = useTeam()
  const allAlerts = useAlerts()
  const allTargets = useApiState<TargetsOverview>('api/v1/targets/overview', {
    // The counts cover all teams, so a team's targets that are not scraped yet must be listed
    parameters: { health: team === null ? 'down' : ['down', 'unknown'] },
    everyMs: 10_000,
  })
  // Faults that keep alerts from firing or arriving, such as a job without targets
  const blindSpots = useBlindSpots()
  // All checks and blackbox probes
  const allSites = useSites()
  const allMachines = useMachines(allAlerts.firing)
  const everything = { alerts: allAlerts, targets: allTargets, sites: allSites, machines: allMachines }
  const { alerts, targets, sites, machines } = viewOfTeam(everything, team)

  // The code of these sections is loaded separately, so that the summary appears sooner
  const Changes = useLater(async () => (await import('./overview/changes.tsx')).Changes)
  const Services = useLater(async () => (await import('./overview/services.tsx')).Services)

  // Alerts may be missing while there is a blind spot. Mere notes stay below them
  const leadsWithBlindSpots = blindSpots.all.length > 0
  const counts = allTargets.answer?.data.counts
  const mayShowNextStep = !isTenant && !isTrial
  // `gaps` are the server's warnings that data is missing
  const isComplete = alerts.loaded.answer !== null && alerts.loaded.gaps.length === 0 && targets.gaps.length === 0

  const alertLabels = alerts.firing.map(({ alert }) => alert.labels).filter((labels) => !isInformational(labels))
  const downTargetLabels = (targets.answer?.data.pools ?? []).flatMap((pool) =>
    pool.targets.filter(({ health }) => health === 'down').map(({ labels }) => labels),
  )
  const troubledJobs = [...alertLabels, ...downTargetLabels].flatMap((labels) => labels['job'] ?? [])
  return (
    <>
      <PageHeader title="Overview">
        <TeamChoice />
        <TimePicker range={chosenRange} set={setRange} isDefault={chosenRange === firstRange} />
      </PageHeader>
      <div>
        <LoadBoundary>
          <Summary {...{ everything, team, blindSpots, range }} />
        </LoadBoundary>
      </div>
      {mayShowNextStep && isComplete && counts !== undefined && (
        <NextStep targets={counts.up + counts.down + counts.unknown} hasRules={alerts.rules.length > 0} />
      )}
      <div class={styles.page}>
        <div class={styles.layout}>
          <div>
            {leadsWithBlindSpots && <BlindSpots {...blindSpots} />}
            <Firing {...alerts} />
            <DownTargets loaded={targets} />
            {!leadsWithBlindSpots && <BlindSpots {...blindSpots} />}
          </div>
          <div class={styles.side}>
            {Changes && <Changes chosen={chosenRange} range={range} team={team} />}
            <OverviewSection title="Dashboards" aside={<a href="dashboards">All dashboards</a>}>
              <Dashboards troubledJobs={troubledJobs} />
            </OverviewSection>
          </div>
          <div>
            {Services && <Services range={range} team={team} />}
            <Machines {...machines} range={range} />
            <Sites {...sites} range={range} />
          </div>
        </div>
      </div>
    </>
  )
}
