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
function readStepMs(text: string): number | null {
  const isPositiveNumber = /^\d+(\.\d+)?$/.test(text) && Number(text) > 0
  return isPositiveNumber ? Number(text) * 1000 : readDuration(text)
}

/** @param read returns a parameter of the panel, or ''. `step_input` is in addresses of Prometheus 2. */
export function readResolution(read: (name: string) => string): Resolution {
  const density = read('res_density')
  const isAuto = read('res_type') === 'auto'
  if (isAuto && isDensity(density)) return { density }

  const chosenStepMs = isAuto ? null : readStepMs(read('res_step'))
  const stepMs = chosenStepMs ?? readStepMs(read('step_input'))
  return stepMs === null ? { density: 'medium' } : { stepMs }
}

/**
 * The parameters for a text that was typed: a duration, the name of a density, or nothing. Null if it is something
 * else. In the result, null removes a parameter from the URL.
 */
export function typedResolution(text: string): Readonly<Record<string, string | null>> | null {
  const trimmed = text.trim()
  const noParameters = { step_input: null, res_type: null, res_density: null, res_step: null }
  if (trimmed === '') return noParameters
  if (isDensity(trimmed)) return { ...noParameters, res_type: 'auto', res_density: trimmed }
  const stepMs = readStepMs(trimmed)
  return stepMs === null ? null : { ...noParameters, res_type: 'custom', res_step: String(stepMs / 1000) }
}

/** The text in the input for the step. It is empty for the default density. */
export function resolutionText(resolution: Resolution): string {
  if ('stepMs' in resolution) return `${resolution.stepMs / 1000}s`
  return resolution.density === 'medium' ? '' : resolution.density
}

/** The step in ms of a graph over this range. A step that follows from a density is rounded up to whole seconds. */
export function stepOf(resolution: Resolution, rangeMs: number): number {
  if ('stepMs' in resolution) return resolution.stepMs
  const stepSeconds = Math.ceil(rangeMs / densities[resolution.density] / 1000)
  return Math.max(1, stepSeconds) * 1000
}
