// Plans `promhive cluster assign`, which gives the local targets with certain values of `instance` to a node's machine.
// A local target, such as localhost:8080, is a different program on each machine.
//
// The table's `localInstances` says which node scrapes such a target. Each of its records has a node, and the hash of
// either the target's `instance` or its whole set of labels (local-records.ts). Normally, an assignment moves the
// record of the `instance`.
//
// But two machines may each have a job of their own at localhost:8080, and assigning one job must not stop the other.
// So if a target would move to a machine that does not have it, the record of the `instance` stays, and the new machine
// gets records for the labels of its own targets.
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
  targetsOfMember: (member: NodeId) => readonly LocalTarget[],
): Readonly<{ hashes: readonly number[]; targets: readonly AssignedTarget[] }> {
  const destination = hive.nodes.find(({ number }) => number === node)!
  const isConfiguredOnAny = (nodes: Machines['nodes'], { labelsHash }: LocalTarget): boolean =>
    nodes.some(({ number }) => targetsOfMember(number).some((target) => target.labelsHash === labelsHash))
  const destinationNodes = hive.nodes.filter((other) => isOnMachineOf(destination, other))

  const allTargets = hive.nodes.flatMap(({ number }) => targetsOfMember(number))
  const targetsByIdentity = new Map(allTargets.map((target) => [`${target.labelsHash} ${target.nodeLabel}`, target]))
  const distinctTargets = [...targetsByIdentity.values()]
  // A target with the label `__promhive_node__` (`nodeLabel`) names its own node, and cannot be assigned
  const unlabelled = distinctTargets.filter(({ nodeLabel }) => nodeLabel === undefined)
  const labelled = distinctTargets.filter(({ nodeLabel }) => nodeLabel !== undefined)

  // A target stays if its present machine has it, and the new one does not
  const isOnDestination = (target: LocalTarget): boolean => isConfiguredOnAny(destinationNodes, target)
  const isOnPresentMachine = (target: LocalTarget): boolean =>
    isConfiguredOnAny(machineOfTarget(hive, target).nodes, target)
  const staying = unlabelled.filter((target) => !isOnDestination(target) && isOnPresentMachine(target))

  const movesWholeInstance = staying.length === 0
  const moving = movesWholeInstance ? unlabelled : unlabelled.filter(isOnDestination)
  const movingHashes = moving.map(({ labelsHash }) => labelsHash!)

  // A record for a target's labels overrides the record of its instance, so it has to move too
  const hashes = movesWholeInstance
    ? [instanceHashOf({ instance }), ...movingHashes.filter((hash) => hasRecord(hive, hash))]
    : movingHashes

  const toResult = (target: LocalTarget, outcome: AssignedTarget['outcome'], name: string): AssignedTarget => ({
    job: target.job,
    instance,
    outcome,
    node: name,
  })
  const targets = [
    ...moving.map((target) => toResult(target, 'assigned', destination.name)),
    ...staying.map((target) => toResult(target, 'not-configured', machineOfTarget(hive, target).name)),
    ...labelled.map((target) => toResult(target, 'labelled', target.nodeLabel!)),
  ]
  return { hashes, targets }
}

/** `awaitedOwners` has the records of a restored backup whose nodes have not joined yet. */
function hasRecord({ localInstances = [], awaitedOwners = [] }: Machines, hash: number): boolean {
  const isInTable = localInstances.some((record) => record.hash === hash)
  return isInTable || awaitedOwners.some(({ hashes }) => hashes.includes(hash))
}
