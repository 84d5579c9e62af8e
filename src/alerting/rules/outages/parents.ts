// Finds the failures that explain others, from the alerts that are active now.
//
//   router ◀──behind── db1: ping ◀──machine── db1: node, db1: postgres
//
// A failure has at most one direct parent: the failure that stands for its dead machine, or else one of the target or
// machine that it is behind. A machine is dead if all its targets fail.
//
// Only failures that may have begun at the same moment are linked. A target notices a failure up to `lagMs` late, so
// that moment is between `beganAtMs - lagMs` and `beganAtMs` of its alert.
import type { Alert } from '../../../../protocols/bus/rule-records.ts'
import { largest } from '../../../core/base/extremes.ts'
import { severityRank } from '../../../core/model/alerts/outage.ts'
import { compareText, labelValue } from '../../../core/model/labels.ts'
import type { KnownTarget } from '../../../core/model/targets/lookup.ts'
import type { Machine, Topology } from './topology.ts'

/** A pending or firing alert which says that a target is down. */
export type Failure = Readonly<{
  alert: Alert
  /** The alert's `incidentKey`. */
  key: string
  target: KnownTarget
  forMs: number
  /** The interval of the alert's rule. */
  evaluationMs: number
  /** False if the target or the rule is paused, or the rule lacks samples. The target may then be well again. */
  isConfirmed: boolean
}>

/** The failures with which a machine has died. `parent` is the one of them that stands for all. */
export type MachineOutage = Readonly<{ machine: Machine; parent: Failure; failures: readonly Failure[] }>

/** A longer chain of parents is treated like a cycle. */
const levelsMax = 32

/** The longest time from a change of a target to the evaluation that sees it, if one evaluation is late. */
export const lagMs = ({ target, evaluationMs }: Failure): number =>
  target.intervalMs + target.timeoutMs + 2 * evaluationMs

const earliestStartMs = (failure: Failure): number => failure.alert.beganAtMs - lagMs(failure)

const beganTogether = (a: Failure, b: Failure): boolean =>
  earliestStartMs(a) <= b.alert.beganAtMs && earliestStartMs(b) <= a.alert.beganAtMs

export class Parents {
  readonly #topology: Topology
  readonly #byTarget: ReadonlyMap<KnownTarget, readonly Failure[]>
  readonly #machineOutages = new Map<Failure, MachineOutage>()
  readonly #directParents = new Map<Failure, Failure>()
  readonly #candidatesCache = new Map<readonly KnownTarget[], readonly Failure[]>()

  constructor(failures: readonly Failure[], topology: Topology) {
    this.#topology = topology
    this.#byTarget = Map.groupBy(failures, ({ target }) => target)

    for (const machine of new Set(failures.map(({ target }) => topology.machineOf(target)))) {
      const outage = machine === undefined ? null : this.#findOutage(machine)
      for (const failure of outage?.failures ?? []) this.#machineOutages.set(failure, outage!)
    }
    for (const failure of failures) {
      const parent = this.#findDirectParent(failure)
      if (parent !== undefined) this.#directParents.set(failure, parent)
    }
  }

  /** The parents of all levels, the outermost first. None if they form a cycle, so that a cycle hides nothing. */
  of(failure: Failure): Failure[] {
    const parents: Failure[] = []
    for (let next = this.#directParents.get(failure); next !== undefined; next = this.#directParents.get(next)) {
      if (parents.length === levelsMax) return []
      parents.unshift(next)
    }
    return parents
  }

  machineOutageOf(failure: Failure): MachineOutage | undefined {
    return this.#machineOutages.get(failure)
  }

  #findOutage(machine: Machine): MachineOutage | null {
    const candidates = this.#candidates(machine.targets)
    // The alert that stands for a machine keeps that role, because it may have been notified and acknowledged
    const current = candidates.find(({ alert, isConfirmed }) => isConfirmed && Boolean(alert.outage?.machine))
    if (current === undefined && machine.targets.length === 1) return null

    // The machine has died with its last target. Those that had failed before remain outages of their own.
    const related = current === undefined ? candidates : candidates.filter((other) => beganTogether(current, other))
    const aliveUntilMs = largest(related.map(earliestStartMs))
    const failures = related.filter(({ alert }) => alert.beganAtMs >= aliveUntilMs)
    const parent = current ?? failures.find(({ isConfirmed }) => isConfirmed)
    return parent === undefined ? null : { machine, parent, failures }
  }

  #findDirectParent(failure: Failure): Failure | undefined {
    const outage = this.#machineOutages.get(failure)
    if (outage !== undefined && outage.parent !== failure) return outage.parent

    // A dead machine is behind whatever one of its targets is behind
    const targetLists = (outage?.failures ?? [failure]).map(({ target }) => this.#topology.targetsBefore(target))
    const explains = (candidate: Failure): boolean => {
      const isOnSameMachine = outage !== undefined && this.#machineOutages.get(candidate) === outage
      return candidate.isConfirmed && !isOnSameMachine && beganTogether(candidate, failure)
    }
    for (const targets of new Set(targetLists)) {
      const parent = targets && this.#candidates(targets).find(explains)
      if (parent !== undefined) return parent
    }
    return undefined
  }

  /** The failures of these targets, the best parent first. None unless all of the targets fail. */
  #candidates(targets: readonly KnownTarget[]): readonly Failure[] {
    return this.#candidatesCache.getOrInsertComputed(targets, () => {
      if (!targets.every((target) => this.#byTarget.has(target))) return []
      return targets.flatMap((target) => this.#byTarget.get(target)!).sort(compareAsParents)
    })
  }
}

/** The most urgent alert comes first, then the one that fires soonest. All nodes get the same order. */
function compareAsParents(a: Failure, b: Failure): number {
  return (
    severityRank(b.alert.labels) - severityRank(a.alert.labels) ||
    a.forMs - b.forMs ||
    a.target.intervalMs - b.target.intervalMs ||
    closenessToMachine(b.target) - closenessToMachine(a.target) ||
    compareText(a.key, b.key)
  )
}

/** A ping and the node exporter are the most likely to recover with their machine. */
function closenessToMachine({ url, labels }: KnownTarget): number {
  if (url.startsWith('ping:')) return 2
  return labelValue(labels, 'job') === 'node' ? 1 : 0
}
