// A link to the cardinality page of a job, a metric or a label.
import type { ComponentChildren } from 'preact'
import { goTo } from '../navigation/address.ts'

/** The series that the page counts, and the label whose values it lists; '' where nothing is chosen. */
export type Scope = Readonly<{ job: string; metric: string; label: string }>

export function ScopeLink({ to, children }: { to: Scope; children: ComponentChildren }) {
  const kept = ['window', new URLSearchParams(location.search).get('window') ?? ''] as const
  const search = new URLSearchParams([...Object.entries(to), [...kept]].filter(([, value]) => value !== '')).toString()
  const href = search === '' ? 'tsdb-status' : `tsdb-status?${search}`
  const follow = (event: MouseEvent): void => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return
    event.preventDefault()
    goTo(href)
    scrollTo(0, 0)
  }
  return (
    <a href={href} onClick={follow}>
      {children}
    </a>
  )
}
