// Finds the services of Prometheus and Alertmanager. Flags, user and environment are read from their processes, because
// units and the files that they include can be written in many ways, and may have changed since the start.
import { basename } from 'node:path'
import type { Host } from '../../core/ports/host.ts'
import type { MainProcess } from '../../core/ports/systemd.ts'
import { refusal } from './plan.ts'
import { parseUnitFile, type Directives } from './unit-file.ts'

export type RunningService = MainProcess &
  Readonly<{
    /** The output of `systemctl show`, which includes defaults. */
    properties: Readonly<Record<string, string>>
    /** Only what is written in the unit and its drop-ins. */
    directives: Directives
    /** The output of --help, which shows the default paths. Debian's builds have other defaults than upstream's. */
    help: string
  }>

const programNames = { prometheus: /^prometheus[23]?$/, alertmanager: /^(prometheus-)?alertmanager$/ }

/** RHEL 8's `systemctl show` omits these properties. */
const unprintedProperties = ['BindPaths', 'BindReadOnlyPaths', 'IPAddressAllow', 'IPAddressDeny']

/**
 * Null if no service runs this program.
 * @param chosenUnit the unit that the user has named.
 */
export async function findService(
  host: Host,
  kind: keyof typeof programNames,
  chosenUnit: string | undefined,
): Promise<RunningService | null> {
  const processes = await host.systemd.mainProcesses(chosenUnit)
  const candidates = processes.filter(({ executable }) => programNames[kind].test(basename(executable)))

  if (candidates.length > 1)
    throw refusal(`${candidates.map(({ unit }) => unit).join(' and ')} run ${kind}. Choose one with --${kind}-unit`)
  const [mainProcess] = candidates
  if (mainProcess !== undefined) return inspectService(host, mainProcess)
  if (chosenUnit !== undefined) throw refusal(`${chosenUnit} does not run ${kind} as its main process`)
  return null
}

async function inspectService(host: Host, mainProcess: MainProcess): Promise<RunningService> {
  const { unit, executable, account } = mainProcess
  if (!host.disk.exists(executable)) throw refusal(`${executable} is missing, so ${unit} could not be started again`)
  const { stdout, stderr } = await host.run([executable, '--help'], { account })

  const directives = parseUnitFile(await host.systemd.unitText(unit))
  const properties = { ...(await host.systemd.properties(unit)) }
  for (const name of unprintedProperties) properties[name] ??= directives.get(name)?.join(' ') ?? ''
  return { ...mainProcess, properties, directives, help: stdout + stderr }
}
