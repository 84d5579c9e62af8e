// Says which selectors of a rule find nothing, and why.
import type { EmptySelectorData } from '../../../../protocols/http/prometheus-responses.ts'
import { clockText } from '../../text.ts'

export function hasVanished({ emptySelectors = [] }: Readonly<{ emptySelectors?: readonly EmptySelectorData[] }>): boolean {
  return emptySelectors.some(({ vanished }) => vanished !== undefined)
}

export function EmptySelectors({ of }: { of: readonly EmptySelectorData[] }) {
  return of.map(({ selector, message, lastSample, vanished }) => (
    <p key={selector} class={vanished === undefined ? 'hint name' : 'problem'}>
      {message}
      {lastSample !== undefined && ` The last matching sample was at ${clockText(lastSample)}.`}
      {vanished !== undefined && ` The target ${vanished.instance} of job ${vanished.job} is up, but lacks this metric.`}
    </p>
  ))
}
