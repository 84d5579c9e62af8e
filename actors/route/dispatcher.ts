// Passes alerts to the routes that they match. Each configuration has its own dispatcher, which takes over the groups
// of the previous one.
//
// To flush a group is to pass its alerts to the notification pipeline.
import type { Alert } from '../../src/alerting/alertmanager/alerts/alert.ts'
import { compareLabelSets } from '../../src/alerting/alertmanager/alerts/alert.ts'
import type { AlertGroup } from '../../src/alerting/alertmanager/routing/alert-group.ts'
import type { Route } from '../../src/alerting/alertmanager/routing/route.ts'
import { compareText } from '../../src/core/model/labels.ts'
import { RouteActor, type RouteDependencies } from './route.ts'

export class Dispatcher {
  readonly tree: Route
  readonly #actors: ReadonlyMap<Route, RouteActor>

  /**
   * @param previous the dispatcher that a reload replaces. Routes with the same matchers and receiver keep their
   * schedules.
   */
  constructor(tree: Route, deps: RouteDependencies, previous: Dispatcher | null) {
    this.tree = tree
    const previousActors = previous === null ? [] : previous.#actors.values()
    const previousByKey = Map.groupBy(previousActors, (actor) => takeoverKey(actor.route))

    const actors = new Map<Route, RouteActor>()
    for (const route of tree.all()) {
      const predecessor = previousByKey.get(takeoverKey(route))?.shift() ?? null
      actors.set(route, new RouteActor(route, deps, predecessor))
    }
    this.#actors = actors
  }

  /** Adds the alerts of one request. All of them are in their groups before a group is flushed. */
  add(alerts: Iterable<Alert>): void {
    const changedActors = new Set<RouteActor>()
    for (const alert of alerts) {
      for (const route of this.tree.match(alert.identity.labels)) {
        const actor = this.#actors.get(route)!
        actor.add(alert)
        changedActors.add(actor)
      }
    }
    // `commit` schedules the flushes of new groups
    for (const actor of changedActors) actor.commit()
  }

  /** All groups, in no particular order. */
  all(): AlertGroup[] {
    return Array.from(this.#actors.values(), (actor) => actor.groups()).flat()
  }

  /** The existing groups to which an alert belongs. */
  groupsOf({ identity: { labels } }: Alert): AlertGroup[] {
    return this.tree.match(labels).flatMap((route) => this.#actors.get(route)!.groupOf(labels) ?? [])
  }

  /** Flushes the group with this key ahead of its schedule. Resolves to false if there is no such group. */
  async flushNow(key: string): Promise<boolean> {
    const wasFound = await Promise.all(Array.from(this.#actors.values(), (actor) => actor.flushNow(key)))
    return wasFound.includes(true)
  }

  /** Forgets all alerts. */
  discard(): void {
    for (const actor of this.#actors.values()) actor.discard()
  }

  /** Releases the previous dispatcher's routes. To be called when all its alerts have been added to this one. */
  forgetPrevious(): void {
    for (const actor of this.#actors.values()) actor.forgetPrevious()
  }

  /** Starts no more flushes. Resolves when running ones have ended, or at the deadline. */
  async stop(deadlineMs: number): Promise<void> {
    await Promise.all(Array.from(this.#actors.values(), (actor) => actor.stop(deadlineMs)))
  }
}

/** Sorts groups by the number of labels, then by labels, then by receiver. */
export function compareGroups(a: AlertGroup, b: AlertGroup): number {
  return compareLabelSets(a.labels, b.labels) || compareText(a.route.receiver, b.route.receiver)
}

/**
 * Identifies a route across a reload. Like the notification log, the key ignores the route's position in the tree. Old
 * and new routes with the same key are paired in their order.
 */
function takeoverKey({ key, receiver }: Route): string {
  return JSON.stringify([key, receiver])
}
