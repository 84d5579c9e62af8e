// Tests whether this node can connect to the servers that get its notifications, alerts and samples. It sends nothing.
import { printAddress, type Address } from '../../model/net/address.ts'
import { isLoopbackUrl } from '../../model/net/url.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Sockets } from '../../ports/sockets.ts'

export type ReceiverCheckDependencies = Readonly<{
  /** The servers in use, perhaps with duplicates. */
  addresses: () => readonly Address[]
  sockets: Pick<Sockets, 'connect'>
  clock: Clock
}>

const timeoutMs = 3_000
const addressesMax = 64
/** A server that has accepted a connection is left alone for this long, because mail servers log each one. */
const trustedForMs = 300_000

export class ReceiverCheck {
  /** The addresses on loopback at which the last poll found no server. */
  missing: readonly string[] = []
  readonly #deps: ReceiverCheckDependencies
  /** By address: when it last accepted a connection. */
  readonly #acceptedMs = new Map<string, number>()

  constructor(deps: ReceiverCheckDependencies) {
    this.#deps = deps
  }

  /** Tests the addresses on loopback, because each machine needs a server of its own there. */
  async pollLoopback(): Promise<void> {
    const sinceMs = this.#deps.clock.monotonicMs() - trustedForMs
    const isDue = (address: string): boolean =>
      isLoopbackUrl(`tcp://${address}`) && (this.#acceptedMs.get(address) ?? -Infinity) <= sinceMs

    const due = this.#addresses().filter((address) => isDue(printAddress(address)))
    const accepting = await this.#accepting(due)
    this.missing = due.filter((address) => !accepting.includes(address)).map(printAddress)
  }

  /** The servers that this node reaches now, and that a new node must therefore reach too. */
  reachable(): Promise<Address[]> {
    return this.#accepting(this.#addresses().slice(0, addressesMax))
  }

  #addresses(): Address[] {
    const all = this.#deps.addresses()
    return [...new Map(all.map((address) => [printAddress(address), address])).values()]
  }

  async #accepting(addresses: readonly Address[]): Promise<Address[]> {
    const results = await Promise.all(addresses.map((address) => this.#accepts(address)))
    return addresses.filter((_, i) => results[i])
  }

  async #accepts(address: Address): Promise<boolean> {
    const { sockets, clock } = this.#deps
    const stream = await sockets.connect({ ...address, timeoutMs }).catch(() => null)
    if (stream === null) return false

    stream.close()
    this.#acceptedMs.set(printAddress(address), clock.monotonicMs())
    return true
  }
}
