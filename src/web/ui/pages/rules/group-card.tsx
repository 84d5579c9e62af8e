// The card of a rule group on /rules, with its rules. An order is a request to evaluate or pause the group. A saved
// group was created through the UI or API, and can be edited.
//
// Promhive adds to Prometheus' data. A group's `owner` has the labels of the only series that it reads and writes, and
// `saved` says where it is stored. A rule has `emptySelectors` if it cannot have a result for lack of series.
//
// After a downtime, a group warms up until `warmUpUntil`, and its earlier alerts cannot end meanwhile. In a hive,
// `ownerReason` says which node evaluates the group and why, if the choice of that node is unusual.
import { ChartLine, Ellipsis, FlaskConical, MessageSquareText, Pencil, Sigma } from 'lucide'
import { Fragment } from 'preact'
import { useState } from 'preact/hooks'
import type { AlertingRuleData, RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { levelOf } from '../../alerts/severity.ts'
import { Button, LinkButton } from '../../design/button.tsx'
import { Labels, Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { Menu } from '../../design/menu.tsx'
import { Problem } from '../../design/notice.tsx'
import { State } from '../../design/state.tsx'
import { CardNote, FoldCard, useFirst } from '../../parts/fold-card.tsx'
import { useOrder } from '../../parts/order-button.tsx'
import { OrderItems, PausedBadge } from '../../parts/order-items.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { Highlighted } from '../../parts/source-code.tsx'
import { takesOrders, useFlags } from '../../server/flags.ts'
import { agoText, clockText, countText, durationText, queryLink, seriesText } from '../../text.ts'
import { durationOf } from '../../time/times.ts'
import { draftOfRule } from '../draft/draft-rule.ts'
import { EmptySelectors, hasVanished } from './empty-selectors.tsx'
import { groupLink, savesRules } from './requests.ts'
import { SavedRuleButtons } from './saved-rule-buttons.tsx'
import styles from './rule-list.module.css'

export type Group = RulesData['groups'][number]
export type Rule = Group['rules'][number]

/** The rule fails, or needs a metric that has vanished from a target that is up. */
export const isBroken = (rule: Rule): boolean => rule.health === 'err' || hasVanished(rule)
export const isInState = (rule: Rule, state: 'firing' | 'pending'): boolean =>
  rule.type === 'alerting' && rule.state === state

type Props = Readonly<{
  group: Group
  /** Those of the group's rules that match the filter. */
  rules: readonly Rule[]
  /** Whether the card is unfolded by default. */
  opens: boolean
  /** Called after an evaluation, pause or deletion that the user requested. */
  ordered: () => void
}>

const initialRuleCount = 100
const rulesPerClick = 500

export function GroupCard({ group, rules, opens, ordered: onOrderDone }: Props) {
  const { name, file, owner, saved, interval, evaluationTime, lastEvaluation, pausedUntil, warmUpUntil } = group
  const flags = useFlags()
  const { isUnderWay, problem, send } = useOrder(onOrderDone)
  const [shownRules, showMoreButton] = useFirst(rules, initialRuleCount, rulesPerClick)

  const groupParameters = { group: name, file }
  const brokenCount = rules.filter(isBroken).length
  const firingCount = rules.filter((rule) => isInState(rule, 'firing')).length

  const isEditable = saved !== undefined && savesRules(flags, saved.tenant)
  const actions = (isEditable || takesOrders(flags)) && (
    <>
      {isEditable && (
        <LinkButton
          kind="plain"
          isSmall
          icon={Pencil}
          label="Edit or delete the group"
          href={groupLink({ ...saved, name })}
        />
      )}
      {takesOrders(flags) && (
        <Menu
          label={`Actions for the group ${name}`}
          button={{ kind: 'plain', isSmall: true, icon: Ellipsis }}
          align="end"
        >
          {(close) => (
            <OrderItems
              runText="Evaluate now"
              run={() => send('api/promhive/rules/evaluate', groupParameters)}
              pause={(duration) => send('api/promhive/rules/pause', { ...groupParameters, duration })}
              isPaused={pausedUntil !== undefined}
              close={close}
            />
          )}
        </Menu>
      )}
    </>
  )

  return (
    <>
      <Problem text={problem} />
      <FoldCard
        title={name}
        opens={opens}
        actions={actions}
        aside={
          <>
            {brokenCount > 0 && (
              <State of="bad" isBadge>
                {countText(brokenCount)} failing
              </State>
            )}
            {firingCount > 0 && (
              <State of="bad" isBadge>
                {countText(firingCount)} firing
              </State>
            )}
            {evaluationTime > interval && (
              <State of="warning" isBadge>
                slower than its interval
              </State>
            )}
            {warmUpUntil !== undefined && (
              <State of="waiting" isBadge>
                warming up: earlier alerts stay until {clockText(warmUpUntil)}
              </State>
            )}
            <PausedBadge until={pausedUntil} />
            {group.ownerReason !== undefined && <span class="quiet small name">{group.ownerReason}</span>}
            <span class="quiet small name">
              {file}
              {owner !== undefined && `, only ${seriesText(owner)}`}
            </span>
          </>
        }
        figures={
          <>
            <span>every {durationText(interval * 1000)}</span>
            <span>took {durationText(evaluationTime * 1000)}</span>
            <span title="Last evaluation">{isUnderWay ? 'working …' : agoText(lastEvaluation)}</span>
          </>
        }
      >
        {() => (
          <>
            <List>
              {shownRules.map((rule, i) => (
                <RuleRow
                  key={`${i} ${rule.name}`}
                  group={group}
                  rule={rule}
                  isEditable={isEditable && rule.builtIn !== true}
                  changed={onOrderDone}
                />
              ))}
            </List>
            {showMoreButton !== null && <CardNote>{showMoreButton}</CardNote>}
          </>
        )}
      </FoldCard>
    </>
  )
}

type RowProps = Readonly<{ group: Group; rule: Rule; isEditable: boolean; changed: () => void }>

function RuleRow({ group, rule, isEditable, changed }: RowProps) {
  const [showsAnnotations, setShowsAnnotations] = useState(false)
  const annotations = rule.type === 'alerting' ? Object.entries(rule.annotations) : []
  return (
    <li class={styles.rule} data-state={isBroken(rule) ? 'bad' : undefined}>
      <span class={styles.states}>
        <RuleState of={rule} />
      </span>
      <span class={styles.title}>
        <b class="name">{rule.name}</b>
        {rule.type === 'alerting' && rule.duration > 0 && (
          <code class="quiet">for: {durationOf(rule.duration * 1000)}</code>
        )}
        {/* An empty label only removes that label from the rule's results */}
        <Labels labels={Object.fromEntries(Object.entries(rule.labels).filter(([, value]) => value !== ''))} />
        {rule.builtIn && <span class="quiet small">built in</span>}
        {rule.emptySelectors !== undefined && (
          <State of={hasVanished(rule) ? 'bad' : 'off'} isBadge>
            {hasVanished(rule) ? 'metric has vanished' : 'no series'}
          </State>
        )}
      </span>
      <span class={styles.actions}>
        {annotations.length > 0 && (
          <Button
            kind="plain"
            isSmall
            icon={MessageSquareText}
            label="Annotations"
            aria-expanded={showsAnnotations}
            onClick={() => setShowsAnnotations(!showsAnnotations)}
          />
        )}
        <CopyButton text={rule.query} label="Copy the expression" />
        {rule.type === 'alerting' && !isEditable && (
          <LinkButton kind="plain" isSmall icon={FlaskConical} href={backtestLink(group, rule)}>
            Backtest
          </LinkButton>
        )}
        <LinkButton kind="plain" isSmall icon={ChartLine} href={queryLink(rule.query)}>
          Graph
        </LinkButton>
        {isEditable && <SavedRuleButtons group={group} rule={rule} changed={changed} />}
      </span>
      <div class={styles.body}>
        <pre>
          <Long text={rule.query} show={(part) => <Highlighted text={part} language="promql" />} />
        </pre>
        {showsAnnotations && (
          <dl>
            {annotations.map(([name, text]) => (
              <Fragment key={name}>
                <dt>{name}</dt>
                <dd>
                  <Long text={text} />
                </dd>
              </Fragment>
            ))}
          </dl>
        )}
        <Problem text={rule.lastError ?? ''} />
        <EmptySelectors of={rule.emptySelectors ?? []} />
      </div>
    </li>
  )
}

/** A rule that fails keeps its alerts, so it can have two states. */
function RuleState({ of: rule }: { of: Rule }) {
  const alerts = rule.type === 'alerting' ? (rule.alerts ?? []) : []
  const firingCount = alerts.filter(({ state }) => state === 'firing').length
  return (
    <>
      {rule.health === 'err' && (
        <State of="bad" isBadge>
          failing
        </State>
      )}
      {rule.health === 'unknown' && (
        <State of="off" isBadge>
          unknown
        </State>
      )}
      {rule.health === 'ok' && rule.type === 'recording' && (
        <State of="off" icon={Sigma} isBadge>
          recording
        </State>
      )}
      {rule.health === 'ok' && rule.type === 'alerting' && alerts.length === 0 && (
        <State of={rule.emptySelectors === undefined ? 'good' : 'off'} isBadge>
          inactive
        </State>
      )}
      {alerts.length > 0 && (
        <a href={`alerts?${new URLSearchParams({ search: rule.name }).toString()}`}>
          <State of={firingCount > 0 ? levelOf(rule.labels) : 'waiting'} isBadge>
            {firingCount > 0 ? `${countText(firingCount)} firing` : `${countText(alerts.length)} pending`}
          </State>
        </a>
      )}
    </>
  )
}

const backtestLink = (group: Group, rule: AlertingRuleData): string => `draft?${draftOfRule(group, rule).toString()}`
