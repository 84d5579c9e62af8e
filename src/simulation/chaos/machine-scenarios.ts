// Scenarios of `promhive chaos` in which whole machines fail. Machine 1 runs the first node, the first nats-server and
// the first Alertmanager, and so on. The survivors must record, page and resolve before the other machines return, as
// the survivor of an HA pair of Prometheus does.
//
// The full installation has three nodes, three nats-servers and two Alertmanagers. Hosts are the scrape targets, and
// the pager is the webhook that records notifications.
import { messageOf } from '../../core/base/errors.ts'
import { until } from './catch-up.ts'
import { ruleSeries } from './configuration.ts'
import { hostNames } from './hosts.ts'
import type { Installation } from './installation.ts'
import { values } from './node-api.ts'
import { fullInstallation, replicatedLimits } from './node-scenarios.ts'
import type { Program } from './program.ts'
import type { Scenario, Stage } from './scenario.ts'

/** An HA pair notifies within 15 s with this configuration, and a hive may take 30 s longer. */
const notifiedMsMax = 45_000
const failingHost = 'h2'
const twoMachines = { natsServers: 1, nodes: 2, alertmanagers: 2 } as const

function programsOn({ natsServers, nodes, alertmanagers }: Installation, machine: number): Program[] {
  return [natsServers, nodes, alertmanagers].flatMap((programs) => programs[machine - 1] ?? [])
}

/** Takes a scraped host down and up again, and reports what the survivor misses. Machine 2 always survives. */
async function checkSurvivor({ installation: { hosts, pager, nodes }, report }: Stage): Promise<void> {
  const expect = (what: string, check: () => Promise<boolean>): Promise<void> =>
    until(`the survivor ${what}`, notifiedMsMax, check).catch((thrown: unknown) => report(messageOf(thrown)))
  // The recording rule counts the hosts that are up
  const isRecorded = async (): Promise<boolean> => {
    const [, survivor] = nodes
    const [hostsUp] = await values(survivor!.url, ruleSeries)
    return hostsUp === hostNames.length - hosts.down.size
  }

  hosts.down.add(failingHost)
  await Promise.all([
    expect('pages', async () => pager.last(failingHost) === 'firing'),
    expect('records a sum', isRecorded),
  ])

  hosts.down.delete(failingHost)
  await expect('resolves', async () => pager.last(failingHost) === 'resolved')
}

/** A scenario's `run` that kills all programs on these machines, checks the survivor, and starts them again. */
function killMachines(...machines: readonly number[]): Scenario['run'] {
  return async (stage) => {
    const programs = machines.flatMap((machine) => programsOn(stage.installation, machine))

    await Promise.all(programs.map((program) => program.kill()))
    await Promise.all([stage.wait(), checkSurvivor(stage)])
    await Promise.all(programs.map((program) => program.start()))
  }
}

export const machineScenarios: readonly Scenario[] = [
  {
    name: 'machine-killed',
    about: 'one of three machines dies with its node, nats-server and Alertmanager',
    needs: fullInstallation,
    seconds: 30,
    limits: replicatedLimits,
    run: killMachines(1),
  },
  {
    name: 'survivor-of-two',
    about: 'one of two machines dies with its node, Alertmanager and the only nats-server',
    needs: twoMachines,
    seconds: 30,
    limits: replicatedLimits,
    run: killMachines(1),
  },
  {
    name: 'survivor-of-three',
    about: 'two of three machines die, and the third has a replica of every shard',
    needs: { ...fullInstallation, replicas: 3 },
    seconds: 30,
    limits: replicatedLimits,
    run: killMachines(1, 3),
  },
  {
    name: 'two-machines-apart',
    about: 'two machines are cut off from each other, and both do all the work',
    needs: twoMachines,
    seconds: 30,
    // Each side sends two pages and a resolution
    limits: { doublePages: 3 },
    async run(stage) {
      const { installation, timeline } = stage
      const namesOn = (machine: number): string[] => programsOn(installation, machine).map(({ name }) => name)

      const endEvent = timeline.begin('network', 'the machines are apart')
      const mend = installation.network.split(namesOn(1), namesOn(2))
      await Promise.all([stage.wait(), checkSurvivor(stage)])
      mend()
      endEvent()
    },
  },
]
