// A machine for quick tests of `invite`, `join` and `pull`. In place of the server, its service checks the real flags
// and files, records its membership, and responds on a real peer port.
import { existsSync, globSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { onTestFinished } from 'vitest'
import { peerCredentials } from '../../../cluster/nats/managed/certificates.ts'
import { encodeTable, type ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import type { Endpoint, ServiceConfiguration } from '../../../protocols/bus/member-messages.ts'
import { serviceArguments } from '../../../src/cli/init/service-arguments.ts'
import { invite, type InviteFlags } from '../../../src/cli/join/invite.ts'
import { join, type JoinFlags } from '../../../src/cli/join/join.ts'
import { dataDirectoryOf, NodeService, type CommandDependencies } from '../../../src/cli/join/node-service.ts'
import { pull } from '../../../src/cli/join/pull.ts'
import { parseServiceFlags } from '../../../src/cli/join/service-flags.ts'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'
import type { Host } from '../../../src/core/ports/host.ts'
import { nodeOptionsOf } from '../../../src/server/hive/managed/node-options.ts'
import { PeerPort } from '../../../cluster/nats/managed/peer-port.ts'
import { configFilesBelow, readConfiguration } from '../../../src/server/hive/managed/service-files.ts'
import { buildInfo } from '../../../src/server/prometheus/build-info.ts'
import { loadConfiguration } from '../../../src/server/prometheus/configuration.ts'
import { checkHiveMode, settingsOf } from '../../../src/server/prometheus/settings.ts'
import { freePeerPort } from '../hive/managed-hive.ts'
import { fakeMachine } from './machine.ts'
import { ownAccount } from './systemd.ts'

export type HiveMachine = Awaited<ReturnType<typeof hiveMachine>>

const table = { format: 1, revision: 1, hive: '', secret: '', copies: 3, rows: [], work: [] }
const takenPorts = new Set<number>()

export async function hiveMachine(name: string) {
  const machine = fakeMachine({ run })
  const { root, host, systemd, write } = machine
  const service = new NodeService(host)
  const peerPort = await freePeerPort([...takenPorts])
  takenPorts.add(peerPort)
  // The machines of all tests together could use up the ports of this worker
  onTestFinished(() => void takenPorts.delete(peerPort))
  const address = `127.0.0.1:${peerPort}`
  const state = {
    output: '',
    /** What a person types; null for a script. */
    answer: null as string | null,
    failsAsNode: false,
    /** How many more requests for the status the next process refuses, as a node does while it starts. */
    refusalsWhileStarting: 0,
    /** The flags with which the data directory became a member. */
    firstWords: [] as readonly string[],
    /** The variables of the service's process, and what it wants a new machine to test. */
    environment: {} as Record<string, string>,
    endpoints: [] as Endpoint[],
    /** The members in the table that the service sends. */
    nodes: [] as ClusterNode[],
    send: (configuration: ServiceConfiguration) => configuration,
  }

  function load(words: readonly string[]): string[] {
    const settings = settingsOf(parseServeFlags(words, { program: '', version: '' }))
    checkHiveMode({ ...settings, dataDirectory: root + settings.dataDirectory })
    return [...loadConfiguration(settings, { ...configFilesBelow(root), env: () => undefined }).checksums.keys()]
  }

  async function run(command: readonly string[]) {
    if (command[0] === 'id') return { stdout: String(ownAccount[command[1] === '-u' ? 'uid' : 'gid']), stderr: '' }
    if (command[0] === 'install') mkdirSync(command.at(-1)!, { recursive: true })
    else if (command.join(' ').endsWith('tool check service')) load(serviceArguments(service.files)!)
    else throw new Error(`unexpected command ${command.join(' ')}`)
    return { stdout: '', stderr: '' }
  }

  systemd.programs.set('promhive.service', async ({ argv }) => {
    const words = argv.slice(argv.indexOf('serve') + 1)
    const flags = parseServiceFlags(words)
    const loadedFiles = load(words)
    if (flags['cluster.secret-file'] === '') return () => {}
    if (state.failsAsNode) throw new Error('NATS does not start')

    const port = new PeerPort(nodeOptionsOf(flags).listen, peerCredentials(service.readSecrets()))
    if (!service.isMember(flags)) state.firstWords = words
    write(`${dataDirectoryOf(flags)}/promhive/member.json`, '')
    port.handle('serviceFiles', () =>
      state.send(readConfiguration(flags, loadedFiles, { root, environment: state.environment })),
    )
    port.handle('endpoints', () => state.endpoints)
    let isStarting = state.refusalsWhileStarting > 0
    const refuseWhileStarting = (): void => {
      if (!isStarting) return
      isStarting = --state.refusalsWhileStarting > 0
      throw new Error('the node is starting')
    }
    respondAsHealthyNode(port, name, () => state.nodes, refuseWhileStarting)
    await port.listen()
    return () => port.close()
  })

  const print = (line: string): void => void (state.output += `${line}\n`)
  const dependencies = (own: Host, secret = ''): CommandDependencies => ({
    service: new NodeService(own),
    io: { print, printError: print, flush() {} },
    dialog: { ask: async () => state.answer!, askSecret: async () => secret, close() {} },
    isInteractive: state.answer !== null,
    checkProgram() {},
    checkNats: async () => {},
  })
  const choices = { 'cluster.name': name, 'cluster.listenAddress': address }
  const read = (path: string): string | null => (existsSync(root + path) ? readFileSync(root + path, 'utf8') : null)
  type Member = Readonly<{ address: string; service: NodeService }>

  return {
    ...machine,
    address,
    service,
    state,
    read,
    words: () => serviceArguments(service.files),
    /** The mode and content of each file in a directory. */
    snapshot(directory = '/etc'): Record<string, string> {
      const files = globSync(`${root}${directory}/**`).filter((path) => statSync(path).isFile())
      const describe = (path: string): string => `${statSync(path).mode.toString(8)} ${readFileSync(path, 'utf8')}`
      return Object.fromEntries(files.map((path) => [path.slice(root.length), describe(path)]))
    },
    invite: (own = host, options: Partial<InviteFlags> = {}) => invite({ ...choices, ...options }, dependencies(own)),
    join: (member: Member, options: Partial<JoinFlags> = {}, own = host) =>
      join(
        member.address,
        { ...choices, wait: true, ...options },
        dependencies(own, member.service.readSecrets().join(' ')),
      ),
    pull: (member: Member) => pull(member.address, { yes: true }, dependencies(host)),
  }
}

function respondAsHealthyNode(
  port: PeerPort,
  name: string,
  nodes: () => ClusterNode[],
  beforeStatus: () => void,
): void {
  port.handle('introduce', () => ({
    greeting: { contacts: [] },
    table: String(Buffer.from(encodeTable({ ...table, nodes: nodes() }))),
    hasQuorum: true,
    alive: [],
    release: buildInfo.version,
    nowMs: Date.now(),
    usedBytes: 0,
    seenAs: '127.0.0.1',
  }))
  port.handle('status', () => {
    beforeStatus()
    return {
      node: name,
      nodes: [{ name, state: 'member', alive: true }],
      settled: true,
      managedNats: { nodes: [name] },
      machineLoss: { survives: 'yes', text: '' },
    }
  })
}
