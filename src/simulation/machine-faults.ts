// Expands each simulated fault of a whole machine into faults of the programs on it. It assumes the usual installation
// on two or three machines:
//
//   two machines     a: node, Alertmanager, NATS     b: node, Alertmanager
//   three machines   a: node, Alertmanager, NATS     b: node, Alertmanager, NATS     c: node, NATS
import { alertmanagers } from './configuration.ts'
import { machineKinds, nodeNames, type Fault } from './faults.ts'
import type { HivePlan } from './plan.ts'

/** NATS elects a new leader after four to nine seconds. `degree` is the fault's severity, from 0 to 1. */
const electionMs = (degree: number): number => Math.round(4_000 + degree * 5_000)

/** Adds the faults of nodes, NATS servers and Alertmanagers that follow from those of their machines. */
export function withFaultsOfPrograms(plan: HivePlan): HivePlan {
  const machineFaults = plan.faults.filter(({ kind }) => machineKinds.includes(kind))
  const programFaults = machineFaults.flatMap((fault, i) => [
    nodeFault(plan, fault),
    ...natsFaults(plan, fault, machineFaults.slice(0, i)),
    ...alertmanagerFaults(plan, fault),
  ])
  return { ...plan, faults: [...plan.faults, ...programFaults] }
}

function nodeFault({ nodes = nodeNames }: HivePlan, fault: Fault): Fault {
  if (fault.kind === 'a machine dies') return { ...fault, kind: 'node crashes' }
  if (nodes.length > 2) return { ...fault, kind: 'node is cut off together with its NATS server' }

  // Whichever of two machines is cut off, the first keeps NATS
  return { ...fault, kind: 'node is cut off from everyone', who: nodes.at(-1)! }
}

/** The faults of NATS that follow. `earlier` are the faults of machines before this one, which may still last. */
function natsFaults({ nodes = nodeNames, shards }: HivePlan, fault: Fault, earlier: readonly Fault[]): Fault[] {
  const serverCount = nodes.length > 2 ? 3 : 1
  const servers = nodes.slice(0, serverCount)
  // `who` is the machine that has the fault
  const serverIndex = servers.indexOf(fault.who)
  if (serverIndex < 0) return []
  if (servers.length === 1) return fault.kind === 'a machine dies' ? [{ ...fault, kind: 'NATS is away' }] : []

  // Leadership is spread evenly over the servers, and the first one also leads the table
  const forMs = electionMs(fault.degree)
  const ledShards = Array.from({ length: shards }, (_, shard) => shard).filter(
    (shard) => shard % servers.length === serverIndex,
  )
  const faults = ledShards.map((shard): Fault => ({ ...fault, kind: 'a stream has no leader', shard, forMs }))
  if (serverIndex === 0) faults.push({ ...fault, kind: 'the table has no leader', forMs })

  // There is no quorum while a second server is lost
  for (const other of earlier.filter(({ who }) => who !== fault.who && servers.includes(who))) {
    const overlapMs = Math.min(fault.forMs, other.atMs + other.forMs - fault.atMs)
    if (overlapMs > 0) faults.push({ ...fault, kind: 'NATS is away', forMs: overlapMs })
  }
  return faults
}

function alertmanagerFaults(
  { nodes = nodeNames, work = 'alerts', isEmbedded = false }: HivePlan,
  fault: Fault,
): Fault[] {
  if (work !== 'alerts' || isEmbedded) return []

  // The Alertmanager on the machine with the fault; undefined for the third machine
  const localAlertmanager = alertmanagers[nodes.indexOf(fault.who)]
  if (fault.kind === 'a machine dies')
    return localAlertmanager === undefined
      ? []
      : [{ ...fault, kind: 'an Alertmanager crashes', who: localAlertmanager }]

  // The machine is cut off: each node loses the Alertmanagers on the other side of the cut
  const faults = nodes.flatMap((who) => {
    const isNodeCutOff = who === fault.who
    const acrossTheCut = alertmanagers.filter((host) =>
      isNodeCutOff ? host !== localAlertmanager : host === localAlertmanager,
    )
    return acrossTheCut.map((host): Fault => ({
      ...fault,
      kind: 'node does not reach another',
      who,
      other: `${host}:9093`,
    }))
  })
  // A degree of 0 cuts both directions
  const [who, other] = alertmanagers
  if (localAlertmanager !== undefined)
    faults.push({ ...fault, kind: 'Alertmanagers do not hear each other', who, other, degree: 0 })
  return faults
}
