// Texts for warnings about local targets, those at a loopback address: their names, and the command that assigns them
// to another machine.
import type { LocalTargetStatus } from '../../../protocols/http/cluster-responses.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { quote } from '../../core/model/labels.ts'

/** A warning names this many targets, and only counts the others. */
const namedMax = 10

/** For example: `localhost:9090 of job "prometheus"`. */
export function describeTargets(targets: readonly LocalTargetStatus[]): string {
  const names = [...new Set(targets.map(({ instance, job }) => `${instance} of job ${quote(job)}`))]
  const omittedText = names.length > namedMax ? ` and ${names.length - namedMax} more` : ''
  return names.slice(0, namedMax).join(', ') + omittedText
}

/** Lists all instances, so that the command can be copied into a shell. */
export function assignCommand(targets: readonly LocalTargetStatus[]): string {
  const instances = new Set(targets.map(({ instance }) => instance))
  return `promhive cluster assign NODE ${Array.from(instances, shellWord).join(' ')}`
}
