// Tables whose rows are all rendered. For any number of rows, see long-table.tsx.
import type { ComponentChildren } from 'preact'
import { countText } from '../text.ts'
import { classes } from './classes.ts'
import { MetricName } from './labels.tsx'
import styles from './table.module.css'

type Props = Readonly<{
  /** The column titles. A leading `#` marks a column of numbers. Without titles, the table has no head. */
  columns?: readonly string[]
  class?: string | undefined
  /** Rows. Cells with numbers have the class `number`. */
  children: ComponentChildren
}>

export const Table = ({ columns, class: extraClass, children }: Props) => (
  // A table with a head can take the focus, so that keyboard users can scroll it if it is wider than the screen
  <div class={classes(styles.frame, extraClass)} tabIndex={columns === undefined ? undefined : 0}>
    <table class={styles.table}>
      {columns && (
        <thead>
          <tr>
            {columns.map((title) => (
              <th key={title} class={title.startsWith('#') ? 'number' : ''}>
                {title.replace('#', '')}
              </th>
            ))}
          </tr>
        </thead>
      )}
      <tbody>{children}</tbody>
    </table>
  </div>
)

/** Names and their values. */
export const Facts = ({ rows }: { rows: readonly (readonly [name: string, value: ComponentChildren])[] }) => (
  <Table class={styles.facts}>
    {rows.map(([name, value]) => (
      <tr key={name}>
        <th>
          <MetricName name={name} />
        </th>
        <td class={typeof value === 'number' ? 'number' : ''}>
          {typeof value === 'number' ? countText(value) : value}
        </td>
      </tr>
    ))}
  </Table>
)
