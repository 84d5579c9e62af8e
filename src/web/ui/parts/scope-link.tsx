// A link to the cardinality page of a job, a metric or a label.
import type { ComponentChildren } from 'preact'
import { goTo } from '../navigation/address.ts'

/** The series that the page counts, and the label whose values it lists; '' where nothing is chosen. */
export type Scope = Readonly<{ job: string; metric: string; label: string }>

export function ScopeLink({ to, children }: { to: Scope; children: ComponentChildren }) {
  // Keeps the time window that is chosen on the cardinality page
  const window = new URLSearchParams(location.search).get('window') ?? ''
  // With nothing chosen, the page must be told to show its view of the series
  const isNothingChosen = to.job === '' && to.metric === '' && to.label === ''
  const view = isNothingChosen ? 'series' : ''
  const parameters = Object.entries({ ...to, view, window }).filter(([, value]) => value !== '')
  const href = `tsdb-status?${new URLSearchParams(parameters).toString()}`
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
