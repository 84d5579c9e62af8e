// Ranks the events before an incident: first by how closely their labels match the alert's, then by their time.
import type { LabelSet } from '../text.ts'

/** Deployments that were recorded with an incident have no labels. */
type RankedEvent = Readonly<{ atMs: number; labels?: LabelSet }>

/**
 * Labels that an event may share with the alert, the most specific first. An event that shares none of them is related
 * only by its machine or namespace, and ranks last.
 */
const matchingLabels = ['pod', 'instance', 'service', 'job']
/** A recorded deployment ranks after all events with a matching label, but before the rest. */
const distanceWithoutLabels = matchingLabels.length
const distanceWithoutMatch = matchingLabels.length + 1

/** @param events are related to the alert, and precede it. */
export function closestFirst<T extends RankedEvent>(events: readonly T[], alert: LabelSet): T[] {
  const distanceOf = ({ labels }: T): number => {
    if (labels === undefined) return distanceWithoutLabels
    const index = matchingLabels.findIndex((name) => name in alert && labels[name] === alert[name])
    return index < 0 ? distanceWithoutMatch : index
  }
  return events.toSorted((a, b) => distanceOf(a) - distanceOf(b) || b.atMs - a.atMs)
}
