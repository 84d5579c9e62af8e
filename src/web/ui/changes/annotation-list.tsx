// The annotations in and shortly before a range, because a deployment is the usual cause of a change.
import { rangeBefore } from '../../../../protocols/http/targets/target-events.ts'
import { annotationText, usePostedAnnotations } from '../graphs/posted-annotations.ts'
import { EventList } from '../incidents/event-list.tsx'
import type { Range } from '../incidents/incident-text.ts'

export function AnnotationList({ range }: Readonly<{ range: Range }>) {
  const annotations = usePostedAnnotations({ startMs: rangeBefore(range.startMs).startMs, endMs: range.endMs })
  if (annotations.length === 0) return null

  const events = annotations
    .map((annotation) => ({ atMs: annotation.time, text: annotationText(annotation) }))
    .sort((a, b) => a.atMs - b.atMs)
    .map((event) => ({ ...event, level: 'off', kind: 'deployed' }) as const)
  return (
    <section class="box" aria-label="Annotations">
      <h2>Annotations</h2>
      <EventList events={events} shownMax={5} keeps="last" />
    </section>
  )
}
