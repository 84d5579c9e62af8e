// /rules: rule groups and the state of their rules; failing and slow groups come first.
//
// A rule is broken if its evaluation fails, or if a metric that it needs has vanished from a target that is up. A saved
// group was created through the UI or API, not in a rule file.
import { FolderPlus, ListChecks, Plus, SearchX } from 'lucide'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import type { SavedGroupData } from '../../../../protocols/http/saved-rules.ts'
import { shownMax } from '../browser/settings.ts'
import { LinkButton } from '../design/button.tsx'
import { Chips, Filter, stateChips } from '../design/choices.tsx'
import { Empty } from '../design/empty.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { useChoices, useParameter } from '../navigation/address.ts'
import { useFirst } from '../parts/fold-card.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { ShareBar } from '../parts/share-bar.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'
import { isTenant } from '../server/caller.ts'
import { useFlags, type Flags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { countText, durationText, matches } from '../text.ts'
import { GroupCard, isBroken, isInState, type Group, type Rule } from './rules/group-card.tsx'
import { groupLink, savesRules } from './rules/requests.ts'

/** If more groups are listed, only those with a broken rule begin unfolded. */
const openGroupsMax = 8

/** The rule's health for the filter: `err`, `ok`, `unknown`, or `empty` if it works but a selector finds no series. */
function stateOf(rule: Rule): string {
  if (isBroken(rule)) return 'err'
  return rule.health === 'ok' && rule.emptySelectors !== undefined ? 'empty' : rule.health
}

/** All filter values that match a rule: its health, and `firing` if it fires. */
const statesOf = (rule: Rule): readonly string[] =>
  isInState(rule, 'firing') ? [stateOf(rule), 'firing'] : [stateOf(rule)]
/** The share of its interval that a group's evaluation takes. */
const loadOf = (group: Group): number => group.evaluationTime / group.interval

/** A group with those of its rules that pass the filters. */
type FilteredGroup = Readonly<{ group: Group; rules: readonly Rule[] }>

function brokenThenBusiestFirst(a: FilteredGroup, b: FilteredGroup): number {
  const brokenFirst = Number(b.rules.some(isBroken)) - Number(a.rules.some(isBroken))
  return brokenFirst || loadOf(b.group) - loadOf(a.group)
}

export default function RulesPage() {
  const flags = useFlags()
  const { answer, again } = useApi<RulesData>('api/v1/rules', { everyMs: 15_000 })
  const [health, chooseHealth] = useChoices('health')
  const [search, setSearch] = useParameter('search')

  const groups = answer?.data.groups ?? []
  const rules = groups.flatMap((group) => group.rules)
  const passesFilters = (rule: Rule, group: Group): boolean => {
    const hasChosenHealth = health.length === 0 || statesOf(rule).some((state) => health.includes(state))
    return hasChosenHealth && matches(search, `${group.name} ${group.file} ${rule.name} ${rule.query}`)
  }
  const matchingGroups = groups
    .map((group) => ({ group, rules: group.rules.filter((rule) => passesFilters(rule, group)) }))
    .filter((entry) => entry.rules.length > 0)
    .sort(brokenThenBusiestFirst)
  // The list begins with this many groups, and each click on `moreButton` adds as many
  const groupsPerPage = shownMax()
  const [listedGroups, moreButton] = useFirst(matchingGroups, groupsPerPage, groupsPerPage)

  return (
    <>
      <PageHeader title="Rules">
        <SwitchedOff feature="Saving rules" />
        {savesRules(flags) && (
          <>
            <LinkButton icon={FolderPlus} href="rule-group">
              New group
            </LinkButton>
            <LinkButton kind="primary" icon={Plus} href="draft">
              New alert
            </LinkButton>
          </>
        )}
      </PageHeader>
      <div class="bar">
        <Filter
          value={search}
          set={setSearch}
          what="rules"
          placeholder="Filter by name, group, file or expression"
          isWide
        />
        <Chips
          chips={stateChips(
            { firing: 'Firing', err: 'Failing', empty: 'No series', ok: 'OK', unknown: 'Unknown' },
            rules.flatMap(statesOf),
          )}
          chosen={health}
          choose={chooseHealth}
          waits={answer === null}
        />
      </div>
      <SavedProblems flags={flags} />
      {matchingGroups.length > 0 && (
        <Figures
          groups={matchingGroups.map(({ group }) => group)}
          rules={matchingGroups.flatMap((entry) => entry.rules)}
        />
      )}
      {answer !== null && groups.length === 0 && isTenant && (
        <Empty icon={ListChecks} title="You have no rules of your own.">
          Rules that all tenants share appear only while they have an alert for you.
        </Empty>
      )}
      {answer !== null && groups.length === 0 && !isTenant && (
        <Empty
          icon={ListChecks}
          title={savesRules(flags) ? 'There are no rules yet.' : 'No rule files are configured.'}
        >
          List files below <code>rule_files</code> in the configuration, or <a href="draft">draft an alert</a> and
          backtest it.
        </Empty>
      )}
      {groups.length > 0 && matchingGroups.length === 0 && <Empty icon={SearchX} title="No rule matches the filter." />}
      {listedGroups.map(({ group, rules: groupRules }) => (
        <GroupCard
          key={`${group.file} ${group.name}`}
          group={group}
          rules={groupRules}
          opens={matchingGroups.length <= openGroupsMax || groupRules.some(isBroken)}
          ordered={again}
        />
      ))}
      {moreButton !== null && <p>{moreButton}</p>}
    </>
  )
}

function Figures({ groups, rules }: Readonly<{ groups: readonly Group[]; rules: readonly Rule[] }>) {
  const count = (test: (rule: Rule) => boolean): number => rules.filter(test).length
  const alerting = count(({ type }) => type === 'alerting')
  const healthy = count((rule) => stateOf(rule) === 'ok')
  const broken = count(isBroken)
  const pending = count((rule) => isInState(rule, 'pending'))
  const busiest = groups.reduce((a, b) => (loadOf(b) > loadOf(a) ? b : a))
  return (
    <KeyFigures>
      <KeyFigure
        name="Rules"
        value={countText(rules.length)}
        suffix={groups.length === 1 ? 'in 1 group' : `in ${countText(groups.length)} groups`}
      >
        {countText(alerting)} alerting, {countText(rules.length - alerting)} recording
      </KeyFigure>
      <KeyFigure name="Healthy" value={countText(healthy)} suffix={`of ${countText(rules.length)}`}>
        <ShareBar
          shares={[
            ['good', healthy],
            ['off', rules.length - healthy - broken],
            ['bad', broken],
          ]}
        />
      </KeyFigure>
      <KeyFigure
        name="Firing"
        value={countText(count((rule) => isInState(rule, 'firing')))}
        suffix={`of ${countText(alerting)}`}
      >
        {pending > 0 && <State of="waiting">{countText(pending)} pending</State>}
      </KeyFigure>
      <KeyFigure
        name="Busiest group"
        value={durationText(busiest.evaluationTime * 1000)}
        suffix={`of ${durationText(busiest.interval * 1000)}`}
      >
        {busiest.name}
      </KeyFigure>
    </KeyFigures>
  )
}

/** Saved groups that are not evaluated, or that have conflicting versions. */
function SavedProblems({ flags }: { flags: Flags | null }) {
  const groups = useApi<readonly SavedGroupData[]>('api/promhive/saved_rules', { everyMs: 15_000 }).answer?.data ?? []
  return groups
    .filter(({ problem, conflict }) => problem !== '' || conflict !== '')
    .map((group) => (
      <Notice key={groupLink(group)}>
        The saved group {group.name}{' '}
        {group.problem === '' ? `has a conflict: ${group.conflict}` : `is not evaluated: ${group.problem}`}.{' '}
        {savesRules(flags, group.tenant) && <a href={groupLink(group)}>Edit it</a>}
      </Notice>
    ))
}
