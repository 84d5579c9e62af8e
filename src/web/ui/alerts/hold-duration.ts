import { durationMs } from '../time/times.ts'

/** The annotation by which a rule gives one alert another `for`. */
export const forAnnotation = 'promhive_for'

export const alertForMs = (text: string | undefined, ruleForMs: number): number =>
  durationMs(text?.trim() ?? '') ?? ruleForMs
