// What each retention rule matches, and what it removes next. On a phone, each row is a card of its own.
import type { RulePreview } from '../../../../../protocols/http/usage/retention-preview.ts'
import { Long } from '../../design/labels.tsx'
import { Table } from '../../design/table.tsx'
import { bytesText } from '../../parts/bytes-text.ts'
import { countText } from '../../text.ts'
import { minuteText, spanText } from './outlook.ts'
import styles from './rule-table.module.css'

/** `#` marks a column of numbers. */
const columns = ['Rule', 'Kept for', '#Series', '#Size', '#Will need', 'Oldest sample', 'Goes next']

/**
 * `match` is a rule's selector: '' if the rule matches all series, and null for the series without a rule. `next` is
 * the next removal, which happens at `atMs` and takes the samples before `untilMs`.
 */
export function RuleTable({ rules, nowMs }: Readonly<{ rules: readonly RulePreview[]; nowMs: number }>) {
  const withoutSelectorText = rules.length > 1 ? 'All other series' : 'All series'
  return (
    <>
      <Table columns={columns} class={styles.rules}>
        {rules.map(({ match, timeMs, series, bytes, neededBytes, oldestMs, next }, i) => (
          <tr key={i}>
            <td>
              {match === null || match === '' ? (
                withoutSelectorText
              ) : (
                <code>
                  <Long text={match} most={120} />
                </code>
              )}
            </td>
            <td data-title="Kept for">{timeMs === null ? 'no time limit' : spanText(timeMs)}</td>
            <td data-title="Series" class="number">
              {countText(series)}
            </td>
            <td data-title="Size" class="number">
              {bytesText(bytes)}
            </td>
            <td data-title="Will need" class="number">
              {neededBytes === null ? '–' : bytesText(neededBytes)}
            </td>
            <td data-title="Oldest sample">{oldestMs === null ? '–' : `${spanText(nowMs - oldestMs)} ago`}</td>
            <td data-title="Goes next">
              {next === null ? (
                '–'
              ) : (
                <>
                  <b>{bytesText(next.bytes)}</b> {next.atMs <= nowMs ? 'now' : `in ${spanText(next.atMs - nowMs)}`}
                  <div class="hint small">
                    {countText(next.series)} series, before {minuteText(next.untilMs)}
                  </div>
                </>
              )}
            </td>
          </tr>
        ))}
      </Table>
      <p class="hint small">If series come and go, there are more of them than shown.</p>
    </>
  )
}
