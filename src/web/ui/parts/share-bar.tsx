// Bars that show shares of a whole. Screen readers skip them, so the numbers must stand beside them.
import type { StateKind } from '../design/state.tsx'
import styles from './share-bar.module.css'

/** A share of the kind `plain` is neither good nor bad. */
export type Share = readonly [kind: StateKind | 'plain', amount: number]

/** @param total default: the sum of the shares. */
export function ShareBar({ shares, total }: Readonly<{ shares: readonly Share[]; total?: number }>) {
  const whole = Math.max(
    total ?? 0,
    shares.reduce((sum, [, amount]) => sum + amount, 0),
  )
  return (
    <span class={styles.bar} aria-hidden="true">
      {shares.map(
        ([kind, amount]) =>
          amount > 0 && <i key={kind} data-share={kind} style={{ width: `${(100 * amount) / whole}%` }} />,
      )}
    </span>
  )
}

const warningRatio = 0.8

function usageKind(ratio: number): StateKind | 'plain' {
  if (ratio >= 1) return 'bad'
  return ratio >= warningRatio ? 'warning' : 'plain'
}

/** How much of a limit is used. The colour changes near the limit. */
export function Usage({ used, limit }: Readonly<{ used: number; limit: number }>) {
  // Any use exhausts a limit of 0
  const ratio = limit > 0 ? used / limit : Math.min(used, 1)
  return (
    <span class={styles.usage}>
      <ShareBar shares={[[usageKind(ratio), ratio]]} total={1} />
      <span class="number">{Math.round(100 * ratio)} %</span>
    </span>
  )
}
