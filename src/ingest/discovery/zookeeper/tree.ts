// Reads all nodes below some nodes of ZooKeeper over one connection, and follows their changes.
//
// The caller first reads the roots, which reads the whole tree. When a node changes, the caller reads that node again,
// which also reads its new descendants.
import { PromhiveError } from '../../../core/base/errors.ts'
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import { parseAddress, type Address } from '../../../core/model/net/address.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import type { ZookeeperConnection } from './connection.ts'

/** The data of nodes by path; null for deleted nodes. */
export type Found = ReadonlyMap<string, Uint8Array | null>

const concurrentReadsMax = 100
const defaultPort = 2181

export class ZookeeperTree {
  readonly #connection: ZookeeperConnection
  /** For each known node's path, the paths of its children. */
  readonly #childrenByPath = new Map<string, readonly string[]>()

  constructor(connection: ZookeeperConnection) {
    this.#connection = connection
  }

  get size(): number {
    return this.#childrenByPath.size
  }

  has(path: string): boolean {
    return this.#childrenByPath.has(path)
  }

  /**
   * Reads these nodes again, and all unknown nodes below them. Throws DISCOVERY or UNAVAILABLE; then the connection
   * can't be used any more.
   */
  async read(paths: Iterable<string>): Promise<Found> {
    const found = new Map<string, Uint8Array | null>()
    const withLimit = concurrencyLimit(concurrentReadsMax)
    // Descends one level of the tree at a time.
    let unreadPaths = [...paths]
    while (unreadPaths.length > 0) {
      const reads = unreadPaths.map((path) => withLimit(() => this.#readNode(path, found)))
      const newChildren = await Promise.all(reads)
      unreadPaths = newChildren.flat()
    }
    return found
  }

  /** @returns the paths of new children. */
  async #readNode(path: string, found: Map<string, Uint8Array | null>): Promise<string[]> {
    const [data, childNames] = await Promise.all([this.#connection.data(path), this.#connection.children(path)])
    if (data === null || childNames === null) {
      this.#forget(path, found)
      return []
    }
    found.set(path, data)

    const previousChildren = this.#childrenByPath.get(path) ?? []
    const prefix = path === '/' ? '/' : `${path}/`
    const children = childNames.map((name) => prefix + name)
    this.#childrenByPath.set(path, children)
    const currentChildren = new Set(children)
    for (const child of previousChildren) if (!currentChildren.has(child)) this.#forget(child, found)
    return children.filter((child) => !this.#childrenByPath.has(child))
  }

  /** Forgets a node and its descendants, and marks them as deleted in `found`. */
  #forget(path: string, found: Map<string, Uint8Array | null>): void {
    found.set(path, null)
    for (const child of this.#childrenByPath.get(path) ?? []) this.#forget(child, found)
    this.#childrenByPath.delete(path)
  }
}

/** Parses `host`, `host:port` or `[::1]:port`. */
export function serverAddress(server: string): Address {
  const hasCredentials = server.includes('@')
  const address = hasCredentials ? null : parseAddress(server, defaultPort)
  if (address === null || address.host === '')
    throw new PromhiveError('CONFIG_INVALID', `cannot use ZooKeeper server "${redactUrl(server)}": expected host:port`)
  return address
}
