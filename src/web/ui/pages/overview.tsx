// /overview, the start page: what is wrong now, what has changed, and the next step while the setup is incomplete.
import type { TargetsOverview } from '../../../../protocols/http/prometheus-responses.ts'
import { isInformational } from '../alerts/severity.ts'
import { PageHeader } from '../design/page-header.tsx'
import { useSampledRange } from '../graphs/sampled-range.ts'
import { useLater } from '../navigation/later.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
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
import { isTrial } from '../navigation/address.ts'

export default function OverviewPage() {
  // The last hour, or less while the server has only a few minutes of samples
  const firstRange = useFirstRange({ from: 'now-1h', to: 'now' })
  const [chosen, choose] = useTimeRange(firstRange)
  const { startMs, endMs } = resolveRange(chosen, nowMs())
  // Graphs of more than six hours are refreshed less often: they cost more, and change more slowly
  const range = useSampledRange(chosen, choose, useNow(endMs - startMs > 6 * 3_600_000 ? 120_000 : 30_000))

  const alerts = useAlerts()
  const targets = useApiState<TargetsOverview>('api/v1/targets/overview', {
    parameters: { health: 'down' },
    everyMs: 10_000,
  })
  // Faults that keep alerts from firing or arriving, such as a job without targets
  const blindSpots = useBlindSpots()
  // The web sites that the blackbox exporter probes
  const sites = useSites()
  const machines = useMachines(alerts.firing)

  // The code of these sections is loaded separately, so that the summary appears sooner
  const Changes = useLater(async () => (await import('./overview/changes.tsx')).Changes)
  const Services = useLater(async () => (await import('./overview/services.tsx')).Services)

  const counts = targets.answer?.data.counts
  const troubledJobs = [
    ...alerts.firing.map(({ alert }) => alert.labels).filter((labels) => !isInformational(labels)),
    ...(targets.answer?.data.pools ?? []).flatMap((pool) => pool.targets.map(({ labels }) => labels)),
  ].flatMap((labels) => labels['job'] ?? [])
  return (
    <>
      <PageHeader title="Overview">
        <TimePicker range={chosen} set={choose} isDefault={chosen === firstRange} />
      </PageHeader>
      <div>
        <LoadBoundary>
          <Summary {...{ alerts, targets, blindSpots, sites, machines, range }} />
        </LoadBoundary>
      </div>
      {!isTenant &&
        !isTrial &&
        alerts.loaded.gaps.length + targets.gaps.length === 0 &&
        alerts.loaded.answer !== null &&
        counts !== undefined && (
          <NextStep targets={counts.up + counts.down + counts.unknown} hasRules={alerts.rules.length > 0} />
        )}
      <div class={styles.page}>
        <div class={styles.layout}>
          <div>
            <Firing {...alerts} />
            <DownTargets loaded={targets} />
            <BlindSpots {...blindSpots} hasRules={alerts.rules.length > 0} />
          </div>
          <div class={styles.side}>
            {Changes && <Changes chosen={chosen} range={range} />}
            <OverviewSection title="Dashboards" aside={<a href="dashboards">All dashboards</a>}>
              <Dashboards troubledJobs={troubledJobs} />
            </OverviewSection>
          </div>
          <div>
            {Services && <Services range={range} />}
            <Machines {...machines} range={range} />
            <Sites {...sites} range={range} />
          </div>
        </div>
      </div>
    </>
  )
}
