// Machines on one switch, in network namespaces. Each network is private, so that all can use the same addresses and
// ports.
//
//   m1 10.0.0.1 ──┐
//   m2 10.0.0.2 ──┼── switch ── servers of the test, such as targets and pagers: 10.0.0.101, …
//   m3 10.0.0.3 ──┘
import { createServer, type RequestListener, type Server } from 'node:http'
import { join } from 'node:path'
import { namespacesMissing } from './namespace-rights.ts'
import { missingPrograms, temporaryDirectory } from '../processes.ts'
import { Machine, repairAll, type Repair } from './machine.ts'
import { Namespace } from './namespace.ts'

/** `skipped: …` with the reason why this system cannot have such machines, or '' if it can. */
export function machinesMissing(): string {
  const missing = missingPrograms('ip', 'nft', 'setpriv')
  if (missing !== '') return missing

  const trial =
    'ip link add name lan type bridge; ip link add type veth; nft add table ip faults; mount -t tmpfs none "$0"'
  return namespacesMissing(['net', 'mount'], trial)
}

export class Lan {
  readonly machines: Machine[] = []
  readonly #home = temporaryDirectory()
  readonly #switch: Namespace
  readonly #servers: Server[] = []

  private constructor(networkSwitch: Namespace) {
    this.#switch = networkSwitch
  }

  static async open(): Promise<Lan> {
    const networkSwitch = await Namespace.open()
    await networkSwitch.shell('ip link add name lan up type bridge')
    return new Lan(networkSwitch)
  }

  /** All machines and the test see this directory. */
  get directory(): string {
    return this.#home.path
  }

  /** Add one machine at a time. */
  async addMachine(diskMegabytes = 256): Promise<Machine> {
    const number = this.machines.length + 1
    const name = `m${number}`
    const options = { name, address: `10.0.0.${number}`, directory: join(this.directory, name), diskMegabytes }

    const machine = await Machine.open(options, this.#switch)
    this.machines.push(machine)
    return machine
  }

  /** Serves HTTP on port 80. @returns the server's own address, which a machine can block. */
  async serve(listener: RequestListener): Promise<string> {
    const server = createServer({ keepAliveTimeout: 0 }, listener)
    this.#servers.push(server)
    const address = `10.0.0.${100 + this.#servers.length}`

    await this.#switch.shell(`ip address add ${address}/24 dev lan`)
    await this.#switch.listen(server, address, 80)
    return address
  }

  /** Serves HTTP on a machine's loopback. */
  async serveLocally(machine: Machine, port: number, listener: RequestListener): Promise<void> {
    const server = createServer({ keepAliveTimeout: 0 }, listener)
    this.#servers.push(server)
    await machine.listen(server, port)
  }

  /** Partitions a machine from the others. Both sides still reach the servers of the test. */
  async cutOff(machine: Machine): Promise<Repair> {
    const others = this.machines.filter((other) => other !== machine)
    const inbound = machine.block(others.map(({ address }) => address))
    const outbound = others.map((other) => other.block([machine.address]))
    return repairAll(await Promise.all([inbound, ...outbound]))
  }

  async close({ keepsLogs = false } = {}): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.close()))
    for (const server of this.#servers) server.close().closeAllConnections()
    this.#switch.close()
    if (!keepsLogs) this.#home.remove()
  }
}
