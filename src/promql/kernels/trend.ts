// deriv, predict_linear, double_exponential_smoothing and integral on floats. Source of the arithmetic: prometheus
// promql/functions.go.
//
// A kernel handles the windows k in [from, to) of one series (window.ts). Window k has the samples [a, b). Each `rest…`
// is the compensation of a Kahan–Neumaier sum: the rounding error so far.
// `a` is lo[k], and `b` is hi[k]. The result goes to out[base + k], and present[base + k] = 1 says that there is one.
import type { WindowFrame } from './window.ts'

/**
 * Fits a line to the samples of each window with at least 2 samples. Returns its slope per second (deriv) or, with
 * `prediction`, its value params[0][k] seconds after the evaluation time (predict_linear).
 */
export function regressionOverTime(frame: WindowFrame, from: number, to: number, result: 'slope' | 'prediction'): void {
  const predict = result === 'prediction'
  const { times, values, lo, hi, out, present, base, params, evalStartMs, evalStepMs } = frame
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (b - a < 2) continue
    present[base + k] = 1
    const origin = predict ? evalStartMs + k * evalStepMs : times[a]!
    const first = values[a]!
    let constant = true
    let sumX = 0
    let restX = 0
    let sumY = 0
    let restY = 0
    let sumXY = 0
    let restXY = 0
    let sumXX = 0
    let restXX = 0
    for (let i = a; i < b; i++) {
      const y = values[i]!
      if (y !== first) constant = false
      const x = (times[i]! - origin) / 1e3
      let next = sumX + x
      if (next === Infinity || next === -Infinity) restX = 0
      else restX += Math.abs(sumX) >= Math.abs(x) ? sumX - next + x : x - next + sumX
      sumX = next
      next = sumY + y
      if (next === Infinity || next === -Infinity) restY = 0
      else restY += Math.abs(sumY) >= Math.abs(y) ? sumY - next + y : y - next + sumY
      sumY = next
      const xy = x * y
      next = sumXY + xy
      if (next === Infinity || next === -Infinity) restXY = 0
      else restXY += Math.abs(sumXY) >= Math.abs(xy) ? sumXY - next + xy : xy - next + sumXY
      sumXY = next
      const xx = x * x
      next = sumXX + xx
      if (next === Infinity || next === -Infinity) restXX = 0
      else restXX += Math.abs(sumXX) >= Math.abs(xx) ? sumXX - next + xx : xx - next + sumXX
      sumXX = next
    }
    if (first !== first) constant = false // a series that begins with NaN is not constant
    let slope = 0
    let intercept = first
    if (constant) {
      if (first === Infinity || first === -Infinity) slope = intercept = NaN
    } else {
      sumX += restX
      sumY += restY
      sumXY += restXY
      sumXX += restXX
      const count = b - a
      slope = (sumXY - (sumX * sumY) / count) / (sumXX - (sumX * sumX) / count)
      intercept = sumY / count - (slope * sumX) / count
    }
    out[base + k] = predict ? slope * params[0]![k]! + intercept : slope
  }
}

/**
 * Holt's linear smoothing of each window with at least 2 samples, with the smoothing factor params[0][k] and the trend
 * factor params[1][k].
 */
export function smoothingOverTime(frame: WindowFrame, from: number, to: number): void {
  const { values, lo, hi, out, present, base, params } = frame
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (b - a < 2) continue
    const smoothing = params[0]![k]!
    const trendFactor = params[1]![k]!
    let before = 0
    let level = values[a]!
    let trend = values[a + 1]! - values[a]!
    for (let i = 1; i < b - a; i++) {
      const scaled = smoothing * values[a + i]!
      if (i > 1) trend = trendFactor * (level - before) + (1 - trendFactor) * trend
      const next = scaled + (1 - smoothing) * (level + trend)
      before = level
      level = next
    }
    out[base + k] = level
    present[base + k] = 1
  }
}

/**
 * Whether this is a valid rule of integral() for the time between two samples: 0 uses the earlier value, 1 the later
 * one, 2 a line between both.
 */
export function isIntegralRule(rule: number): boolean {
  return rule === 0 || rule === 1 || rule === 2
}

/**
 * The area under the samples of each window, in value · seconds, with the rule params[0][k] or, by default, rule 2. NaN
 * counts as 0. The area ends at the first and last sample.
 */
export function integralOverTime(frame: WindowFrame, from: number, to: number): void {
  const { times, values, lo, hi, out, present, base, params } = frame
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (a === b) continue
    const asked = params.length === 0 ? 2 : params[0]![k]!
    const rule = isIntegralRule(asked) ? asked : 2
    let sum = 0
    let rest = 0
    let before = numberOrZero(values[a]!)
    for (let i = a + 1; i < b; i++) {
      const value = numberOrZero(values[i]!)
      const seconds = (times[i]! - times[i - 1]!) / 1000
      let height = rule === 0 ? before : value
      if (rule === 2) {
        height = before + value
        // `lost` is the rounding error of that addition.
        let lost = Math.abs(before) >= Math.abs(value) ? before - height + value : value - height + before
        if (Math.abs(height) === Infinity && Math.abs(before) !== Infinity && Math.abs(value) !== Infinity) {
          // Large numbers are halved before they are added, so that the mean does not overflow
          height = before / 2 + value / 2
          lost = Math.abs(before) >= Math.abs(value) ? before / 2 - height + value / 2 : value / 2 - height + before / 2
        } else {
          height /= 2
          lost = Math.abs(height) === Infinity ? 0 : lost / 2
        }
        rest += lost * seconds
      }
      before = value
      const part = height * seconds
      const next = sum + part
      if (next === Infinity || next === -Infinity) rest = 0
      else rest += Math.abs(sum) >= Math.abs(part) ? sum - next + part : part - next + sum
      sum = next
    }
    out[base + k] = Math.abs(sum) === Infinity ? sum : sum + rest
    present[base + k] = 1
  }
}

function numberOrZero(value: number): number {
  return value === value ? value : 0
}
