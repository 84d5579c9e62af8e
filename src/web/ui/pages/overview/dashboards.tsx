// Links to the dashboards that have data, first those of jobs in trouble.
import { LayoutDashboard, TriangleAlert } from 'lucide'
import type { ListedDashboard } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { LinkButton } from '../../design/button.tsx'
import { formOf } from '../../server/api.ts'
import { useApi } from '../../server/load.ts'
import { countText } from '../../text.ts'
import styles from './overview.module.css'
import { NoRows } from './section.tsx'

const dashboardsMax = 12

/** @param troubledJobs the jobs with a firing alert or a target that is down. */
export function Dashboards({ troubledJobs }: { troubledJobs: readonly string[] }) {
  const { answer } = useApi<readonly ListedDashboard[]>('api/promhive/dashboards_with_data', { everyMs: 30_000 })
  const dashboards = answer?.data
  if (dashboards === undefined) return null
  if (dashboards.length === 0) return <NoRows>Dashboards appear with the first samples.</NoRows>

  // The server generates a dashboard for each job, with the uid `job:<name>`
  const troubledUids = new Set(troubledJobs.map((job) => `job:${job}`))
  const shown = dashboards
    .toSorted((a, b) => Number(troubledUids.has(b.uid)) - Number(troubledUids.has(a.uid)))
    .slice(0, dashboardsMax)
  const iconOf = (uid: string) => {
    if (troubledUids.has(uid)) return TriangleAlert
    return uid.startsWith('job:') ? undefined : LayoutDashboard
  }
  return (
    <div class={styles.shortcuts}>
      {shown.map(({ uid, title }) => (
        <LinkButton key={uid} isSmall icon={iconOf(uid)} href={`dashboard?${formOf({ uid }).toString()}`}>
          {title}
        </LinkButton>
      ))}
      {dashboards.length > shown.length && (
        <LinkButton kind="plain" isSmall href="dashboards">
          {countText(dashboards.length - shown.length)} more
        </LinkButton>
      )}
    </div>
  )
}
