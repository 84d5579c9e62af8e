// Says which selectors of a rule find nothing, and why.
import type { EmptySelectorData } from '../../../../../protocols/http/prometheus-responses.ts'
import { Notice } from '../../design/notice.tsx'
import { diagnosisText } from '../../queries/why-empty.ts'

/** Whether a rule needs a metric that a target no longer has, although the target is up. */
export function hasVanished({
  emptySelectors = [],
}: Readonly<{ emptySelectors?: readonly EmptySelectorData[] }>): boolean {
  return emptySelectors.some(({ vanished }) => vanished !== undefined)
}

export function EmptySelectors({ of }: { of: readonly EmptySelectorData[] }) {
  return of.map(({ selector, message, lastSample, vanished }) => {
    const text = diagnosisText(message, lastSample)
    return vanished === undefined ? (
      <p key={selector} class="hint name">
        {text}
      </p>
    ) : (
      <Notice key={selector}>
        {text} The target {vanished.instance} of job {vanished.job} is up, but lacks this metric.
      </Notice>
    )
  })
}
