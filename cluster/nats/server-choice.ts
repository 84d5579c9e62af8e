// Moves a connection from a slow NATS server to another one of its cluster. The new server is first tested with a
// second connection: its address may be unreachable or lead to the same server, and a slow server is better than none.
import type { NatsConnection, Server } from '@nats-io/transport-node'
import { connectToNats, type ConnectOptions } from './transport.ts'

export class ServerChoice {
  readonly #nameAt: (address: string) => Promise<string | undefined>
  /** The address for the next attempt to reconnect. */
  #chosen: string | null = null

  /** @param nameAt returns the name of the server at an address, and rejects if the server refuses this node. */
  constructor(nameAt: (address: string) => Promise<string | undefined>) {
    this.#nameAt = nameAt
  }

  /** Called for each attempt to reconnect. Null leaves the choice to the client. */
  choose(pool: readonly Server[]): Server | null {
    const server = pool.find(({ listen }) => listen === this.#chosen)
    this.#chosen = null
    return server ?? null
  }

  /** Resolves to false if the connection does not use the named server, or no other one accepts this node. */
  async leave(connection: NatsConnection, name: string): Promise<boolean> {
    const isUsed = (): boolean => !connection.isClosed() && connection.info?.server_name === name
    if (!isUsed()) return false

    const attempts = connection.getServers().map(({ listen }) => this.#tryOther(listen, name))
    const address = await Promise.any(attempts).catch(() => null)
    if (address === null || !isUsed()) return false

    this.#chosen = address
    await connection.reconnect()
    return true
  }

  /** Resolves to the address if a server other than the named one accepts this node there. Otherwise rejects. */
  async #tryOther(address: string, name: string): Promise<string> {
    const found = await this.#nameAt(address)
    if (found === name) throw new Error(`${address} is the server that is being left`)
    return address
  }
}

/** Connects to a server once, to learn its name. */
export async function serverNameAt(address: string, options: ConnectOptions): Promise<string | undefined> {
  const once = { ...options, servers: [address], reconnect: false, ignoreClusterUpdates: true }
  const connection = await connectToNats(once, () => {})
  const name = connection.info?.server_name
  await connection.close()
  return name
}
