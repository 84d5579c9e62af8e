// The resolution of a graph, which decides the step of its query. Reads and writes the URL parameters that Prometheus'
// query page uses for it.
import { readDuration } from '../text.ts'

/** How many points a graph has if their number is chosen, not the time between them. */
export const densities = { low: 100, medium: 250, high: 750 } as const
export type Density = keyof typeof densities

/** A chosen step, or a number of points from which the step follows. */
export type Resolution = Readonly<{ stepMs: number }> | Readonly<{ density: Density }>

const isDensity = (text: string): text is Density => Object.hasOwn(densities, text)

/** Reads a step: seconds as in Prometheus' addresses, or a duration such as `30s`. */
const readStep = (text: string): number | null =>
  /^\d+(\.\d+)?$/.test(text) && Number(text) > 0 ? Number(text) * 1000 : readDuration(text)

/** @param read returns a parameter of the panel, or ''. `step_input` is in addresses of Prometheus 2. */
export function readResolution(read: (name: string) => string): Resolution {
  const density = read('res_density')
  if (read('res_type') === 'auto' && isDensity(density)) return { density }
  const stepMs = (read('res_type') === 'auto' ? null : readStep(read('res_step'))) ?? readStep(read('step_input'))
  return stepMs === null ? { density: 'medium' } : { stepMs }
}

/**
 * The parameters for a text that was typed: a duration, the name of a density, or nothing. Null if it is something
 * else. In the result, null removes a parameter from the URL.
 */
export function typedResolution(text: string): Readonly<Record<string, string | null>> | null {
  const wanted = text.trim()
  const none = { step_input: null, res_type: null, res_density: null, res_step: null }
  if (wanted === '') return none
  if (isDensity(wanted)) return { ...none, res_type: 'auto', res_density: wanted }
  const stepMs = readStep(wanted)
  return stepMs === null ? null : { ...none, res_type: 'custom', res_step: String(stepMs / 1000) }
}

/** The text in the input for the step. It is empty for the default density. */
export const resolutionText = (resolution: Resolution): string =>
  'stepMs' in resolution ? `${resolution.stepMs / 1000}s` : resolution.density === 'medium' ? '' : resolution.density

/** The step of a graph over this range, in whole seconds unless another one was chosen. */
export const stepOf = (resolution: Resolution, rangeMs: number): number =>
  'stepMs' in resolution
    ? resolution.stepMs
    : Math.max(1000, Math.ceil(rangeMs / densities[resolution.density] / 1000) * 1000)
