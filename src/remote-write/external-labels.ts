// Adds `external_labels` to a series before remote write relabels and sends it.
import { compareText, type Labels } from '../model/labels.ts'

/** Merges both sets, sorted. The series' own labels take precedence. */
export function withExternalLabels(labels: Labels, external: Labels): Labels {
  if (external.length === 0) return labels
  const out: string[] = []
  let at = 0
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    for (; at < external.length && compareText(external[at]!, name) < 0; at += 2) out.push(external[at]!, external[at + 1]!)
    if (external[at] === name) at += 2
    out.push(name, labels[i + 1]!)
  }
  for (; at < external.length; at += 2) out.push(external[at]!, external[at + 1]!)
  return out
}
