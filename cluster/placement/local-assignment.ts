// Plans `promhive cluster assign`, which gives the local targets with certain values of `instance` to a node's machine.
//
// The table records a local target's node either for the target's `instance`, or for its whole set of labels
// (local-records.ts). Normally, an assignment moves the record of the `instance`.
//
// But two machines may each have a job of their own at localhost:8080, and assigning one job must not stop the other.
// So if a target would move to a machine that does not have it, the record of the `instance` stays, and the new machine
// gets records for the labels of its own targets.
//
// A local target, such as localhost:8080, is a different program on each machine. A record is a hash and a node, and
// the table keeps the records in `localInstances`.
import type { LocalInstance } from '../../protocols/bus/cluster-table.ts'
import type { AssignedTarget } from '../../protocols/http/cluster-responses.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { withRecords } from './local-records.ts'
import { instanceHashOf, isOnMachineOf, machineOfTarget, type LocalTarget, type Machines } from './local-targets.ts'

export type AssignmentPlan = Readonly<{
  localInstances: readonly LocalInstance[]
  /** The targets that any member has with these instances. */
  targets: readonly AssignedTarget[]
}>

/** @param targetsByMember the local targets in the configuration of each member. */
export function planAssignment(
  hive: Machines,
  node: NodeId,
  instances: readonly string[],
  targetsByMember: ReadonlyMap<NodeId, readonly LocalTarget[]>,
): AssignmentPlan {
  const plans = Array.from(new Set(instances), (instance) => {
    const withInstance = (number: NodeId): readonly LocalTarget[] =>
      targetsByMember.get(number)?.filter((target) => target.instance === instance) ?? []
    return planInstance(hive, node, instance, withInstance)
  })

  const records = plans.flatMap(({ hashes }) => hashes.map((hash) => ({ hash, node })))
  return {
    localInstances: withRecords(hive.localInstances ?? [], records),
    targets: plans.flatMap(({ targets }) => targets),
  }
}

/** Returns the hashes to record for the node, and the result for each target. */
function planInstance(
  hive: Machines,
  node: NodeId,
  instance: string,
  targetsOf: (member: NodeId) => readonly LocalTarget[],
): Readonly<{ hashes: readonly number[]; targets: readonly AssignedTarget[] }> {
  const destination = hive.nodes.find(({ number }) => number === node)!
  // Whether any of these nodes has the target in its configuration
  const isAmong = (nodes: Machines['nodes'], { labelsHash }: LocalTarget): boolean =>
    nodes.some(({ number }) => targetsOf(number).some((one) => one.labelsHash === labelsHash))
  const newMachine = hive.nodes.filter((other) => isOnMachineOf(destination, other))

  const all = hive.nodes.flatMap(({ number }) => targetsOf(number))
  const distinct = new Map(all.map((target) => [`${target.labelsHash} ${target.nodeLabel}`, target]))
  // A target with the label `__promhive_node__` (`nodeLabel`) names its own node, and cannot be assigned
  const unlabelled = [...distinct.values()].filter(({ nodeLabel }) => nodeLabel === undefined)
  const labelled = [...distinct.values()].filter(({ nodeLabel }) => nodeLabel !== undefined)

  // A target stays if its present machine has it, and the new one does not
  const staying = unlabelled.filter(
    (target) => !isAmong(newMachine, target) && isAmong(machineOfTarget(hive, target).nodes, target),
  )
  const moving = unlabelled.filter((target) => staying.length === 0 || isAmong(newMachine, target))
  const movingHashes = moving.map(({ labelsHash }) => labelsHash!)

  // A record for a target's labels overrides the record of its instance, so it has to move too
  const hashes =
    staying.length === 0
      ? [instanceHashOf({ instance }), ...movingHashes.filter((hash) => hasRecord(hive, hash))]
      : movingHashes

  const described = (target: LocalTarget, outcome: AssignedTarget['outcome'], name: string): AssignedTarget => ({
    job: target.job,
    instance,
    outcome,
    node: name,
  })
  const targets = [
    ...moving.map((target) => described(target, 'assigned', destination.name)),
    ...staying.map((target) => described(target, 'not-configured', machineOfTarget(hive, target).name)),
    ...labelled.map((target) => described(target, 'labelled', target.nodeLabel!)),
  ]
  return { hashes, targets }
}

/** `awaitedOwners` has the records of a restored backup whose nodes have not joined yet. */
function hasRecord({ localInstances = [], awaitedOwners = [] }: Machines, hash: number): boolean {
  return localInstances.some((one) => one.hash === hash) || awaitedOwners.some(({ hashes }) => hashes.includes(hash))
}
