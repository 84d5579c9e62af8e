// Ranks the events before an incident: first by how closely their labels match the alert's, then by their time.
import type { LabelSet } from '../text.ts'

/** Deployments that were recorded with an incident have no labels. */
type RankedEvent = Readonly<{ atMs: number; labels?: LabelSet }>

/**
 * Labels that an event may share with the alert, the most specific first. An event that shares none of them is related
 * only by its machine or namespace, and ranks last.
 */
const matchingLabels = ['pod', 'instance', 'service', 'job']

/** @param events are related to the alert, and precede it. */
export function closestFirst<T extends RankedEvent>(events: readonly T[], alert: LabelSet): T[] {
  const distanceOf = ({ labels }: T): number => {
    // Such a deployment ranks after all events with a matching label, but before the rest
    if (labels === undefined) return matchingLabels.length
    const index = matchingLabels.findIndex((name) => name in alert && labels[name] === alert[name])
    return index < 0 ? matchingLabels.length + 1 : index
  }
  return events.toSorted((a, b) => distanceOf(a) - distanceOf(b) || b.atMs - a.atMs)
}
