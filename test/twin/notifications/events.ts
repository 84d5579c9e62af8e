// What happens to Promhive and not to the reference. Hosts fail and recover during each event.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Twin } from './twin.ts'
import { resendSeconds } from './workload.ts'

type Signal = 'SIGTERM' | 'SIGKILL'

/** Outages begin and end while no server runs. */
const stopAll =
  (signal: Signal, downSeconds = 0) =>
  async (twin: Twin) => {
    const { installation } = twin
    twin.comparesLongAlert = true
    await twin.compare()
    const nodes = installation.running
    await installation.stop(nodes, signal)
    twin.change()
    await sleep(downSeconds * 1000)
    await installation.start(nodes)
    await twin.compare({ allowsDuplicates: signal === 'SIGKILL' })
  }

/** The other nodes must notify of a whole round, and then the node returns with outdated alerts and silences. */
const stopNotifier = (signal: Signal) => async (twin: Twin) => {
  const { installation, notifier } = twin
  await installation.stop([notifier], signal)
  twin.change()
  await twin.compare({ allowsDuplicates: signal === 'SIGKILL' })
  await installation.start([notifier])
  await twin.compare()
}

export const serverEvents = {
  async 'no fault'(twin: Twin) {
    twin.change()
    await twin.compare()
  },
  async reload(twin: Twin) {
    const { workload, installation, reference, pager } = twin
    workload.addRule()
    installation.files = workload.files(pager.url)
    twin.change()
    await Promise.all([installation.reload(), reference.reload()])
    await twin.compare()
  },
  restart: stopAll('SIGTERM'),
  crash: stopAll('SIGKILL'),
  // Alerts are valid for four resend delays
  'long downtime': stopAll('SIGTERM', 5 * resendSeconds),
}

export const hiveEvents = {
  ...serverEvents,
  'restart of a node': stopNotifier('SIGTERM'),
  'crash of a node': stopNotifier('SIGKILL'),
  async 'rolling restart'(twin: Twin) {
    const { installation } = twin
    twin.change()
    for (const node of installation.running) {
      await installation.stop([node], 'SIGTERM')
      await installation.start([node])
    }
    await twin.compare()
  },
  async join(twin: Twin) {
    const { installation } = twin
    twin.change()
    await installation.start([await installation.addNode()])
    await twin.compare()
    await installation.untilClustered()
    await twin.untilAllNodesEvaluate()
  },
  async drain(twin: Twin) {
    twin.change()
    await twin.installation.drain(twin.notifier)
    await twin.compare()
    await twin.installation.untilClustered()
  },
  async 'NATS outage'(twin: Twin) {
    await twin.installation.nats.kill(0)
    twin.change()
    await twin.compare({ isNatsDown: true })
    await twin.installation.nats.restart(0)
  },
}

export type Event = keyof typeof hiveEvents

/** Stops all nodes at once, because those of release 0.3.0 page wrongly when rule groups move. */
export async function upgrade(twin: Twin, launcher: string): Promise<void> {
  const { installation } = twin
  twin.comparesLongAlert = true
  // Groups also move while the hive forms, so no alert may fire yet
  await sleep(20_000)
  twin.workload.beginOutages()
  await twin.untilReleaseHasNotified()
  await installation.stop(installation.nodes, 'SIGTERM')
  twin.forgetMistakesOfRelease()
  installation.launcher = launcher
  await installation.start(installation.nodes)
}
