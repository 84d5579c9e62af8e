// The blocks on a time line. The height of a bar is its bytes per day, so its area is its size.
//
// Each bar is a period: one block, or several that overlap or were merged for display.
import { useState } from 'preact/hooks'
import type { BlockPeriod, StorageData } from '../../../../../protocols/http/storage-responses.ts'
import { largest } from '../../../../core/base/extremes.ts'
import { dayMs, hourMs } from '../../../../core/base/time/units.ts'
import { classes } from '../../design/classes.ts'
import { bytesText } from '../../parts/bytes-text.ts'
import { clockText, timeText } from '../../text.ts'
import styles from './disk-usage.module.css'
import { counted, minuteText } from './outlook.ts'
import { KindName } from './space-card.tsx'

/** Shorter blocks count as this long: they are mostly index, and their rate would flatten all other bars. */
const periodMsMin = hourMs
const ticks = [0, 0.25, 0.5, 0.75, 1]

const bytesPerDay = ({ bytes, startMs, endMs }: BlockPeriod): number =>
  (bytes * dayMs) / Math.max(periodMsMin, endMs - startMs)

const describe = ({ startMs, endMs, blocks, bytes }: Omit<BlockPeriod, 'denseBytes'>): string =>
  `${counted(blocks, 'block')} with ${bytesText(bytes)}, from ${minuteText(startMs)} to ${minuteText(endMs)}`

export function BlockTimeline({ data: { periods, nowMs } }: { data: StorageData }) {
  // The start of the period under the mouse; null if there is none
  const [pointedMs, setPointedMs] = useState<number | null>(null)
  if (periods.length === 0) return null

  const total = {
    startMs: periods[0]!.startMs,
    endMs: periods.at(-1)!.endMs,
    blocks: periods.reduce((sum, { blocks }) => sum + blocks, 0),
    bytes: periods.reduce((sum, { bytes }) => sum + bytes, 0),
  }
  const lengthMs = Math.max(nowMs, total.endMs) - total.startMs
  const highestBytesPerDay = largest(periods.map(bytesPerDay))
  const percent = (part: number, whole: number): string => `${(100 * part) / whole}%`
  const dateText = (ms: number): string => timeText(ms).slice(0, 10)
  const tickText = (ms: number): string => (lengthMs > 4 * dayMs ? dateText(ms) : clockText(ms))

  return (
    <div class="box">
      <div class={styles.title}>
        <h3>Blocks</h3>
        {periods.some(({ denseBytes }) => denseBytes > 0) && (
          <span class={classes('small', styles.legend)}>
            <KindName kind="denseBlocks" /> <KindName kind="blocks" />
          </span>
        )}
      </div>
      <div class={styles.axis}>{bytesText(highestBytesPerDay)} a day</div>
      <div
        class={styles.timeline}
        role="img"
        aria-label="The size of the blocks over time"
        onMouseLeave={() => setPointedMs(null)}
      >
        {periods.map((period) => (
          <div
            key={period.startMs}
            style={{
              left: percent(period.startMs - total.startMs, lengthMs),
              width: percent(period.endMs - period.startMs, lengthMs),
            }}
            onMouseEnter={() => setPointedMs(period.startMs)}
          >
            <div style={{ height: percent(bytesPerDay(period), highestBytesPerDay) }}>
              <i class={styles.fill} data-space="blocks" style={{ flexGrow: period.bytes - period.denseBytes }} />
              <i class={styles.fill} data-space="denseBlocks" style={{ flexGrow: period.denseBytes }} />
            </div>
          </div>
        ))}
      </div>
      <div class={classes(styles.axis, styles.ticks)}>
        {ticks.map((tick) => (
          <span key={tick}>{tickText(total.startMs + tick * lengthMs)}</span>
        ))}
      </div>
      <p class="hint small">{describe(periods.find(({ startMs }) => startMs === pointedMs) ?? total)}.</p>
    </div>
  )
}
