// Checks that all members of a hive have the same retention rules, because rules may delete samples only then. Each
// node publishes a digest of its rules in the table, where the digest stays while the node is down. So a node that is
// down blocks a change of the rules, but not their continued use.
//
// New rules are `isInForce` once their delay has passed. Retention rules give series their own retention times.
import type { Membership } from '../../../actors/membership/membership.ts'
import type { ClusterNode, StatedRules } from '../../../protocols/bus/cluster-table.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { rulesKey, type RetentionRules } from '../../core/model/retention-rules.ts'
import type { RuleAgreement } from '../../storage/retention/rules/rule-retention.ts'

const digestLength = 16

export class TableRuleAgreement implements RuleAgreement {
  readonly #membership: Membership
  /** What this node has published about its rules; undefined if it has none. */
  #published: StatedRules | undefined

  constructor(membership: Membership) {
    this.#membership = membership
  }

  publish({ rules, delayMs }: RetentionRules, state: Omit<StatedRules, 'digest'>): void {
    const digest = sha256Hex(`${delayMs} ${rulesKey(rules)}`).slice(0, digestLength)
    this.#published = rules.length === 0 ? undefined : { digest, ...state }
    this.#membership.stateRetentionRules(this.#published)
  }

  /** Why this node's rules must not act; null if all members have them. */
  obstacle(): string | null {
    const { table, number, isPartitioned, fence } = this.#membership
    // `fence` is set once this process may no longer act as a member
    if (isPartitioned || fence !== null) return 'this node cannot reach the hive, whose rules may have changed'

    const differing = currentNodes(table)
      .filter((node) => node.number !== number && node.retentionRules?.digest !== this.#published?.digest)
      .map(({ name }) => name)
    if (differing.length === 0) return null
    return `these nodes have other rules, or none: ${differing.join(', ')}. Give all nodes the same file, or drain those that are gone`
  }

  /** Whether the delay of these rules has passed on another live member. */
  isInForce(): boolean {
    const membership = this.#membership
    // Only live nodes count: a dead node's entry may be months old, and the hive may have had other rules since
    return currentNodes(membership.table)
      .filter(({ number }) => number !== membership.number && membership.isAlive(number))
      .some(({ retentionRules: stated }) => stated?.isInForce === true && stated.digest === this.#published?.digest)
  }

  /** Whether all other members have also cancelled a change and returned to these rules, or have them in force. */
  isCancelled(): boolean {
    return this.#otherMembers.every(
      ({ retentionRules: stated }) => stated?.isCancelled === true || stated?.isInForce === true,
    )
  }

  /** The other members whose file differs from their loaded rules, which pauses the delay. */
  pausingNodes(): string[] {
    return this.#otherMembers
      .filter(({ retentionRules }) => retentionRules?.hasOtherFile === true)
      .map(({ name }) => name)
  }

  get #otherMembers(): ClusterNode[] {
    return currentNodes(this.#membership.table).filter(({ number }) => number !== this.#membership.number)
  }

  /** Reads the table from NATS. Throws UNAVAILABLE. */
  refresh(): Promise<void> {
    return this.#membership.refresh()
  }
}
