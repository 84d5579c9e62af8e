// The `expect` and `query` statements of a simulator script (script.ts), each of which checks something at one moment.
// They see only what users see: responses, acks of writes, calls of the pager, and the hive's status.
import { currentNodes, hasLeft } from '../../protocols/http/node-states.ts'
import { messageOf } from '../core/base/errors.ts'
import { Cancel } from '../core/base/cancel.ts'
import { evaluationMs, ruleSeries } from './configuration.ts'
import type { HiveWorld } from './hive-world.ts'
import { isAcked, type Workload } from './workload.ts'

/** Resolves to a description of the problem, or to null if the expectation holds. */
type Check = (world: HiveWorld, workload: Workload) => Promise<string | null>
export type Expectation = Readonly<{ atMs: number; statement: string; check: Check }>

/** Each client gets an ack within this time, even if it must try another node. */
const writtenWithinMs = 5_000

const mismatch = (found: string, wanted: string): string | null =>
  found === wanted ? null : `found ${found || 'none'}`

/**
 * Queries a node, and checks that the outcome is one of `allowed`. The workload, which simulates the hive's clients,
 * also checks every response for wrong results.
 */
function responds(name: string, allowed: readonly string[]): Check {
  return async (world, workload) => {
    const node = world.node(name)
    const outcome = node === null ? 'not running' : await workload.request(node)
    return allowed.includes(outcome) ? null : `found ${outcome}`
  }
}

const acksWrites: Check = async ({ clock }, { written }) => {
  const sinceMs = clock.monotonicMs() - writtenWithinMs
  const hasRecentAck = (client: string): boolean =>
    written.get(client)!.some((sample) => isAcked(sample) && sample.ackedMs > sinceMs)
  const waitingClients = [...written.keys()].filter((client) => !hasRecentAck(client))
  return waitingClients.length === 0 ? null : `no recent ack for client ${waitingClients.join(' and ')}`
}

/** Looks back two intervals, because a rule that has just moved to another node may be one interval behind. */
const recordsRules: Check = async ({ clock, nodes }) => {
  if (nodes.length === 0) return 'no node is running'
  const lateRules: string[] = []
  for (const name of ruleSeries) {
    const { values } = await nodes[0]!.roles.queries.ruleQuery(
      `last_over_time(${name}[${2 * evaluationMs}ms])`,
      clock.nowMs(),
      new Cancel(),
    )
    if (values.length === 0) lateRules.push(name)
  }
  return lateRules.length === 0 ? null : `no recent result of ${lateRules.join(' and ')}`
}

/** @param statuses those of all notifications about the host, such as `firing resolved`. */
function hasPages(host: string, statuses: string): Check {
  return async (_, { calls }) => {
    const found = calls.filter(({ instance }) => instance === host).map(({ status }) => status)
    return mismatch(found.join(' '), statuses)
  }
}

function hasLastPage(host: string, status: string): Check {
  return async (_, { calls }) => mismatch(calls.findLast(({ instance }) => instance === host)?.status ?? '', status)
}

function hasMembers(names: string): Check {
  return async ({ nodes }) => {
    const listsOfNodes = nodes.map(({ membership }) => {
      const members = currentNodes(membership.table).map(({ name }) => name)
      return members.sort().join(' ')
    })
    return mismatch(printDistinct(listsOfNodes), names)
  }
}

function hasDepartures(minimum: string): Check {
  return async ({ nodes }) => {
    const count = nodes[0]?.membership.table.nodes.filter(hasLeft).length ?? 0
    return count >= Number(minimum) ? null : `found ${count}`
  }
}

/** The hive's table has a row for each shard. */
function hasShards(count: string): Check {
  return async ({ nodes }) =>
    mismatch(printDistinct(nodes.map(({ membership }) => membership.table.rows.length)), count)
}

/** Prints what the nodes report: a single value if they all agree. */
function printDistinct(values: readonly (string | number)[]): string {
  return [...new Set(values)].join(' and ')
}

/** Each statement's pattern, and the function that makes its check from the captured groups. */
const statements: readonly (readonly [RegExp, (...parts: string[]) => Check])[] = [
  [/^query (\w+)$/, (name) => responds(name, ['complete', 'partial', 'failed'])],
  [/^expect (\w+) answers in full$/, (name) => responds(name, ['complete'])],
  [/^expect (\w+) warns$/, (name) => responds(name, ['partial', 'failed'])],
  [/^expect writes succeed$/, () => acksWrites],
  [/^expect rules run$/, () => recordsRules],
  [/^expect (\d+) shards$/, hasShards],
  [/^expect members (.+)$/, hasMembers],
  [/^expect at least (\d+) nodes have left$/, hasDepartures],
  [/^expect pages of (\w+):((?: firing| resolved)*)$/, (host, statuses) => hasPages(host, statuses.trim())],
  [/^expect the last page of (\w+): (firing|resolved)$/, hasLastPage],
]

/** Null if the statement is not an expectation. */
export function expectationOf(statement: string, atMs: number): Expectation | null {
  for (const [pattern, makeCheck] of statements) {
    const found = pattern.exec(statement)
    if (found === null) continue
    const [, ...captures] = found
    return { atMs, statement, check: makeCheck(...captures) }
  }
  return null
}

/** Schedules the checks. Returns a live map of problems. A check is listed as 'no response' until it has finished. */
export function scheduleExpectations(
  world: HiveWorld,
  workload: Workload,
  expectations: readonly Expectation[],
): ReadonlyMap<Expectation, string> {
  const problems = new Map(expectations.map((expectation) => [expectation, 'no response']))
  for (const expectation of expectations)
    world.clock.after(expectation.atMs, () => {
      // The second timer runs after the faults that end at the same moment
      world.clock.after(0, () => {
        void expectation
          .check(world, workload)
          .catch(messageOf)
          .then((problem) => (problem === null ? problems.delete(expectation) : problems.set(expectation, problem)))
      })
    })
  return problems
}
