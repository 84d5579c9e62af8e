// Decides the role of each firing alert in an outage: which alerts explain it, and what it stands for.
import { ruleAnnotations } from '../../../../protocols/http/rules/annotations.ts'
import { largest } from '../../../core/base/extremes.ts'
import { pushTo } from '../../../core/base/multi-map.ts'
import { parentWaitMsMax, type OutageRole, type Parent } from '../../../core/model/alerts/outage.ts'
import { labelValue } from '../../../core/model/labels.ts'
import { lagMs, Parents, type Failure } from './parents.ts'
import { describeAffected } from './texts.ts'
import type { Topology } from './topology.ts'

/** Whether an alert fires only because of earlier failures: by `keep_firing_for`, or by a range in its expression. */
const isRecovering = ({ alert }: Failure): boolean =>
  alert.keepFiringSinceMs !== null || labelValue(alert.annotations, ruleAnnotations.responds) === 'true'

export class OutageRoles {
  readonly #parents: Parents
  readonly #dependents = new Map<Failure, Failure[]>()

  constructor(failures: readonly Failure[], topology: Topology) {
    this.#parents = new Parents(failures, topology)
    for (const failure of failures)
      for (const parent of this.#parents.of(failure)) pushTo(this.#dependents, parent, failure)
  }

  /**
   * The role of a firing alert after the evaluation at `slotMs`.
   *
   * The alert of a parent that fails now and then never ends. It must not hide a target that stays down, so a parent
   * that has responded for a while without that target no longer explains it. Neither do the parents beyond.
   */
  of(failure: Failure, slotMs: number): OutageRole {
    const role = this.#roleWithRecovery(failure, slotMs)
    if (isRecovering(failure)) return { ...role, parentsRespondedMs: {} }

    const parents = this.#parents.of(failure)
    const before = failure.alert.outage?.parentsRespondedMs
    const respondedMs = (parent: Failure): number =>
      (before?.[parent.key] ?? 0) + (isRecovering(parent) ? failure.evaluationMs : 0)
    // Twice the lag takes several results of both, which a link that merely loses packets rarely gives to only one
    const lastReachable = parents.findLast(
      (parent) => respondedMs(parent) >= 2 * Math.max(lagMs(parent), lagMs(failure)),
    )
    const keptFrom = role.parents.findIndex(({ key }) => key === lastReachable?.key) + 1
    return {
      ...role,
      parents: role.parents.slice(keptFrom),
      parentsRespondedMs: Object.fromEntries(
        parents.map((parent) => [parent.key, respondedMs(parent)] as const).filter(([, ms]) => ms > 0),
      ),
    }
  }

  /**
   * The alerts of an outage do not end at the same moment. So an alert keeps its role while it is recovering, and until
   * its target has had the time to recover after the others have ended. Otherwise the last ones would page.
   */
  #roleWithRecovery(failure: Failure, slotMs: number): OutageRole {
    const current = this.#currentRole(failure, slotMs)
    const before = failure.alert.outage
    if (before === undefined) return current

    const lostParents = before.parents.filter(({ key }) => !current.parents.some((parent) => parent.key === key))
    const hasLostMachine = before.machine !== '' && current.machine === ''
    // The difference is negative after the clock was set back
    const mayRecover = isRecovering(failure) || Math.abs(slotMs - before.decidedAtMs) < lagMs(failure)
    if (mayRecover && (lostParents.length > 0 || hasLostMachine))
      return { ...before, parents: [...lostParents, ...current.parents], waitUntilMs: current.waitUntilMs }

    // The resolution repeats what was affected
    if (isRecovering(failure) && before.affected !== null) return { ...current, affected: before.affected }
    return hasLostMachine ? { ...current, aloneSinceMs: slotMs } : current
  }

  #currentRole(failure: Failure, slotMs: number): OutageRole {
    const parents = this.#parents.of(failure)
    const outage = this.#parents.machineOutageOf(failure)
    const relationTo = (parent: Failure): Parent['relation'] => (parent === outage?.parent ? 'machine' : 'behind')

    return {
      parents: parents.map((parent) => ({ key: parent.key, relation: relationTo(parent) })),
      waitUntilMs: largest([0, ...parents.map((parent) => waitUntilMs(failure, parent))]),
      aloneSinceMs: failure.alert.outage?.aloneSinceMs ?? 0,
      machine: outage?.parent === failure ? outage.machine.name : '',
      affected: describeAffected(failure, this.#dependents.get(failure) ?? [], this.#parents),
      decidedAtMs: slotMs,
    }
  }
}

/** A dependent waits for a parent that has only noticed the failure later, but not for one with a longer `for`. */
function waitUntilMs(dependent: Failure, parent: Failure): number {
  const firedAtMs = dependent.alert.firedAtMs!
  const parentDueMs = parent.alert.firedAtMs ?? parent.alert.activeAtMs + parent.forMs
  if (parentDueMs > firedAtMs + Math.min(lagMs(parent), parentWaitMsMax)) return 0
  // The parent fires at its next evaluation, and may come from another node
  return Math.min(parentDueMs + 2 * parent.evaluationMs, firedAtMs + parentWaitMsMax)
}
