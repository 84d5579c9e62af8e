import type { Labels } from './labels.ts'

/**
 * A result of discovery: targets with common labels.
 * A later group with the same `source` replaces the earlier one; an empty group removes it.
 * Each target has `__address__` and its `__meta_…` labels. Labels of the target win over those of the group.
 */
export type TargetGroup = Readonly<{ source: string; targets: readonly Labels[]; labels: Labels }>
