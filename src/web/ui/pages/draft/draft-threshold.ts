// Reads the threshold of a drafted rule. The unit comes from the text of the query and not from the server's parser,
// because Enter submits the form at once. The form shows the resulting number.
import { readThreshold, type Threshold } from '../../graphs/typed-threshold.ts'
import { stringsAndComments } from './draft-rule.ts'

const hundred = String.raw`(?<![\w.])(?:100(?:\.0*)?|1e\+?0?2)(?![\d.])`
const timesHundred = new RegExp(String.raw`${hundred}\s*\*|\*\s*${hundred}`)
const byHundred = new RegExp(String.raw`/\s*${hundred}`)
/** A quotient of series, a metric that is named as a ratio, or seconds per second. */
const ratio = /\/\s*[a-z_(]|ratio\b|rate\(\s*\w+_seconds_total\b/i

/** Whether a share is given in percent or as a ratio; '' if the query does not show it. */
function unitOfShare(code: string): string {
  if (byHundred.test(code)) return timesHundred.test(code) ? '' : 'percentunit'
  if (timesHundred.test(code) || /percent(age)?\b/.test(code)) return 'percent'
  return ratio.test(code) ? 'percentunit' : ''
}

/** Null if the threshold has no unit, and so is PromQL already. */
export function readRuleThreshold(threshold: string, query: string): Threshold | null {
  const code = query.replace(stringsAndComments, '')
  if (threshold.includes('%')) return readThreshold(threshold, unitOfShare(code))
  return readThreshold(threshold, code.includes('_milliseconds') ? 'ms' : '')
}
