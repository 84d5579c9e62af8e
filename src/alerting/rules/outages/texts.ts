// The summary and description of an alert that stands for an outage. Many channels show only the summary, so that names
// what is affected too.
import type { Alert } from '../../../../protocols/bus/rule-records.ts'
import type { OutageRole } from '../../../core/model/alerts/outage.ts'
import { compareText, labelValue, withLabel, type Labels } from '../../../core/model/labels.ts'
import type { Failure, Parents } from './parents.ts'
import { hostOf } from './topology.ts'

const namesInLineMax = 6
const namesInListMax = 50

/** @param dependents the failures of which `failure` is a parent, at any level. */
export function describeAffected(
  failure: Failure,
  dependents: readonly Failure[],
  parents: Parents,
): OutageRole['affected'] {
  const outage = parents.machineOutageOf(failure)
  const onMachine = outage?.parent === failure ? outage.failures : []
  const behind = dependents.filter((other) => outage === undefined || parents.machineOutageOf(other) !== outage)
  if (onMachine.length === 0 && behind.length === 0) return null

  const namesOnMachine = onMachine.map((other) => nameOnMachine(other, outage!.machine.name))
  const namesBehind = behind.map((other) => parents.machineOutageOf(other)?.machine.name ?? instanceOf(other))
  const names = [...new Set([...namesOnMachine.sort(compareText), ...namesBehind.sort(compareText)])]
  const items = [onMachine, behind].flatMap((failures) => failures.map(listItem).sort(compareText))
  return {
    line: shortened(names, namesInLineMax).join(', '),
    list: shortened(items, namesInListMax).join('\n'),
    ...(hostOf(failure.target) === '' && { isOnOwnMachine: true }),
  }
}

/** The annotations that users see. */
export function annotationsWithOutage({ labels, annotations, outage }: Alert): Labels {
  if (outage === undefined || outage.affected === null) return annotations

  const { machine, affected } = outage
  const ownSummary = labelValue(annotations, 'summary') || `${labelValue(labels, 'instance')} is down`
  // The summaries of the built-in rules end with the cause
  const cause = / is down(: .*)/.exec(ownSummary)?.[1] ?? ''
  const headline = machine === '' || affected.isOnOwnMachine ? ownSummary : `${machine} is down${cause}`
  const summary = `${headline.replace(/\.$/, '')}. This affects ${affected.line}`
  const description = `${labelValue(annotations, 'description')}\n\nAffected:\n${affected.list}`.trimStart()
  return withLabel(withLabel(annotations, 'summary', summary), 'description', description)
}

const instanceOf = ({ target }: Failure): string => labelValue(target.labels, 'instance')
const jobOf = ({ target }: Failure): string => labelValue(target.labels, 'job')
const listItem = (failure: Failure): string => `- ${instanceOf(failure)} (${jobOf(failure)})`

/** An exporter is known by its job, and a check by its own name. */
function nameOnMachine(failure: Failure, machine: string): string {
  if (failure.target.url.startsWith('ping:')) return 'ping'
  const isExporter = failure.target.url.endsWith('/metrics')
  return isExporter || instanceOf(failure) === machine ? jobOf(failure) : instanceOf(failure)
}

function shortened(texts: readonly string[], countMax: number): readonly string[] {
  return texts.length <= countMax ? texts : [...texts.slice(0, countMax), `and ${texts.length - countMax} more`]
}
