// `npm run hive`: starts a hive of three nodes on this machine. Flags behind `--` are passed to every node.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { setTimeout as sleep } from 'node:timers/promises'
import { findNatsServer } from '../../../cluster/nats/managed/program.ts'
import { isFree } from '../../core/ports/node/net/free-port.ts'
import { Child } from '../../simulation/chaos/children.ts'
import { hasSeparateNats, startSeparateNats, waitForUrl } from './older-nats-server.ts'
import { allAddresses, defaultPeerPort } from '../../../cluster/generations/addresses.ts'

const nodeCount = 3
const firstPort = 9090
/** The distance between the nodes' cluster ports. Each node also uses the two ports after its own. */
const peerPortStep = 10
const directory = 'data/hive'
const launcher = fileURLToPath(new URL('../promhive.js', import.meta.url))

const usage = `Usage: npm run hive [-- FLAG...]

Starts a hive of ${nodeCount} nodes on this machine, with its data in ${directory}. Ctrl-C ends it.
Every node gets the flags, which "npm start -- --help" lists.`

const children: Child[] = []
process.on('exit', () => {
  for (const child of children) child.kill()
})

/**
 * The terminal and npm may both pass on the same Ctrl-C. A signal that comes more than this long after the first one is
 * a second request to stop, and kills the programs at once.
 */
const duplicateSignalMs = 1_000

/** Resolves at the first signal. */
const stopRequested = new Promise<void>((resolve) => {
  let firstSignalMs: number | null = null
  const onSignal = (): void => {
    firstSignalMs ??= performance.now()
    if (performance.now() - firstSignalMs > duplicateSignalMs) process.exit(1)
    resolve()
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, onSignal)
})

async function main(flags: readonly string[]): Promise<number> {
  if (flags.some((flag) => /^(-h|--help(-\w+)?)$/.test(flag))) {
    console.log(usage)
    return 0
  }
  mkdirSync(directory, { recursive: true })

  // The nodes run NATS themselves, unless the user names a server or an older release has left its separate one
  const isNatsGiven = flags.some((flag) => /^--cluster\.nats(=|$)/.test(flag))
  const nats = !isNatsGiven && hasSeparateNats(directory) ? startSeparateNats(directory) : null
  if (nats !== null) children.push(nats)
  const natsFlagsByNode = isNatsGiven ? [] : await (nats === null ? managedNatsFlags() : separateNatsFlags(nats))

  // The web port of each node is the first free one after that of the previous node
  const ports: number[] = []
  let nextPort = firstPort
  while (ports.length < nodeCount) {
    const port = await findFreePort(nextPort)
    ports.push(port)
    nextPort = port + 1
  }

  const isConfigGiven = flags.some((flag) => flag.startsWith('--config.file'))
  const configFile = join(directory, 'prometheus.yml')
  if (!isConfigGiven) writeFileSync(configFile, configuration(ports))

  for (const [i, port] of ports.entries()) {
    const name = `node-${i + 1}`
    const nodeDirectory = join(directory, name)
    mkdirSync(nodeDirectory, { recursive: true })
    const node = new Child(
      name,
      process.execPath,
      [
        launcher,
        'serve',
        `--cluster.name=${name}`,
        `--storage.tsdb.path=${nodeDirectory}`,
        `--web.listen-address=127.0.0.1:${port}`,
        ...(isConfigGiven ? [] : [`--config.file=${configFile}`]),
        ...(natsFlagsByNode[i] ?? []),
        ...flags,
      ],
      join(nodeDirectory, 'node.log'),
    )
    children.push(node)
    await Promise.race([waitUntilReady(port), node.ended, stopRequested])
    if (!node.running) break
    console.log(`${name}       http://localhost:${port}  ${node.log}`)
  }

  console.log('Ctrl-C ends all of them.')
  const failure = await Promise.race([
    stopRequested.then(() => null),
    ...children.map(
      async (child) => `${child.name} ${await child.ended}; it said in ${child.log}:\n${child.lastLines()}`,
    ),
  ])
  if (failure !== null) console.error(failure)

  // NATS ends last, because nodes still write to it while they end
  await Promise.all(children.filter((child) => child !== nats).map((node) => node.end()))
  await nats?.end()
  return failure === null ? 0 : 1
}

async function separateNatsFlags(nats: Child): Promise<string[][]> {
  const url = await waitForUrl(nats)
  console.log(`nats-server  ${url}  ${nats.log}`)
  return Array.from({ length: nodeCount }, () => [`--cluster.nats=${url}`])
}

/** The flags of each node, with which the first one founds a hive and the others join it. */
async function managedNatsFlags(): Promise<string[][]> {
  await findNatsServer()

  const addresses: string[] = []
  for (let port = defaultPeerPort; addresses.length < nodeCount; port += peerPortStep) {
    const areFree = await Promise.all(allAddresses({ host: '127.0.0.1', port }).map((address) => isFree(address.port)))
    if (!areFree.includes(false)) addresses.push(`127.0.0.1:${port}`)
  }

  return addresses.map((address, i) => [
    `--cluster.secret-file=${join(directory, 'secret')}`,
    `--cluster.listen-address=${address}`,
    i === 0 ? '--cluster.init' : `--cluster.join=${addresses[0]}`,
  ])
}

/** The nodes scrape each other, and evaluate the example rules. */
function configuration(ports: readonly number[]): string {
  const targets = ports.map((port) => `'localhost:${port}'`).join(', ')
  return `global: { scrape_interval: 15s }
rule_files: [${JSON.stringify(fileURLToPath(new URL('../../../examples/rules.yml', import.meta.url)))}]
scrape_configs:
  - job_name: promhive
    static_configs: [{ targets: [${targets}] }]
`
}

async function waitUntilReady(port: number): Promise<void> {
  for (;;) {
    const response = await fetch(`http://127.0.0.1:${port}/-/ready`).catch(() => null)
    if (response?.ok === true) return
    await sleep(100)
  }
}

/** This port or, if it is in use, the next free one. */
async function findFreePort(from: number): Promise<number> {
  for (let port = from; ; port++) if (await isFree(port)) return port
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (thrown) {
  console.error(thrown instanceof Error ? thrown.message : thrown)
  process.exitCode = 1
}
process.exit()
