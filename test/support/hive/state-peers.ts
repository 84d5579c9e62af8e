// The network and the table of a hive in memory, for the peers of cluster/shared-state.
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { VirtualClock } from '../virtual-clock.ts'

/** A shared set of numbers below 256. */
export function numberSet(...initial: number[]) {
  const numbers = new Set(initial)
  const state = {
    key: 'set',
    numbers,
    broadcast: (_data) => {},
    encode: (_sinceMs) => Uint8Array.from([...numbers].flatMap((number) => [1, number])),
    merge: (data) => void splitDelimited(data, ({ message }) => numbers.add(message[0])),
    discard: () => numbers.clear(),
    add: (number) => (numbers.add(number), state.broadcast(Uint8Array.of(1, number))),
  }
  return state
}

export function memoryHive(count: number) {
  const nodes = Array.from({ length: count }, (_, i) => ({
    number: i + 1,
    state: 'member',
    address: `http://n${i + 1}`,
  }))
  const handlers = new Map()
  const unreachable = new Set<number>()
  const requests: string[] = []
  const hives = nodes.map(({ number }) => ({
    membership: {
      number,
      table: { revision: 1, nodes: structuredClone(nodes) },
      wasDrained: false,
      isIsolated: false,
      fence: null,
      isTakenOver: (node) => unreachable.has(node),
      leavingNodes: { has: () => false, attachAlertmanager: () => {} },
      sinceHeartbeatMs: (node) => (unreachable.has(node) ? Infinity : 0),
    },
    async request(node, request) {
      requests.push(`${number} to ${node}: ${request.parts.length} parts, pulls ${request.pull}`)
      if (unreachable.has(node) || unreachable.has(number)) throw new Error('unreachable')
      return handlers.get(node)?.(request) ?? { name: '', parts: [] }
    },
    serve: (handler) => void handlers.set(number, handler),
  }))
  const setState = (node: number, state: string, informed = hives): void => {
    for (const { membership } of informed) {
      membership.table.nodes[node - 1].state = state
      membership.table.revision++
    }
  }
  return { clock: new VirtualClock(1_000_000), hives, unreachable, requests, setState }
}
