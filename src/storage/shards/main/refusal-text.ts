// Turns a shard's rejection of a sample into the error message that the writer gets.
import { formatFloatG } from '../../../core/model/number-text.ts'
import { outcome } from '../../tsdb/head/head.ts'
import type { Refusal } from '../shared/refusals.ts'

const refusalTexts: Readonly<Record<number, string>> = {
  [outcome.outOfOrder]: 'out of order sample',
  [outcome.duplicate]: 'duplicate sample for timestamp',
  [outcome.outOfBounds]: 'out of bounds',
  [outcome.tooOld]: 'too old sample',
}

/** The reason why a sample was rejected, in Prometheus' words. Source: prometheus storage/interface.go. */
export function refusalText({ outcome: reason, duplicate }: Refusal): string {
  const text = refusalTexts[reason] ?? 'unknown'
  if (duplicate === null) return text
  const { timeMs, existing, given } = duplicate
  const existingText = existing === null ? 'is a histogram' : formatFloatG(existing)
  return `${text} ${timeMs}; overrides not allowed: existing ${existingText}, new value ${formatFloatG(given)}`
}
