// Finds the pinned targets that nobody scrapes until the operator acts, and says what to do. A pinned target, such as
// localhost:9100, can be scraped from only one machine. It is not reported here if that machine's node is merely down
// or restarting.
import { shellWord } from '../../src/core/base/escapes.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { quote } from '../../src/core/model/labels.ts'
import { isMember, machineOfTarget, nodeNamed, type TargetMachine } from './local-targets.ts'
import { lacks } from './node-facts.ts'
import { nodeLabelName, type WorkItem } from './work-item.ts'
import { isPinned, type Assignment } from './work-owner.ts'

export type UnscrapedTarget = Readonly<{
  job: string
  instance: string
  /** A clause in lower case. */
  reason: string
  /** A sentence without its full stop. */
  advice: string
  /** Whether it gets `up` 0, because its machine has no member. Otherwise it has no `up` at all. */
  isRecordedDown: boolean
}>

type Explanation = Pick<UnscrapedTarget, 'reason' | 'advice'>

/**
 * Undefined if the target's machine has a member that has the target.
 * @param assignment the facts about all nodes that decide who scrapes a target.
 * @param localNumber the node in whose configuration the target is.
 */
export function asUnscraped(
  assignment: Assignment,
  localNumber: NodeId,
  target: WorkItem,
): UnscrapedTarget | undefined {
  if (!isPinned(assignment, target)) return undefined

  const machine = machineOfTarget(assignment, target)
  const members = machine.nodes.filter(isMember)
  if (members.some((node) => !lacks(node, target))) return undefined

  const { job, instance = '' } = target
  const localName = assignment.nodes.find(({ number }) => number === localNumber)!.name
  const explanation =
    members.length > 0 ? explainLacking(machine, localName) : explainAbsent(machine, instance, assignment)
  return { job, instance, ...explanation, isRecordedDown: members.length === 0 }
}

/** The error that the page Targets shows. */
export function unscrapedError({ reason, advice }: UnscrapedTarget): string {
  return `not scraped: ${reason}. ${advice}`
}

/** For a target whose machine has members, of which none has the target. */
function explainLacking(machine: TargetMachine, localName: string): Explanation {
  const label = `${nodeLabelName}: ${quote(localName)}`
  return {
    reason: `${describeMachine(machine)}, which does not have this target`,
    advice: `To scrape it on ${localName}, give it the label ${label}. Otherwise configure it on ${machine.name}, or remove it`,
  }
}

/** For a target whose machine has no member. */
function explainAbsent(
  machine: TargetMachine,
  instance: string,
  { nodes, awaitedOwners = [] }: Assignment,
): Explanation {
  const isDrained = machine.nodes.length > 0
  const reason = `${describeMachine(machine)}, which ${isDrained ? 'was drained' : 'is no node of this hive'}`

  // No label of the target names the machine, so the table has chosen it, and `assign` can change that
  if (machine.chosenBy === 'hive') {
    const command = `promhive cluster assign NODE ${shellWord(instance)}`
    const advice = isDrained
      ? `To choose another machine, run ${command}`
      : `Let ${machine.name} join, or run ${command}`
    return { reason, advice }
  }

  const memberNames = nodes.filter(isMember).map(({ name }) => name)
  // `awaitedOwners` are the nodes of a restored backup that have not joined yet
  const awaited = nodeNamed(awaitedOwners, machine.name)
  const firstWords = awaited === undefined ? 'Set' : `Let ${awaited.name} join, set`
  return {
    reason,
    advice: `${firstWords} its label ${nodeLabelName} to a member (${memberNames.join(', ')}), or remove it, with promhive remove if it was added`,
  }
}

function describeMachine({ chosenBy, name }: TargetMachine): string {
  if (chosenBy === 'hive') return `its address means the machine of ${name}`
  const labelName = chosenBy === 'label' ? nodeLabelName : 'instance'
  return `its label ${labelName} names ${name}`
}
