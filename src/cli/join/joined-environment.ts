// Decides which environment variables the service of a joining machine gets.
//
// The variables in promhive.env and variables.env arrive with the files that are copied from a member of the hive. The
// member may have more, for example from `systemctl edit`. Its proxy variables are carried over, unless this machine
// has a proxy of its own. The rest are only named in a warning, because they may be meant for that one machine.
import { join } from 'node:path'
import { localDirectory, serviceDirectory } from '../../config/init-layout.ts'
import { isProxyVariable } from '../../server/hive/managed/service-variables.ts'
import { parseEnvironmentFile } from '../init/environment-file.ts'
import { readEnvironmentFile } from '../init/service-arguments.ts'
import { escapeForFile, splitAssignment, splitWords } from '../init/systemd-words.ts'
import type { NewFile } from '../init/new-files.ts'
import { variablesFile } from '../init/setup.ts'
import { contentOf, type MemberFiles } from './member-files.ts'
import { serviceUnit, type NodeService } from './node-service.ts'

type Variable = readonly [name: string, value: string]

export type JoinedEnvironment = Readonly<{
  /** All variables that the new service will have. */
  variables: Readonly<Record<string, string>>
  /** The files and the lines for the systemd unit that give the service the member's proxy variables. */
  files: readonly NewFile[]
  unitSettings: readonly string[]
  /** Messages for the user. Like `warnings`, they never show a variable's value, which may be secret. */
  notices: readonly string[]
  warnings: readonly string[]
}>

/** The member does not have this file, so it goes into the directory that `cluster pull` leaves alone. */
const proxyFile = join(serviceDirectory, localDirectory, 'proxy.env')

export async function joinedEnvironment(fetched: MemberFiles, service: NodeService): Promise<JoinedEnvironment> {
  const localVariables = await readLocalVariables(service)
  const baseVariables = Object.fromEntries([...localVariables, ...copiedVariables(fetched)])
  const withoutProxyFile = { variables: baseVariables, files: [], unitSettings: [], notices: [] }

  const isLacking = (name: string): boolean => !Object.hasOwn(baseVariables, name)
  const warnings = lackingWarnings(fetched.variables.otherNames.filter(isLacking))
  // The names are checked because root writes them to a file
  const proxyVariables = Object.entries(fetched.variables.proxy).filter(
    ([name]) => isProxyVariable(name) && isLacking(name),
  )
  const hasLocalProxy = localVariables.some(([name]) => isProxyVariable(name))
  if (proxyVariables.length === 0 || hasLocalProxy) return { ...withoutProxyFile, warnings }

  const text = proxyVariables.map(([name, value]) => `${name}="${escapeForFile(value)}"\n`).join('')
  return {
    variables: { ...Object.fromEntries(proxyVariables), ...baseVariables },
    // The URL of a proxy may have a password
    files: [{ path: proxyFile, purpose: 'the proxy of the hive', text, isSecret: true }],
    // The last file wins, so a proxy that is later put into variables.env takes effect
    unitSettings: [`EnvironmentFile=-${proxyFile}`, `EnvironmentFile=-${variablesFile}`],
    notices: [`The service gets the member's ${proxyVariables.map(([name]) => name).join(', ')}, from ${proxyFile}.`],
    warnings,
  }
}

function lackingWarnings(names: readonly string[]): string[] {
  if (names.length === 0) return []
  return [
    `the member's service has variables that are not copied: ${names.join(', ')}. If this machine needs them too, move them to ${variablesFile} there, and run promhive cluster pull here`,
  ]
}

/** The variables in the member's environment files, in the order in which the unit reads them. */
function copiedVariables({ flags, files }: MemberFiles): Variable[] {
  const privateFiles = files.filter(({ path }) => join(serviceDirectory, path) === variablesFile)
  return [flags, ...privateFiles].flatMap((file) => [...parseEnvironmentFile(String(contentOf(file))).variables])
}

/**
 * What the operator of this machine has set for the service. The drop-ins are read directly, because systemd ignores
 * them while the unit itself is not installed.
 */
async function readLocalVariables({ host, files }: NodeService): Promise<Variable[]> {
  const lines = files
    .glob(`/etc/systemd/system/${serviceUnit}.d/*.conf`)
    .flatMap((path) => String(files.readFile(path)).split('\n'))
  const settingValues = (setting: string): string[] => {
    const settingLine = new RegExp(`^\\s*${setting}\\s*=\\s*(.*?)\\s*$`)
    return lines.flatMap((line) => settingLine.exec(line)?.[1] ?? [])
  }

  // In a unit, %% stands for %. A minus before a path allows the file to be missing
  const assignments = settingValues('Environment').flatMap((value) => splitWords(value.replaceAll('%%', '%')))
  const paths = settingValues('EnvironmentFile').map((path) => path.replace(/^-/, ''))
  // Skip the files that `join` itself names, in the drop-in that an interrupted attempt may have left
  const localPaths = paths.filter((path) => path !== proxyFile && path !== variablesFile)

  return [
    ...Object.entries(await host.systemd.defaultEnvironment()),
    ...assignments.map((assignment) => splitAssignment(assignment)),
    ...localPaths.flatMap((path) => [...readEnvironmentFile(path, files).variables]),
  ]
}
