// Converts the durations that users type to the only syntax that the server, rule files and PromQL accept.
import { readDuration } from '../text.ts'
import { durationOf } from './times.ts'

/** Prometheus' syntax: whole numbers, with units in falling order. */
const strictDuration = /^(0|(?=.)(\d+y)?(\d+w)?(\d+d)?(\d+h)?(\d+m)?(\d+s)?(\d+ms)?)$/

/** `1.5h` becomes `1h30m`. A text that has this syntax already, or is no duration, is only trimmed. */
export function normalDuration(text: string): string {
  const trimmed = text.trim()
  const ms = strictDuration.test(trimmed) ? null : readDuration(trimmed)
  return ms === null ? trimmed : durationOf(ms)
}

/** Unlike `readDuration`, this accepts 0. */
export const isDuration = (text: string): boolean => strictDuration.test(normalDuration(text))
