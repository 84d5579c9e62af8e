// Writes retention rules as a file that rules-file.ts reads. A rule keeps the series that match its selector for
// `timeMs`; the selector '' stands for all series. Changed rules take effect after `delayMs`.
import { printDuration } from '../../core/model/duration.ts'
import { defaultDelayMs, type RetentionRules } from '../../core/model/retention-rules.ts'

export function printRetentionRules({ rules, delayMs }: RetentionRules): string {
  const lines = rules.map(({ match, timeMs }) => {
    const time = `time: ${printDuration(timeMs)}`
    return match === '' ? `  - { ${time} }` : `  - { match: ${quoted(match)}, ${time} }`
  })
  const delay = delayMs === defaultDelayMs ? [] : [`delay: ${printDuration(delayMs)}`]
  const heading = rules.length === 0 ? 'rules: []' : 'rules:'
  return `${[heading, ...lines, ...delay].join('\n')}\n`
}

/**
 * Prefers YAML's single quotes, in which a selector's double quotes and backslashes need no escaping. A text with
 * control characters gets double quotes, because in single quotes its lines would be joined.
 */
const quoted = (text: string): string =>
  /\p{Cc}/u.test(text) ? JSON.stringify(text) : `'${text.replaceAll("'", "''")}'`
