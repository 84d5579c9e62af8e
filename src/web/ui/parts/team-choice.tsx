// The filter by team, which is the label `team` of targets and alerts. It is kept in the address.
import { hourMs, minuteMs } from '../../../core/base/time/units.ts'
import { Choice } from '../design/choices.tsx'
import { useParameter } from '../navigation/address.ts'
import { formOf } from '../server/api.ts'
import { useNow } from '../server/clock.ts'
import { useApi } from '../server/load.ts'
import type { LabelSet } from '../text.ts'

/** The name of a team. Null selects everything, and `noTeam` what belongs to no team. */
export type Team = string | null
export const noTeam = ''

export const useTeam = (): Team => useParameter('team')[0] || null

export const isOfTeam = (labels: LabelSet, team: Team): boolean => team === null || (labels['team'] ?? noTeam) === team

/** A matcher of PromQL; '' for all teams. */
export const teamMatcher = (team: Team): string => (team === null ? '' : `team=${JSON.stringify(team)}`)

/** A link to another page that has this filter. */
export function teamLink(link: string, team: Team): string {
  if (team === null) return link
  return `${link}${link.includes('?') ? '&' : '?'}${formOf({ team }).toString()}`
}

/**
 * Offers the teams of current targets and alerts. Shows nothing on a server without teams.
 * @param shown the labels of what the page has loaded, whose teams are offered too.
 */
export function TeamChoice({ shown = [] }: Readonly<{ shown?: readonly LabelSet[] }>) {
  const [team, setTeam] = useParameter('team')
  const current = useApi<readonly string[]>('api/v1/label/team/values', {
    parameters: { 'match[]': ['up', 'probe_success', 'ALERTS'] },
    liveParameters: { start: String(Math.floor((useNow(minuteMs) - hourMs) / 1000)) },
  })
  const teams = new Set([...(current.answer?.data ?? []), ...shown.map((labels) => labels['team'] ?? noTeam), team])
  teams.delete(noTeam)
  if (teams.size === 0) return null
  return <Choice aria-label="Team" value={team} choose={setTeam} options={[['', 'All teams'], ...[...teams].sort()]} />
}
