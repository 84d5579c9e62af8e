// A machine with its own address, host name and disk. Its faults hit every process on it, also the children of its
// services.
import { appendFileSync, mkdirSync, rmSync } from 'node:fs'
import type { Server } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { slowDisk } from '../../../src/simulation/chaos/slow-disk.ts'
import { Child } from '../../../src/simulation/chaos/children.ts'
import { Process } from '../processes.ts'
import { Namespace } from './namespace.ts'

/** Ends a fault. */
export type Repair = () => Promise<void>
export type MachineOptions = Readonly<{ name: string; address: string; directory: string; diskMegabytes: number }>

const stopMsMax = 90_000
const refillEveryMs = 200
const filler = new Uint8Array(1 << 20)
const firewall = `table ip faults {
  set blocked { type ipv4_addr; }
  chain input { type filter hook input priority 0; ip saddr @blocked drop; }
}`

export class Machine {
  readonly name: string
  readonly address: string
  /** For logs and configuration. It is not on the disk, and the test sees it under the same path. */
  readonly directory: string
  /** Where programs on this machine find its disk. */
  readonly disk: string
  readonly #namespace: Namespace
  readonly #switch: Namespace
  readonly #services = new Map<string, { command: readonly string[]; child: Child }>()
  readonly #forwarded = new Map<number, Promise<number>>()
  #starts = 0
  #refilling: NodeJS.Timeout | undefined

  private constructor({ name, address, directory }: MachineOptions, namespace: Namespace, networkSwitch: Namespace) {
    this.name = name
    this.address = address
    this.directory = directory
    this.disk = join(directory, 'disk')
    this.#namespace = namespace
    this.#switch = networkSwitch
  }

  static async open(options: MachineOptions, networkSwitch: Namespace): Promise<Machine> {
    const { name, address, diskMegabytes } = options
    const namespace = await Namespace.open(networkSwitch)
    const machine = new Machine(options, namespace, networkSwitch)
    mkdirSync(machine.disk, { recursive: true })

    await networkSwitch.shell(`ip link add name ${name} up master lan type veth peer name eth0 netns ${namespace.pid}`)
    await namespace.shell(
      `hostname ${name}`,
      `ip address add ${address}/24 dev eth0`,
      'ip link set eth0 up',
      `nft '${firewall}'`,
      `mount -t tmpfs -o size=${diskMegabytes}m none '${machine.disk}'`,
    )
    return machine
  }

  /** Where the test finds a file of the disk. */
  fileOnDisk(path: string): string {
    return join(`/proc/${this.#namespace.pid}/root`, this.disk, path)
  }

  /** Where the test reaches a port on the machine's loopback, whatever has happened to the network. */
  async url(port: number): Promise<string> {
    if (!this.#forwarded.has(port)) this.#forwarded.set(port, this.#namespace.forward(port))
    return `http://127.0.0.1:${await this.#forwarded.get(port)}`
  }

  /** Lets a server of the test listen on the machine's loopback. */
  listen(server: Server, port: number): Promise<void> {
    return this.#namespace.listen(server, '127.0.0.1', port)
  }

  /** Runs a command once. */
  run(command: readonly string[]): Process {
    const [program, ...args] = this.#namespace.wrap(command)
    return new Process(program, args)
  }

  /** Starts a service now, and at every boot. */
  start(name: string, command = this.commandOf(name)): Child {
    const [program, ...args] = this.#namespace.wrap(command)
    const child = new Child(name, program, args, join(this.directory, `${name}-${++this.#starts}.log`))
    this.#services.set(name, { command, child })
    return child
  }

  commandOf(name: string): readonly string[] {
    return this.#services.get(name)!.command
  }

  /** The latest process of a service. */
  service(name: string): Child | undefined {
    return this.#services.get(name)?.child
  }

  async kill(name: string): Promise<void> {
    const { child } = this.#services.get(name)!
    child.kill()
    await child.ended
  }

  /**
   * Peers are not told that their connections have ended. Unlike in a real power cut, the disk keeps writes that were
   * not synced.
   */
  async die(): Promise<Repair> {
    await this.unplug()
    await this.#killAll()
    return () => this.boot()
  }

  /** Ends the services in order, as a service manager does, and switches the machine off. */
  async shutDown(): Promise<Repair> {
    const running = [...this.#services.values()].map(({ child }) => child).filter((child) => child.running)
    for (const child of running) process.kill(child.pid, 'SIGTERM')
    await Promise.race([Promise.all(running.map(({ ended }) => ended)), sleep(stopMsMax, null, { ref: false })])
    return this.die()
  }

  /** Starts the services that are not running. */
  async boot(): Promise<void> {
    await this.#setLink('up')
    for (const [name, { child }] of this.#services) if (!child.running) this.start(name)
  }

  /** Pulls the network cable. */
  async unplug(): Promise<Repair> {
    await this.#setLink('down')
    return () => this.#setLink('up')
  }

  /** Drops all packets from these addresses. */
  async block(addresses: readonly string[]): Promise<Repair> {
    const change = (verb: string): Promise<void> =>
      this.#namespace.shell(`nft '${verb} element ip faults blocked { ${addresses.join()} }'`)
    await change('add')
    return () => change('delete')
  }

  /** Like a runaway log, this also takes the space that programs free later. */
  fillDisk(): Repair {
    const path = this.fileOnDisk('filler')
    const fill = (): void => {
      try {
        for (;;) appendFileSync(path, filler)
      } catch (thrown) {
        if ((thrown as NodeJS.ErrnoException).code !== 'ENOSPC') throw thrown
      }
    }

    fill()
    this.#refilling = setInterval(fill, refillEveryMs)
    return async () => {
      clearInterval(this.#refilling)
      rmSync(path)
    }
  }

  /** Delays each sync of the processes that are running now. */
  slowDisk(delayMs: number): Repair {
    const repairs = this.#namespace.processes().map((pid) => slowDisk({ name: `${pid}`, pid }, delayMs, this.directory))
    return repairAll(repairs)
  }

  async close(): Promise<void> {
    clearInterval(this.#refilling)
    await this.#killAll()
    this.#namespace.close()
  }

  #setLink(state: 'up' | 'down'): Promise<void> {
    return this.#switch.shell(`ip link set dev ${this.name} ${state}`)
  }

  async #killAll(): Promise<void> {
    for (const pid of this.#namespace.processes()) {
      try {
        process.kill(pid, 'SIGKILL')
      } catch {
        // A child may have ended with its parent
      }
    }
    await Promise.all(this.#services.keys().map((name) => this.kill(name)))
  }
}

export function repairAll(repairs: readonly Repair[]): Repair {
  return async () => void (await Promise.all(repairs.map((repair) => repair())))
}
