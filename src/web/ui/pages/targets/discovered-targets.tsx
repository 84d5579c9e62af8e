// The discovered targets of a scrape pool, and the steps of their relabeling.
import { ChevronDown, ChevronRight } from 'lucide'
import { useState } from 'preact/hooks'
import type { TargetsData } from '../../../../../protocols/http/prometheus-responses.ts'
import { Button } from '../../design/button.tsx'
import { Labels, Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import { CardNote, useFirst } from '../../parts/fold-card.tsx'
import { Highlighted } from '../../parts/source-code.tsx'
import { useApi } from '../../server/load.ts'
import { countText, matches, type LabelSet } from '../../text.ts'
import styles from './discovered-targets.module.css'

const initialRowCount = 50
const rowsPerClick = 200

/**
 * Loads the targets of one pool, because all pools together may have a hundred thousand.
 * @param state which targets to show: `active`, `dropped`, or all if it is empty.
 */
export function DiscoveredTargets({
  pool,
  search,
  state,
}: Readonly<{ pool: string; search: string; state: readonly string[] }>) {
  const { answer } = useApi<TargetsData>('api/v1/targets', { parameters: { scrapePool: pool }, everyMs: 30_000 })
  const droppedTargets = answer?.data.droppedTargets ?? []
  const activeTargets = answer?.data.activeTargets ?? []

  const showsState = (name: string): boolean => state.length === 0 || state.includes(name)
  const dropped = showsState('dropped') ? droppedTargets.map((target) => ({ ...target, labels: null })) : []
  const active = showsState('active') ? activeTargets : []
  const targets = [...dropped, ...active].filter(({ discoveredLabels, labels }) =>
    matches(search, `${pool} ${searchableText(discoveredLabels)} ${searchableText(labels ?? {})}`),
  )
  const [shown, showMoreButton] = useFirst(targets, initialRowCount, rowsPerClick)

  return (
    <>
      <List>
        {shown.map(({ discoveredLabels, labels }) => (
          <Row key={JSON.stringify(discoveredLabels)} pool={pool} discovered={discoveredLabels} labels={labels} />
        ))}
      </List>
      {answer !== null && targets.length === 0 && (
        <CardNote>No target was found{search === '' ? '' : ' that matches the filter'}.</CardNote>
      )}
      {showMoreButton !== null && (
        <CardNote>
          {showMoreButton} {countText(shown.length)} of {countText(targets.length)} targets are shown.
        </CardNote>
      )}
    </>
  )
}

/** The text that the filter searches, the same as on the server. */
const searchableText = (labels: LabelSet): string =>
  Object.entries(labels)
    .map((pair) => pair.join('='))
    .join(' ')

/**
 * Removes labels that every target has. These are `job` and those with the prefix `__`, except for `__meta_` and
 * `__param_`.
 */
const informativeLabels = (labels: LabelSet): LabelSet =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => !/^__(?!meta_|param_)|^job$/.test(name)))

/** @param labels null for a dropped target. */
function Row({ pool, discovered, labels }: Readonly<{ pool: string; discovered: LabelSet; labels: LabelSet | null }>) {
  const [isOpen, setOpen] = useState(false)
  return (
    <li class={styles.target}>
      <span>
        <State of={labels === null ? 'off' : 'good'} isBadge>
          {labels === null ? 'dropped' : 'kept'}
        </State>
      </span>
      <code class="name">{discovered['__address__']}</code>
      <Labels labels={labels ?? informativeLabels(discovered)} />
      <Button
        kind="plain"
        isSmall
        icon={isOpen ? ChevronDown : ChevronRight}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        {labels === null ? 'Why was it dropped?' : 'Relabeling'}
      </Button>
      {isOpen && (
        <div class={styles.details}>
          <section>
            <b>Discovered labels</b>
            <dl>
              {Object.entries(discovered).map(([name, value]) => (
                <div key={name}>
                  <dt>{name}</dt>
                  <dd>
                    <Long text={value} />
                  </dd>
                </div>
              ))}
            </dl>
          </section>
          <Steps pool={pool} labels={discovered} />
        </div>
      )}
    </li>
  )
}

/** One relabel rule, with the labels after it. `keep` is false if the rule drops the target. */
type Step = Readonly<{ rule: Readonly<Record<string, unknown>>; output: LabelSet; keep: boolean }>

function Steps({ pool, labels }: { pool: string; labels: LabelSet }) {
  const { answer } = useApi<Readonly<{ steps: readonly Step[] }>>('api/v1/targets/relabel_steps', {
    parameters: {
      scrapePool: pool,
      labels: JSON.stringify(labels),
    },
  })
  const steps = answer?.data.steps ?? []
  return (
    <section>
      <b>Relabeling steps</b>
      {answer !== null && steps.length === 0 && <p class="hint">The pool has no relabel_configs.</p>}
      <ol>
        {steps.map(({ rule, output, keep }, i) => {
          const input = i === 0 ? labels : steps[i - 1]!.output
          const changedLabels = Object.fromEntries(
            Object.entries(output).filter(([name, value]) => input[name] !== value),
          )
          const removedNames = Object.keys(input).filter((name) => !(name in output))
          return (
            <li key={i}>
              <pre>
                <Highlighted text={ruleText(rule)} language="yaml" />
              </pre>
              {keep ? (
                <span class="quiet">
                  <Labels labels={changedLabels} />{' '}
                  {removedNames.length > 0
                    ? `removes ${removedNames.join(', ')}`
                    : Object.keys(changedLabels).length === 0 && 'no change'}
                </span>
              ) : (
                <State of="bad" isBadge>
                  dropped here
                </State>
              )}
            </li>
          )
        })}
      </ol>
    </section>
  )
}

/** Defaults of relabel rules, which are not displayed. */
const defaults: Readonly<Record<string, unknown>> = { separator: ';', replacement: '$1', regex: '(.*)' }

function isWorthShowing(name: string, value: unknown): boolean {
  const isEmpty = String(value) === '' || value === 0 || value === null
  return !isEmpty && value !== defaults[name]
}

const ruleText = (rule: Readonly<Record<string, unknown>>): string =>
  Object.entries(rule)
    .filter(([name, value]) => isWorthShowing(name, value))
    .map(([name, value]) => `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join('\n')
