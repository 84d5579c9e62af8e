// Tests whether this node can connect to the servers that get its notifications, alerts and samples. A test only opens
// a connection, and sends the server nothing.
//
// A route is a server's address together with the proxy settings that real requests use. It is `open` if the test
// connects, and `closed` otherwise. A route depends on the machine if it leads to a loopback address, or takes its
// proxy from environment variables.
//
// Only the routes that depend on the machine are tested regularly. All routes are tested when an operator asks whether
// another node can be stopped, and when a delivery of this node begins to fail. A closed route is tested until it
// opens.
import type { ReceiverStatus } from '../../../protocols/http/cluster-responses.ts'
import { printAddress, type Address } from '../../core/model/net/address.ts'
import { distinctRoutes, type ServerRoute } from '../../core/model/net/server-route.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { RouteTester } from '../../core/ports/route-tester.ts'

/** An integration whose attempts on this node have all failed from `sinceMs` to `atMs`, by the wall clock. */
export type OwnFailure = Readonly<{ name: string; sinceMs: number; atMs: number; isDeliveredByOthers: boolean }>

export type ReceiverCheckDependencies = Readonly<{
  /** The routes in use, perhaps with duplicates. */
  routes: () => readonly ServerRoute[]
  failures: () => readonly OwnFailure[]
  /** Clears the `failures` of the integrations that use a route. Called when that route was closed, and has opened. */
  endFailures: (route: ServerRoute) => void
  tester: RouteTester
  clock: Clock
}>

/** The most routes that `reachable` tests, and that a joining machine is then asked to check. */
const routesMax = 64
/** The most tests that run at the same time. */
const connectionsMax = 256
/** `poll` does not test an open route again for this long, because mail servers log each connection. */
const trustedForMs = 300_000
/**
 * A failed delivery is no longer shown after this time. A node that notifies only when other nodes fail may never try
 * again, so no success would clear its failure.
 */
const failureShownForMs = 86_400_000

export class ReceiverCheck {
  readonly #deps: ReceiverCheckDependencies
  /** By route, as JSON: when it was last open. */
  readonly #openMs = new Map<string, number>()
  /** The routes, as JSON, that were closed in their last test. */
  readonly #closed = new Set<string>()
  /** When the last test of all routes began, by the wall clock; null if none has ended. */
  #allTestedMs: number | null = null
  #testOfAll: Promise<void> | null = null

  constructor(deps: ReceiverCheckDependencies) {
    this.#deps = deps
  }

  /** The addresses of the closed routes that depend on the machine. All nodes name a receiver by the same address. */
  get missing(): readonly string[] {
    return distinctAddresses(this.#closedRoutes.flatMap((route) => this.#machineDependentAddress(route) ?? []))
  }

  get status(): ReceiverStatus {
    const nowMs = this.#deps.clock.nowMs()
    const failingReceivers = this.#deps
      .failures()
      .filter(({ atMs }) => nowMs - atMs < failureShownForMs)
      .map(({ name, atMs, isDeliveredByOthers }) => ({
        name,
        failedSecondsAgo: Math.max(0, Math.round((nowMs - atMs) / 1000)),
        isDeliveredByOthers,
      }))
    const unreachable = this.#closedRoutes.map((route) => this.#machineDependentAddress(route) ?? route.server)
    return {
      ...(this.#allTestedMs !== null && { unreachableReceivers: distinctAddresses(unreachable) }),
      ...(failingReceivers.length > 0 && { failingReceivers }),
    }
  }

  get #closedRoutes(): ServerRoute[] {
    if (this.#closed.size === 0) return []
    return distinctRoutes(this.#deps.routes()).filter((route) => this.#closed.has(JSON.stringify(route)))
  }

  /** Tests the closed routes, and those that depend on the machine. Tests all if a delivery has begun to fail. */
  async poll(): Promise<void> {
    const { routes, failures, clock } = this.#deps
    if (failures().some(({ sinceMs }) => sinceMs > (this.#allTestedMs ?? -Infinity))) return this.testAll()

    const sinceMs = clock.monotonicMs() - trustedForMs
    const isDue = (route: ServerRoute): boolean => {
      const key = JSON.stringify(route)
      if (this.#closed.has(key)) return true
      return this.#machineDependentAddress(route) !== null && (this.#openMs.get(key) ?? -Infinity) <= sinceMs
    }
    await this.#testRoutes(distinctRoutes(routes()).filter(isDue))
  }

  /** Tests all routes. If such a test is already running, waits for that one instead. */
  testAll(): Promise<void> {
    const { routes, clock } = this.#deps
    const startMs = clock.nowMs()
    this.#testOfAll ??= this.#testRoutes(distinctRoutes(routes()))
      .then(() => void (this.#allTestedMs = startMs))
      .finally(() => (this.#testOfAll = null))
    return this.#testOfAll
  }

  /** The routes that work from this node now, and that must therefore work from a new node too. */
  reachable(): Promise<ServerRoute[]> {
    return this.#testRoutes(distinctRoutes(this.#deps.routes()).slice(0, routesMax))
  }

  /** The address by which a failure is reported; null if the route is the same from every machine. */
  #machineDependentAddress(route: ServerRoute): Address | null {
    if (route.proxy.proxyFromEnvironment === true) return route.server

    // The address that this node connects to: the proxy, if there is one
    const dialed = this.#deps.tester.proxyOf(route) ?? route.server
    return isLoopbackUrl(`tcp://${printAddress(dialed)}`) ? dialed : null
  }

  /** Tests these routes, remembers the results, and returns the open ones. */
  async #testRoutes(routes: readonly ServerRoute[]): Promise<ServerRoute[]> {
    let areOpen: boolean[] = []
    for (let start = 0; start < routes.length; start += connectionsMax) {
      const tests = routes.slice(start, start + connectionsMax).map((route) => this.#test(route))
      areOpen = areOpen.concat(await Promise.all(tests))
    }
    return routes.filter((_, i) => areOpen[i])
  }

  async #test(route: ServerRoute): Promise<boolean> {
    const { tester, clock, endFailures } = this.#deps
    const key = JSON.stringify(route)
    if (!(await tester.isOpen(route))) {
      this.#closed.add(key)
      return false
    }

    this.#openMs.set(key, clock.monotonicMs())
    if (this.#closed.delete(key)) endFailures(route)
    return true
  }
}

const distinctAddresses = (addresses: readonly Address[]): string[] => [...new Set(addresses.map(printAddress))]
