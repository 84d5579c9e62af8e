// Tests whether this node can connect to the servers that get its notifications, alerts and samples. It takes the route
// of the real requests, and sends these servers nothing.
import { printAddress, type Address } from '../../core/model/net/address.ts'
import { distinctRoutes, type ServerRoute } from '../../core/model/net/server-route.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { RouteTester } from '../../core/ports/route-tester.ts'

export type ReceiverCheckDependencies = Readonly<{
  /** The routes in use, perhaps with duplicates. */
  routes: () => readonly ServerRoute[]
  tester: RouteTester
  clock: Clock
}>

const routesMax = 64
/** A server that has accepted a connection is left alone for this long, because mail servers log each one. */
const trustedForMs = 300_000

export class ReceiverCheck {
  /** The addresses that the last poll could not reach. All nodes name a receiver by the same address. */
  missing: readonly string[] = []
  readonly #deps: ReceiverCheckDependencies
  /** By route, as JSON: when it was last open. */
  readonly #openMs = new Map<string, number>()

  constructor(deps: ReceiverCheckDependencies) {
    this.#deps = deps
  }

  /** Tests the routes for which each machine needs something of its own: a server on loopback, or variables. */
  async poll(): Promise<void> {
    const sinceMs = this.#deps.clock.monotonicMs() - trustedForMs
    const due = distinctRoutes(this.#deps.routes()).filter(
      (route) =>
        this.#machineDependentAddress(route) !== null &&
        (this.#openMs.get(JSON.stringify(route)) ?? -Infinity) <= sinceMs,
    )

    const open = await this.#openAmong(due)
    const closed = due.filter((route) => !open.includes(route))
    this.missing = [...new Set(closed.map((route) => printAddress(this.#machineDependentAddress(route)!)))]
  }

  /** The routes that work from this node now, and that must therefore work from a new node too. */
  reachable(): Promise<ServerRoute[]> {
    return this.#openAmong(distinctRoutes(this.#deps.routes()).slice(0, routesMax))
  }

  /** The address by which a failure is reported; null if the route is the same from every machine. */
  #machineDependentAddress(route: ServerRoute): Address | null {
    if (route.proxy.proxyFromEnvironment === true) return route.server

    const dialed = this.#deps.tester.proxyOf(route) ?? route.server
    return isLoopbackUrl(`tcp://${printAddress(dialed)}`) ? dialed : null
  }

  async #openAmong(routes: readonly ServerRoute[]): Promise<ServerRoute[]> {
    const { tester, clock } = this.#deps
    const areOpen = await Promise.all(routes.map((route) => tester.isOpen(route)))

    const open = routes.filter((_, i) => areOpen[i])
    for (const route of open) this.#openMs.set(JSON.stringify(route), clock.monotonicMs())
    return open
  }
}
