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
  const all = useApi<readonly ListedDashboard[]>('api/promhive/dashboards_with_data', { everyMs: 30_000 }).answer?.data
  if (all === undefined) return null
  if (all.length === 0) return <NoRows>Dashboards appear with the first samples.</NoRows>

  // The server generates a dashboard for each job, with the uid `job:<name>`
  const troubled = new Set(troubledJobs.map((job) => `job:${job}`))
  const shown = all
    .toSorted((a, b) => Number(troubled.has(b.uid)) - Number(troubled.has(a.uid)))
    .slice(0, dashboardsMax)
  return (
    <div class={styles.shortcuts}>
      {shown.map(({ uid, title }) => (
        <LinkButton
          key={uid}
          isSmall
          icon={troubled.has(uid) ? TriangleAlert : uid.startsWith('job:') ? undefined : LayoutDashboard}
          href={`dashboard?${formOf({ uid }).toString()}`}
        >
          {title}
        </LinkButton>
      ))}
      {all.length > shown.length && (
        <LinkButton kind="plain" isSmall href="dashboards">
          {countText(all.length - shown.length)} more
        </LinkButton>
      )}
    </div>
  )
}
