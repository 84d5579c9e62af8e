// Reads all nodes below some nodes of ZooKeeper over one connection, and follows their changes.
//
//   read the whole tree ─▶ found ─▶ a node changes ─▶ read it and its new descendants ─▶ found ─▶ …
import { PromhiveError } from '../../../core/base/errors.ts'
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import { parseAddress, type Address } from '../../../core/model/net/address.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import type { ZookeeperConnection } from './connection.ts'

/** The data of nodes by path; null for deleted nodes. */
export type Found = ReadonlyMap<string, Uint8Array | null>

/** The most nodes that are read at once. */
const readsMax = 100

export class ZookeeperTree {
  readonly #connection: ZookeeperConnection
  /** For each known node's path, the paths of its children. */
  readonly #children = new Map<string, readonly string[]>()

  constructor(connection: ZookeeperConnection) {
    this.#connection = connection
  }

  get size(): number {
    return this.#children.size
  }

  has(path: string): boolean {
    return this.#children.has(path)
  }

  /**
   * Reads these nodes again, and all unknown nodes below them. Throws DISCOVERY or UNAVAILABLE; then the connection
   * can't be used any more.
   */
  async read(paths: Iterable<string>): Promise<Found> {
    const found = new Map<string, Uint8Array | null>()
    const limited = concurrencyLimit(readsMax)
    for (let level = [...paths]; level.length > 0;) {
      level = (await Promise.all(level.map((path) => limited(() => this.#readNode(path, found))))).flat()
    }
    return found
  }

  /** @returns the paths of new children. */
  async #readNode(path: string, found: Map<string, Uint8Array | null>): Promise<string[]> {
    const [data, names] = await Promise.all([this.#connection.data(path), this.#connection.children(path)])
    if (data === null || names === null) {
      this.#forget(path, found)
      return []
    }
    found.set(path, data)
    const before = this.#children.get(path) ?? []
    const children = names.map((name) => `${path === '/' ? '' : path}/${name}`)
    this.#children.set(path, children)
    const now = new Set(children)
    for (const child of before) if (!now.has(child)) this.#forget(child, found)
    return children.filter((child) => !this.#children.has(child))
  }

  /** Forgets a node and its descendants, and marks them as deleted in `found`. */
  #forget(path: string, found: Map<string, Uint8Array | null>): void {
    found.set(path, null)
    for (const child of this.#children.get(path) ?? []) this.#forget(child, found)
    this.#children.delete(path)
  }
}

/** Parses `host`, `host:port` or `[::1]:port`. The default port is ZooKeeper's 2181. */
export function serverAddress(server: string): Address {
  const address = server.includes('@') ? null : parseAddress(server, 2181)
  if (address === null || address.host === '')
    throw new PromhiveError('CONFIG_INVALID', `cannot use ZooKeeper server "${redactUrl(server)}": expected host:port`)
  return address
}
