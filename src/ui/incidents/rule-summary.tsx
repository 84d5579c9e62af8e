// The rules that paged most, at night, or for a short time, each with a link to its backtest.
import { useState } from 'preact/hooks'
import { nightHours, shortIncidentMs, type IncidentSummary } from '../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../protocols/http/prometheus-responses.ts'
import { draftOfRule } from '../pages/draft/draft-rule.ts'
import { Button } from '../design/button.tsx'
import { useApi } from '../server/load.ts'
import { countText, durationText } from '../text.ts'
import { zoneName } from './incident-text.ts'
import './incidents.css'

const short = `Under ${durationText(shortIncidentMs)}`
/** Without a receiver that was notified, as with separate Alertmanagers, all incidents are counted. */
const columnsOfPages = { incidents: 'Incidents', paged: 'Paged', pagedAtNight: 'At night', pagedShort: short }
const columnsOfIncidents = { incidents: 'Incidents', atNight: 'At night', short }
type Column = keyof typeof columnsOfPages | keyof typeof columnsOfIncidents

const [fewRules, manyRules] = [5, 50]

type Props = Readonly<{
  summary: IncidentSummary
  order: string
  setOrder: (order: string) => void
  /** The link to the incidents of a rule. */
  linkOf: (name: string) => string
  /** The range of the backtest, as its parameters. */
  time: Readonly<Record<string, string>>
}>

export function RuleSummary({ summary, order, setOrder, linkOf, time }: Props) {
  const [isLong, setLong] = useState(false)
  const hasPages = summary.total.paged > 0
  const columns = Object.entries(hasPages ? columnsOfPages : columnsOfIncidents) as [Column, string][]
  const by = columns.find(([name]) => name === order)?.[0] ?? (hasPages ? 'paged' : 'incidents')
  const shown = summary.rules.toSorted((a, b) => b[by] - a[by]).slice(0, isLong ? manyRules : fewRules)
  const groups = useApi<RulesData>('api/v1/rules', { type: 'alert', exclude_alerts: 'true' }).answer?.data.groups ?? []
  const count = summary.rules.length + summary.rulesLeftOut
  return (
    <>
      <table class="incident-rules">
        <thead>
          <tr>
            <th>Rule</th>
            {columns.map(([name, title]) => (
              <th key={name} aria-sort={name === by ? 'descending' : undefined}>
                <Button kind="link" onClick={() => setOrder(name)}>
                  {title}
                </Button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((rule) => {
            const backtest = backtestOf(rule.name, groups, time)
            return (
              <tr key={rule.name}>
                <th scope="row">
                  <a href={linkOf(rule.name)}>{rule.name.slice(0, 200) || 'Without a name'}</a>{' '}
                  {backtest !== null && (
                    <a class="quiet" href={backtest} aria-label={`Backtest ${rule.name}`}>
                      Backtest
                    </a>
                  )}
                </th>
                {columns.map(([name]) => (
                  <td key={name}>{countText(rule[name])}</td>
                ))}
              </tr>
            )
          })}
        </tbody>
      </table>
      <p class="quiet">
        {count > fewRules && (
          <Button kind="link" aria-expanded={isLong} onClick={() => setLong(!isLong)}>
            {isLong ? 'Show fewer' : count > manyRules ? `Show ${manyRules} of ${countText(count)} rules` : `Show all ${count} rules`}
          </Button>
        )}{' '}
        {hasPages && 'The last two columns count incidents that paged. '}Night is {nightHours[0]}:00 to {nightHours[1]}:00, {zoneName()}.
      </p>
    </>
  )
}

/** Backtests the rule as it is now, which is what the user would change. Null if this server has no such rule. */
function backtestOf(name: string, groups: RulesData['groups'], time: Props['time']): string | null {
  const found = groups.flatMap((group) =>
    group.rules.flatMap((rule) => (rule.type === 'alerting' && rule.name === name ? [{ group, rule }] : [])),
  )
  if (found.length !== 1) return found.length === 0 ? null : `rules?${new URLSearchParams({ search: name }).toString()}`
  const { group, rule } = found[0]!
  const draft = draftOfRule(group, rule)
  const tenant = group.saved?.tenant ?? ''
  return `draft?${new URLSearchParams([...draft, ...Object.entries({ ...time, ...(tenant !== '' && { tenant }) })]).toString()}`
}
