// /rules: rule groups and the state of their rules; failing and slow groups come first.
import type { AlertingRuleData, RulesData } from '../../../protocols/http/prometheus-responses.ts'
import { useChoices, useParameter } from '../navigation/address.ts'
import { takesOrders, useFlags, type Flags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { Chips, Filter, stateChips } from '../design/choices.tsx'
import { matches, agoText, durationText, seriesText } from '../text.ts'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { OrderButton, PauseButton } from '../parts/order-button.tsx'
import { shownMax } from '../browser/settings.ts'
import { EmptySelectors, hasVanished } from './rules/empty-selectors.tsx'
import { draftOfRule } from './draft/draft-rule.ts'
import { groupLink, savesRules } from './rules/requests.ts'
import type { SavedGroupData } from '../../../protocols/http/saved-rules.ts'
import { SwitchedOff } from '../parts/switched-off.tsx'

type Group = RulesData['groups'][number]
type Rule = Group['rules'][number]

const stateOf = (rule: Rule): string => (rule.health === 'ok' && rule.emptySelectors !== undefined ? 'empty' : rule.health)
const needsPerson = (rule: Rule): boolean => rule.health === 'err' || hasVanished(rule)

export default function RulesPage() {
  const flags = useFlags()
  const takes = takesOrders(flags)
  const { answer, again } = useApi<RulesData>('api/v1/rules', {}, 15_000)
  const [health, chooseHealth] = useChoices('health')
  const [search, setSearch] = useParameter('search')
  const groups = answer?.data.groups ?? []
  const rules = groups.flatMap((group) => group.rules)
  const load = (group: Group): number => group.evaluationTime / group.interval
  const shown = groups
    .map((group) => ({
      group,
      rules: group.rules.filter(
        (rule) =>
          (health.length === 0 || health.includes(stateOf(rule))) &&
          matches(search, `${group.name} ${group.file} ${rule.name} ${rule.query}`),
      ),
    }))
    .filter((one) => one.rules.length > 0)
    .sort((a, b) => Number(b.rules.some(needsPerson)) - Number(a.rules.some(needsPerson)) || load(b.group) - load(a.group))
  return (
    <>
      <div class="bar">
        <h1>Rules</h1>
        <Filter value={search} set={setSearch} what="rules" />
        <Chips
          chips={stateChips({ err: 'Failing', empty: 'No series', ok: 'Good', unknown: 'Not run yet' }, rules.map(stateOf))}
          chosen={health}
          choose={chooseHealth}
          waits={answer === null}
        />
        <SwitchedOff feature="Saving rules" />
        {savesRules(flags) && (
          <>
            <a class="push" href="draft">
              New alert
            </a>
            <a href="rule-group">New group</a>
          </>
        )}
      </div>
      <SavedProblems flags={flags} />
      {answer !== null && groups.length === 0 && (
        <p class="empty">{savesRules(flags) ? 'There are no rules yet.' : 'No rule files are configured.'}</p>
      )}
      {shown.slice(0, shownMax()).map(({ group, rules: some }) => (
        <details key={`${group.file} ${group.name}`} class="box" open={shown.length <= 8 || some.some(needsPerson)}>
          <summary>
            <b>{group.name}</b> <span class="quiet">{group.file}</span>
            {group.owner !== undefined && <span class="quiet">only {seriesText(group.owner)}</span>}
            <span class="push quiet">
              every {durationText(group.interval * 1000)}, took {durationText(group.evaluationTime * 1000)}, {agoText(group.lastEvaluation)}
            </span>
          </summary>
          {some.map((rule, i) => (
            <div key={i} class="rule">
              <State of={rule.health === 'ok' ? 'good' : rule.health === 'err' ? 'bad' : 'off'}>
                {rule.health === 'ok' ? rule.type : rule.health === 'err' ? 'failing' : 'not run yet'}
              </State>
              <b class="name">{rule.name}</b>
              {rule.type === 'alerting' && <Alerts of={rule} />}
              {rule.emptySelectors !== undefined && (
                <State of={hasVanished(rule) ? 'bad' : 'off'}>{hasVanished(rule) ? 'metric has vanished' : 'no series'}</State>
              )}
              <a class="push" href={`query?${new URLSearchParams({ 'g0.expr': rule.query, 'g0.tab': 'graph' }).toString()}`}>
                Graph
              </a>
              {rule.type === 'alerting' && <a href={backtestLink(group, rule)}>Backtest</a>}
              <pre>{rule.query}</pre>
              <Problem text={rule.lastError ?? ''} />
              <EmptySelectors of={rule.emptySelectors ?? []} />
            </div>
          ))}
          {group.saved !== undefined && savesRules(flags, group.saved.tenant) && (
            <p>
              <a href={groupLink({ ...group.saved, name: group.name })}>Edit or delete the group</a>
            </p>
          )}
          {takes && <Orders of={group} done={again} />}
        </details>
      ))}
      {shown.length > shownMax() && <p class="hint">{shown.length - shownMax()} more groups: filter to see them.</p>}
    </>
  )
}

/** A saved rule also gets its address, so that the draft can replace it. */
function backtestLink(group: Group, rule: AlertingRuleData): string {
  const { saved, rules } = group
  const parameters = draftOfRule(group, rule)
  if (saved !== undefined)
    for (const [key, value] of Object.entries({ ...saved, index: rules.indexOf(rule) })) parameters.set(key, String(value))
  return `draft?${parameters.toString()}`
}

/** Saved groups that are not evaluated, or that have conflicting versions. */
function SavedProblems({ flags }: { flags: Flags | null }) {
  const groups = useApi<readonly SavedGroupData[]>('api/promhive/saved_rules', {}, 15_000).answer?.data ?? []
  return groups
    .filter(({ problem, conflict }) => problem + conflict !== '')
    .map((group) => (
      <p key={groupLink(group)} class="notice name">
        The saved group {group.name} {group.problem === '' ? `has a conflict: ${group.conflict}` : `is not evaluated: ${group.problem}`}.{' '}
        {savesRules(flags, group.tenant) && <a href={groupLink(group)}>Edit it</a>}
      </p>
    ))
}

function Orders({ of: { name, file, pausedUntil }, done }: { of: Group; done: () => void }) {
  const order = { parameters: { group: name, file }, done }
  return (
    <>
      {pausedUntil === undefined && <OrderButton {...order} name="Evaluate now" path="api/promhive/rules/evaluate" />}
      <PauseButton {...order} path="api/promhive/rules/pause" until={pausedUntil} />
    </>
  )
}

/** The number of an alerting rule's current alerts, and how long it waits before firing. */
function Alerts({ of: { name, duration, alerts } }: { of: AlertingRuleData }) {
  const all = alerts ?? []
  const firing = all.filter(({ state }) => state === 'firing').length
  return (
    <>
      {duration > 0 && <span class="quiet">after {durationText(duration * 1000)}</span>}
      {all.length > 0 && (
        <a href={`alerts?${new URLSearchParams({ search: name }).toString()}`}>
          <State of={firing > 0 ? 'bad' : 'waiting'}>{firing > 0 ? `${firing} firing` : `${all.length} pending`}</State>
        </a>
      )}
    </>
  )
}
