// Reads the names that a target had before it was changed.
import { labelValue, type Labels } from '../labels.ts'
import { formerNamesLabel, type FormerName } from './setting-labels.ts'

/** The newest comes last. A label that somebody has damaged counts as empty, because it must not stop a target. */
export function formerNamesOf(labels: Labels): FormerName[] {
  const text = labelValue(labels, formerNamesLabel)
  if (text === '') return []
  try {
    const parsed: unknown = JSON.parse(text)
    return Array.isArray(parsed) ? parsed.filter(isFormerName) : []
  } catch {
    return []
  }
}

/** The teams that a target had, with '' for none. Empty if its team was never changed. */
export function formerTeamsOf(labels: Labels): string[] {
  return formerNamesOf(labels).flatMap(({ team }) => team ?? [])
}

function isFormerName(value: unknown): value is FormerName {
  const { job, instance, machine, team = '', untilMs } = (value ?? {}) as Record<string, unknown>
  return [job, instance, machine, team].every((text) => typeof text === 'string') && Number.isFinite(untilMs)
}
