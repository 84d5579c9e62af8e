// The `expect` and `query` statements of a simulator script (script.ts), each of which checks something at one moment.
// They see only what users see: responses, acks of writes, calls of the pager, and the hive's status.
import { currentNodes, hasLeft } from '../../protocols/http/node-states.ts'
import { messageOf } from '../core/base/errors.ts'
import { Cancel } from '../core/base/cancel.ts'
import { evaluationMs, ruleSeries } from './configuration.ts'
import type { HiveWorld } from './hive-world.ts'
import type { Workload } from './workload.ts'

/** Resolves to a description of the problem, or to null if the expectation holds. */
type Check = (world: HiveWorld, workload: Workload) => Promise<string | null>
export type Expectation = Readonly<{ atMs: number; statement: string; check: Check }>

/** Each client gets an ack within this time, even if it must try another node. */
const writtenWithinMs = 5_000

const differs = (found: string, wanted: string): string | null => (found === wanted ? null : `found ${found || 'none'}`)

/** Every response is also checked for wrong results, by the workload. */
function responds(name: string, allowed: readonly string[]): Check {
  return async (world, workload) => {
    const node = world.node(name)
    const outcome = node === null ? 'not running' : await workload.request(node)
    return allowed.includes(outcome) ? null : `found ${outcome}`
  }
}

/** `ackedMs` is Infinity for a sample that no node has acknowledged. */
const acksWrites: Check = async ({ clock }, { written }) => {
  const waiting = [...written].filter(
    ([, samples]) =>
      !samples.some(({ ackedMs }) => ackedMs < Infinity && ackedMs > clock.monotonicMs() - writtenWithinMs),
  )
  return waiting.length === 0 ? null : `no recent ack for client ${waiting.map(([client]) => client).join(' and ')}`
}

/** Looks back two intervals, because a rule that has just moved to another node may be one interval behind. */
const recordsRules: Check = async ({ clock, nodes }) => {
  if (nodes.length === 0) return 'no node is running'
  const late: string[] = []
  for (const name of ruleSeries) {
    const { values } = await nodes[0]!.roles.queries.ruleQuery(
      `last_over_time(${name}[${2 * evaluationMs}ms])`,
      clock.nowMs(),
      new Cancel(),
    )
    if (values.length === 0) late.push(name)
  }
  return late.length === 0 ? null : `no recent result of ${late.join(' and ')}`
}

function paged(host: string, statuses: string): Check {
  return async (_, { calls }) =>
    differs(calls.flatMap(({ instance, status }) => (instance === host ? [status] : [])).join(' '), statuses)
}

function lastPaged(host: string, status: string): Check {
  return async (_, { calls }) => differs(calls.findLast(({ instance }) => instance === host)?.status ?? '', status)
}

function hasMembers(names: string): Check {
  return async ({ nodes }) => {
    const lists = nodes.map(({ membership }) => currentNodes(membership.table).map(({ name }) => name))
    return differs([...new Set(lists.map((list) => list.sort().join(' ')))].join(' and '), names)
  }
}

function haveLeft(least: string): Check {
  return async ({ nodes }) => {
    const count = nodes[0]?.membership.table.nodes.filter(hasLeft).length ?? 0
    return count >= Number(least) ? null : `found ${count}`
  }
}

/** The hive's table has a row for each shard. */
function hasShards(count: string): Check {
  return async ({ nodes }) =>
    differs([...new Set(nodes.map(({ membership }) => membership.table.rows.length))].join(' and '), count)
}

const statements: readonly (readonly [RegExp, (...parts: string[]) => Check])[] = [
  [/^query (\w+)$/, (name) => responds(name, ['complete', 'partial', 'failed'])],
  [/^expect (\w+) answers in full$/, (name) => responds(name, ['complete'])],
  [/^expect (\w+) warns$/, (name) => responds(name, ['partial', 'failed'])],
  [/^expect writes succeed$/, () => acksWrites],
  [/^expect rules run$/, () => recordsRules],
  [/^expect (\d+) shards$/, hasShards],
  [/^expect members (.+)$/, hasMembers],
  [/^expect at least (\d+) nodes have left$/, haveLeft],
  [/^expect pages of (\w+):((?: firing| resolved)*)$/, (host, statuses) => paged(host, statuses.trim())],
  [/^expect the last page of (\w+): (firing|resolved)$/, lastPaged],
]

/** Null if the statement is not an expectation. */
export function expectationOf(statement: string, atMs: number): Expectation | null {
  for (const [pattern, checkOf] of statements) {
    const found = pattern.exec(statement)
    if (found !== null) return { atMs, statement, check: checkOf(...found.slice(1)) }
  }
  return null
}

/** Schedules the checks. Returns a live map of problems. A check is listed as 'no response' until it has finished. */
export function scheduleExpectations(
  world: HiveWorld,
  workload: Workload,
  expectations: readonly Expectation[],
): ReadonlyMap<Expectation, string> {
  const problems = new Map(expectations.map((one) => [one, 'no response']))
  for (const one of expectations)
    world.clock.after(one.atMs, () => {
      // The second timer runs after the faults that end at the same moment
      world.clock.after(0, () => {
        void one
          .check(world, workload)
          .catch(messageOf)
          .then((problem) => (problem === null ? problems.delete(one) : problems.set(one, problem)))
      })
    })
  return problems
}
