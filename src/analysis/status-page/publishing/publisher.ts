// Keeps the destinations up to date. A round observes the services, and publishes the files if something has changed
// or a minute would otherwise pass. Every node of a hive does that for its own directory and listen address. The bucket
// is written by the live node with the lowest number that is able to.
import type { DestinationKind } from '../../../../protocols/http/availability/status-page.ts'
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { Serial } from '../../../core/base/serial.ts'
import { within, type Clock, type Timer } from '../../../core/ports/clock.ts'
import { pageFiles } from '../files/page-files.ts'
import { refusal } from '../input.ts'
import { withoutStates, type PublicStatus } from '../public-status.ts'
import type { Destinations, NodeRecord, StatusPageRecords, UsedDestination } from '../records.ts'
import type { OpenDestination } from './destination.ts'
import { Outlet } from './outlet.ts'

/** This node's place in its hive. A single server is node 0, and a member that reaches the majority. */
export type Standing = Readonly<{
  node: number
  /** False for a drained node, which learns of no more changes. */
  isMember: boolean
  isInMinority: boolean
  /** The numbers of the other nodes that are working. */
  liveNodes: readonly number[]
}>

export type PublisherDependencies = Readonly<{
  observe: () => Promise<PublicStatus>
  destinations: () => Destinations
  open: OpenDestination
  nodes: StatusPageRecords['nodes']
  standing: () => Standing
  /** Called after each round, and when a destination has responded. */
  onResult: () => void
  clock: Clock
  logger: Logger
}>

const roundEveryMs = 10_000
/** Leaves time for one more round within the minute. */
const republishAfterMs = 45_000
/** For how long a change or a shutdown waits for a destination. */
const waitMsMax = 5_000

type Place = Pick<UsedDestination, 'kind' | 'address'>

const keyOf = ({ kind, address }: Place): string => `${kind} ${address}`

function placesOf({ listen = '', directory = '', bucket = false }: Partial<Destinations>): Place[] {
  const addresses: [DestinationKind, string | null][] = [
    ['listen', listen || null],
    ['directory', directory || null],
    ['bucket', bucket ? '' : null],
  ]
  return addresses.flatMap(([kind, address]) => (address === null ? [] : { kind, address }))
}

/** Leaves out what changes in every round. */
function contentOf({ publishedMs: _, checkedMs: __, expiresMs: ___, services, ...rest }: PublicStatus): string {
  return JSON.stringify([rest, services.map(({ history, ...service }) => [service, history?.dataStartMs])])
}

export class Publisher {
  readonly #deps: PublisherDependencies
  readonly #rounds = new Serial()
  readonly #outlets = new Map<string, Outlet>()
  #last: Readonly<{ status: PublicStatus; content: string; atMs: number }> | null = null
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: PublisherDependencies) {
    this.#deps = deps
    // The page may have been moved or turned off while this node was down
    for (const place of deps.nodes.get(String(deps.standing().node))?.destinations ?? []) this.#outletAt(place)
  }

  /** The destinations of this node. They include those from which the page has yet to be removed. */
  get used(): UsedDestination[] {
    return Array.from(this.#outlets.values(), ({ kind, address, problem }) => ({ kind, address, problem }))
  }

  /** Whether the settings ask for the page to be there. */
  isWanted(place: Place): boolean {
    return placesOf(this.#deps.destinations()).some((wanted) => keyOf(wanted) === keyOf(place))
  }

  /** Runs a round, and then further ones for as long as there is a destination. Never rejects. */
  async refresh(): Promise<void> {
    const { clock, logger } = this.#deps
    try {
      const { finished } = await this.#rounds.run(() => this.#round())
      await within(clock, waitMsMax, finished)
    } catch (thrown) {
      logger.error({ err: messageOf(thrown) }, 'Cannot make the status page')
    }
    this.#timer?.cancel()
    const isIdle = this.#isStopped || this.#outlets.size === 0
    this.#timer = isIdle ? null : clock.after(roundEveryMs, () => void this.refresh())
  }

  /** Calls `save` if the page can be published at all these destinations, and otherwise rejects. */
  async tryAndSave(destinations: Partial<Destinations>, save: () => void): Promise<void> {
    const outlets: Outlet[] = []
    try {
      for (const place of placesOf(destinations)) {
        const outlet = this.#outlets.get(keyOf(place)) ?? new Outlet(place.kind, place.address, this.#deps.open)
        // The new address may have the port of the old one. If it is refused, the next round listens there again
        for (const old of this.#outlets.values())
          if (old.kind === 'listen' && outlet.kind === 'listen' && old !== outlet) await old.close()
        await outlet.claim().catch((thrown: unknown) => Promise.reject(refusal(messageOf(thrown))))
        outlets.push(outlet)
      }
      save()
      for (const outlet of outlets) this.#outlets.getOrInsert(keyOf(outlet), outlet)
    } finally {
      for (const outlet of outlets) if (this.#outlets.get(keyOf(outlet)) !== outlet) await outlet.close()
    }
  }

  /** Leaves files that say "no current status", which also reaches badges and browsers without scripts. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    const files = this.#last && pageFiles(withoutStates(this.#last.status))
    const isBucketTakenOver = this.#otherBucketWriters().length > 0
    const closing = Array.from(this.#outlets.values(), async (outlet) => {
      const isLeftBehind = outlet.kind === 'directory' || (outlet.kind === 'bucket' && !isBucketTakenOver)
      if (files !== null && outlet.isCurrent && isLeftBehind) await outlet.publish(files)
      await outlet.close()
    })
    await within(this.#deps.clock, waitMsMax, Promise.all(closing))
  }

  /** Does not wait for the destinations. */
  async #round(): Promise<Readonly<{ finished: Promise<unknown> }>> {
    const observed = placesOf(this.#deps.destinations()).length === 0 ? null : await this.#deps.observe()
    if (this.#isStopped) return { finished: Promise.resolve() }

    const wanted = placesOf(this.#deps.destinations()).map((place) => this.#outletAt(place))
    const unwanted = [...this.#outlets.values()].filter((outlet) => !wanted.includes(outlet))
    // Recorded before the first file is written, so that a crash cannot leave a page that nobody knows of
    this.#report()
    const work = [
      ...unwanted.map((outlet) => this.#withdraw(outlet)),
      ...(observed === null ? [] : this.#publish(observed, wanted)),
    ]
    return { finished: Promise.all(work.map((task) => task.then(() => this.#report()))) }
  }

  #publish(observed: PublicStatus, outlets: readonly Outlet[]): Promise<void>[] {
    const status = this.#deps.standing().isMember ? observed : withoutStates(observed)
    const content = contentOf(status)
    const atMs = this.#deps.clock.monotonicMs()
    const isDue = content !== this.#last?.content || atMs - this.#last.atMs >= republishAfterMs
    if (isDue) this.#last = { status, content, atMs }

    const standbys = outlets.filter(({ kind }) => kind === 'bucket' && !this.#writesBucket(status))
    for (const outlet of standbys) outlet.problem = ''
    const outdated = outlets.filter((outlet) => !standbys.includes(outlet) && (isDue || !outlet.isCurrent))
    const files = outdated.length === 0 ? [] : pageFiles(status)
    return [...standbys.map((outlet) => outlet.close()), ...outdated.map((outlet) => outlet.publish(files))]
  }

  async #withdraw(outlet: Outlet): Promise<void> {
    if (!(await outlet.withdraw()))
      this.#deps.logger.warn({}, 'The bucket is no longer configured here, so the status page may remain in it')
    if (outlet.problem === '' && !this.isWanted(outlet)) this.#outlets.delete(keyOf(outlet))
  }

  #writesBucket({ checkedMs }: PublicStatus): boolean {
    const { node, isMember, isInMinority } = this.#deps.standing()
    // The other side of a partition may know the states. If there is none, the page expires by itself
    if (!isMember || (isInMinority && checkedMs === null)) return false
    return this.#otherBucketWriters().every((other) => other > node)
  }

  /** The live nodes that can write the bucket. A node of an older release has no record. */
  #otherBucketWriters(): number[] {
    const canWrite = (record: NodeRecord | undefined): boolean =>
      record?.destinations.some(({ kind, problem }) => kind === 'bucket' && problem === '') === true
    return this.#deps.standing().liveNodes.filter((node) => canWrite(this.#deps.nodes.get(String(node))))
  }

  #outletAt(place: Place): Outlet {
    return this.#outlets.getOrInsertComputed(keyOf(place), () => new Outlet(place.kind, place.address, this.#deps.open))
  }

  /** Tells the other nodes, and this node's next process, which destinations it uses and whether they work. */
  #report(): void {
    const { nodes, standing, onResult } = this.#deps
    const id = String(standing().node)
    const destinations = this.used
    onResult()
    if (JSON.stringify(destinations) === JSON.stringify(nodes.get(id)?.destinations ?? [])) return
    try {
      nodes.save({ id, destinations, isRemoved: destinations.length === 0 })
    } catch {
      // A full disk must not stop the page. The record applies, and `save` has logged the error and will try again
    }
  }
}
