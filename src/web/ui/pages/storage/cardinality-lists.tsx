// The lists of the cardinality page, whose rows lead to a narrower scope.
//
// A scope restricts the page to the series of a job, of a metric, or with a label. '' means no restriction.
import type { ComponentChildren } from 'preact'
import { largest } from '../../../../core/base/extremes.ts'
import { Table } from '../../design/table.tsx'
import { Long, MetricName } from '../../design/labels.tsx'
import { useFirst } from '../../parts/fold-card.tsx'
import { ShareBar } from '../../parts/share-bar.tsx'
import { countText } from '../../text.ts'
import { ScopeLink, type Scope } from '../../parts/scope-link.tsx'
import styles from './cardinality.module.css'

/** The series selector of a scope, or '' if the scope includes all series. */
export function selectorOf({ job, metric, label }: Scope): string {
  const matchers = [
    metric !== '' && `__name__=${JSON.stringify(metric)}`,
    job !== '' && `job=${JSON.stringify(job)}`,
    label !== '' && `${JSON.stringify(label)}!=""`,
  ].filter((matcher) => matcher !== false)
  return matchers.length === 0 ? '' : `{${matchers.join(',')}}`
}

type Props = Readonly<{
  title: string
  /** Titles of the columns with the names and the numbers. */
  what: string
  unit?: string
  /** `added` is the part of `value` that is new. Only lists of growth have it. */
  rows: readonly Readonly<{ name: string; value: number; added?: number }>[]
  /** Where a row leads; undefined if rows are not links. */
  scopeOf?: (name: string) => Scope
  /** Shown after a row's name. */
  note?: (name: string) => ComponentChildren
  format?: (value: number) => string
  /** Number of rows shown at first. A button reveals the rest. */
  shownFirst?: number
}>

export function CountList(props: Props) {
  const { title, what, unit = 'Series', rows, scopeOf, note, format = countText, shownFirst = 10 } = props
  const [shownRows, showMoreButton] = useFirst(rows, shownFirst, rows.length)
  if (rows.length === 0) return null

  const hasGrowth = rows[0]!.added !== undefined
  const longestBar = largest(rows.map(({ value, added }) => added ?? value))
  // The column of bars has no title. A leading `#` marks a column of numbers
  const columns = hasGrowth ? [what, '', '#Before', '#New', '#Now'] : [what, '', `#${unit}`]
  return (
    <section class={styles.counts}>
      <div class={styles.listTitle}>
        <h3>{title}</h3>
        {showMoreButton}
      </div>
      <Table columns={columns}>
        {shownRows.map(({ name, value, added }) => (
          <tr key={name}>
            <td>
              {scopeOf === undefined || name === '' ? (
                <Long text={name || '(none)'} most={80} />
              ) : (
                <ScopeLink to={scopeOf(name)}>
                  <MetricName name={name} />
                </ScopeLink>
              )}{' '}
              {note?.(name)}
            </td>
            <td class={styles.share}>
              <ShareBar shares={[['plain', added ?? value]]} total={longestBar} />
            </td>
            {added !== undefined && <td class="number">{countText(value - added)}</td>}
            {added !== undefined && <td class="number">+{countText(added)}</td>}
            <td class="number">{format(value)}</td>
          </tr>
        ))}
      </Table>
    </section>
  )
}
