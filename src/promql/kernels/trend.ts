// deriv, predict_linear, double_exponential_smoothing and integral on floats. Source of the arithmetic: prometheus
// promql/functions.go.
//
// A kernel handles the windows k in [from, to) of one series (window.ts). Window k has the samples from lo[k] to before
// hi[k]. Its result goes to out[base + k], and present[base + k] = 1 says that there is one. `params` has the
// function's scalar arguments, each with a value for every window.
//
// Sums are compensated (Kahan–Neumaier): each `rest…` is the rounding error that its sum has lost so far. The
// compensation is written out each time, because a function call for each sample would be too slow.
import type { WindowFrame } from './window.ts'

/**
 * Fits a line to the samples of each window with at least 2 samples. Returns its slope per second (deriv) or, with
 * `prediction`, its value some seconds after the evaluation time (predict_linear).
 */
export function regressionOverTime(frame: WindowFrame, from: number, to: number, result: 'slope' | 'prediction'): void {
  const predicts = result === 'prediction'
  const { times, values, lo, hi, out, present, base, params, evalStartMs, evalStepMs } = frame
  const secondsAhead = params[0]
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end - begin < 2) continue
    present[base + k] = 1

    // Least squares, where x is a sample's time in seconds since the origin, and y is its value
    const originMs = predicts ? evalStartMs + k * evalStepMs : times[begin]!
    const first = values[begin]!
    let isConstant = true
    let sumX = 0
    let restX = 0
    let sumY = 0
    let restY = 0
    let sumXY = 0
    let restXY = 0
    let sumXX = 0
    let restXX = 0
    for (let i = begin; i < end; i++) {
      const y = values[i]!
      if (y !== first) isConstant = false
      const x = (times[i]! - originMs) / 1000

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

    if (Number.isNaN(first)) isConstant = false
    let slope = 0
    let intercept = first
    if (isConstant) {
      if (first === Infinity || first === -Infinity) slope = intercept = NaN
    } else {
      sumX += restX
      sumY += restY
      sumXY += restXY
      sumXX += restXX
      const count = end - begin
      slope = (sumXY - (sumX * sumY) / count) / (sumXX - (sumX * sumX) / count)
      intercept = sumY / count - (slope * sumX) / count
    }
    out[base + k] = predicts ? slope * secondsAhead![k]! + intercept : slope
  }
}

/** Holt's linear smoothing of each window with at least 2 samples. */
export function smoothingOverTime(frame: WindowFrame, from: number, to: number): void {
  const { values, lo, hi, out, present, base, params } = frame
  const smoothingFactors = params[0]!
  const trendFactors = params[1]!
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end - begin < 2) continue
    const smoothing = smoothingFactors[k]!
    const trendFactor = trendFactors[k]!
    let previousLevel = 0
    let level = values[begin]!
    let trend = values[begin + 1]! - values[begin]!
    for (let i = 1; i < end - begin; i++) {
      const scaled = smoothing * values[begin + i]!
      if (i > 1) trend = trendFactor * (level - previousLevel) + (1 - trendFactor) * trend
      const next = scaled + (1 - smoothing) * (level + trend)
      previousLevel = level
      level = next
    }
    out[base + k] = level
    present[base + k] = 1
  }
}

/**
 * The rules of integral() for the time between two samples: the earlier value, the later one, or a line between both.
 */
const earlierValueRule = 0
const laterValueRule = 1
const trapezoidRule = 2

export function isIntegralRule(rule: number): boolean {
  return rule === earlierValueRule || rule === laterValueRule || rule === trapezoidRule
}

/**
 * The area under the samples of each window, in value · seconds. NaN counts as 0. The area ends at the first and last
 * sample.
 */
export function integralOverTime(frame: WindowFrame, from: number, to: number): void {
  const { times, values, lo, hi, out, present, base, params } = frame
  const rules = params[0]
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (begin === end) continue
    const requestedRule = rules === undefined ? trapezoidRule : rules[k]!
    const rule = isIntegralRule(requestedRule) ? requestedRule : trapezoidRule

    let sum = 0
    let rest = 0
    let previous = numberOrZero(values[begin]!)
    for (let i = begin + 1; i < end; i++) {
      const value = numberOrZero(values[i]!)
      const seconds = (times[i]! - times[i - 1]!) / 1000
      let height = rule === earlierValueRule ? previous : value
      if (rule === trapezoidRule) {
        height = previous + value
        let roundingError =
          Math.abs(previous) >= Math.abs(value) ? previous - height + value : value - height + previous
        const overflows =
          Math.abs(height) === Infinity && Math.abs(previous) !== Infinity && Math.abs(value) !== Infinity
        if (overflows) {
          // Large numbers are halved before they are added, so that the mean does not overflow
          height = previous / 2 + value / 2
          roundingError =
            Math.abs(previous) >= Math.abs(value)
              ? previous / 2 - height + value / 2
              : value / 2 - height + previous / 2
        } else {
          height /= 2
          roundingError = Math.abs(height) === Infinity ? 0 : roundingError / 2
        }
        rest += roundingError * seconds
      }
      previous = value

      const area = height * seconds
      const next = sum + area
      if (next === Infinity || next === -Infinity) rest = 0
      else rest += Math.abs(sum) >= Math.abs(area) ? sum - next + area : area - next + sum
      sum = next
    }
    out[base + k] = Math.abs(sum) === Infinity ? sum : sum + rest
    present[base + k] = 1
  }
}

function numberOrZero(value: number): number {
  return Number.isNaN(value) ? 0 : value
}
