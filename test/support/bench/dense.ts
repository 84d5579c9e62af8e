import { globSync, readFileSync } from 'node:fs'
import { until } from '../processes.ts'

/** Waits until a running server has made all its blocks dense. */
export function untilDense(directory: string, timeoutMs = 600_000) {
  const isDense = (file) => JSON.parse(readFileSync(file, 'utf8')).promhiveFormat === 'dense'
  const areDense = (files) => files.length > 0 && files.every(isDense)
  return until('all blocks are dense', () => areDense(globSync(`${directory}/*/meta.json`)), timeoutMs, 1_000)
}
