// The series by which a dashboard finds the history of a renamed check.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import type { FormerName } from '../../core/model/targets/setting-labels.ts'

const name = checkMetrics.formerName
const header = `# HELP ${name} Until when the check had this job and instance.\n# TYPE ${name} gauge\n`

const escaped = (text: string): string => text.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')

/** In Prometheus' text format. The label `change` counts the changes, because a check may have had one name twice. */
export function printFormerNames(formerNames: readonly FormerName[]): string {
  const lines = formerNames.map(({ job, instance, untilMs }, index) => {
    const labels = `change="${index + 1}",former_instance="${escaped(instance)}",former_job="${escaped(job)}"`
    return `${name}{${labels}} ${untilMs / 1000}\n`
  })
  return lines.length === 0 ? '' : header + lines.join('')
}
