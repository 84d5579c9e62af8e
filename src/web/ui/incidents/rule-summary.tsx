// The rules that paged most, at night, or for a short time, each with a link to its backtest.
//
// An incident is one occurrence of an alert, and has "paged" if a receiver was notified of it. A backtest shows when a
// rule would have fired in the past.
import { FlaskConical } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { shortIncidentMs, type IncidentSummary } from '../../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { draftOfRule } from '../pages/draft/draft-rule.ts'
import { Button, LinkButton } from '../design/button.tsx'
import { useApi } from '../server/load.ts'
import { countText, durationText } from '../text.ts'
import { LongTable } from '../design/long-table.tsx'

const short = `Under ${durationText(shortIncidentMs)}`
/**
 * The columns count incidents with a notification. If no notification was recorded, as with external Alertmanagers,
 * `columnsOfIncidents` counts all incidents instead.
 */
const columnsOfPages = { incidents: 'Incidents', paged: 'Notified', pagedAtNight: 'At night', pagedShort: short }
const columnsOfIncidents = { incidents: 'Incidents', atNight: 'At night', short }
type Column = keyof typeof columnsOfPages | keyof typeof columnsOfIncidents

const fewRules = 5
const manyRules = 50

type Props = Readonly<{
  summary: IncidentSummary
  /** The key of the column by which rules are sorted. Any other text selects the default. */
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
  const shown = useMemo(
    () => summary.rules.toSorted((a, b) => b[by] - a[by]).slice(0, isLong ? manyRules : fewRules),
    [summary, by, isLong],
  )
  const groups =
    useApi<RulesData>('api/v1/rules', { parameters: { type: 'alert', exclude_alerts: 'true' } }).answer?.data.groups ??
    []
  const count = summary.rules.length + summary.rulesLeftOut
  return (
    <div>
      <LongTable
        label="Incidents by rule"
        rows={shown}
        columns={[
          {
            name: 'Rule',
            width: 'minmax(5rem, 1fr)',
            show: ({ name }) => <a href={linkOf(name)}>{name.slice(0, 200) || 'Without a name'}</a>,
          },
          ...columns.map(([name, title], i) => ({
            name: title,
            width: i < 2 ? '5rem' : '6rem',
            isNumber: true,
            isExtra: name !== by,
            order: name === by ? ('down' as const) : ('' as const),
            sort: () => setOrder(name),
            show: (rule: (typeof shown)[number]) => countText(rule[name]),
          })),
          {
            name: 'Backtest',
            width: '4rem',
            isNumber: true,
            show: ({ name }) => {
              const href = backtestOf(name, groups, time)
              return (
                href !== null && (
                  <LinkButton kind="plain" isSmall icon={FlaskConical} label={`Backtest ${name}`} href={href} />
                )
              )
            },
          },
        ]}
      />
      <p class="hint small">
        {count > fewRules && (
          <Button kind="link" aria-expanded={isLong} onClick={() => setLong(!isLong)}>
            {isLong
              ? 'Show fewer'
              : count > manyRules
                ? `Show ${manyRules} of ${countText(count)} rules`
                : `Show all ${count} rules`}
          </Button>
        )}{' '}
        {hasPages && `“At night” and “${short}” count only incidents with a notification.`}
      </p>
    </div>
  )
}

/**
 * A link to a backtest of the rule's current definition, which is what the user would change. If several rules have
 * this name, it leads to their list. Null if this server has no such rule.
 */
function backtestOf(name: string, groups: RulesData['groups'], time: Props['time']): string | null {
  const found = groups.flatMap((group) =>
    group.rules.flatMap((rule) => (rule.type === 'alerting' && rule.name === name ? [{ group, rule }] : [])),
  )
  if (found.length !== 1) return found.length === 0 ? null : `rules?${new URLSearchParams({ search: name }).toString()}`
  const { group, rule } = found[0]!
  const draft = draftOfRule(group, rule)
  // A group that was saved through the API may belong to a tenant, whose series the backtest must read
  const tenant = group.saved?.tenant ?? ''
  return `draft?${new URLSearchParams([...draft, ...Object.entries({ ...time, ...(tenant !== '' && { tenant }) })]).toString()}`
}
