import { parseDuration } from '../duration.ts'

/** A rule's annotation whose template gives one alert another `for`. Notifications do not include it. */
export const forAnnotation = 'promhive_for'

/** @param text the alert's value of that annotation. Unless it is a duration, the rule's `for` applies. */
export function alertForMs(text: string | undefined, ruleForMs: number): number {
  if (text === undefined || text === '') return ruleForMs
  const { ms, problem } = parseDuration(text.trim())
  return problem === null ? ms : ruleForMs
}
