// The network between the programs of an installation on one machine. Each server has a door: a proxy in front of it,
// whose address the other programs use, and at which traffic can be cut or delayed.
//
//   n1 ──▶ door of s2 ──▶ s2        n2 ──▶ door of s2 ──▶ s2        the links n1>s2, n2>s2 and those back can fail one by one
import { createSocket, type Socket as Datagrams } from 'node:dgram'
import { createConnection, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { callerOf } from './callers.ts'
import { Link } from './link.ts'

const loopback = '127.0.0.1'
/** Number of bytes that a connection holds before the sender has to wait. */
const heldBytesMax = 1 << 20
/** Name for callers that are not one of the programs: this process with its hosts and clients. */
export const outside = 'outside'

export class Network {
  readonly #links = new Map<string, Link>()
  readonly #pids = new Map<string, number>()
  /** By port, the program that sends datagrams from it. */
  readonly #ports = new Map<number, string>()
  readonly #servers: Server[] = []
  readonly #datagrams: Datagrams[] = []
  readonly #sockets = new Set<Socket>()

  /** Records the current process ID of the program with this name. */
  runs(name: string, pid: number): void {
    this.#pids.set(name, pid)
  }

  link(from: string, to: string): Link {
    const key = `${from}>${to}`
    const link = this.#links.get(key) ?? new Link()
    this.#links.set(key, link)
    return link
  }

  /** Cuts all links between the two groups, in both directions. @returns a function that restores them. */
  split(these: readonly string[], those: readonly string[]): () => void {
    const links = these.flatMap((one) => those.flatMap((other) => [this.link(one, other), this.link(other, one)]))
    for (const link of links) link.cut()
    return () => {
      for (const link of links) link.mend()
    }
  }

  /** Delays everything between these programs by this time in each direction. */
  slowDown(names: readonly string[], delayMs: number): void {
    for (const from of names) for (const to of names) if (from !== to) this.link(from, to).delayMs = delayMs
  }

  /**
   * Opens a proxy to `port` of the program `to`, and returns the proxy's port. With `isGossip`, it forwards UDP too.
   */
  async door(to: string, port: number, { isGossip = false } = {}): Promise<number> {
    const server = createServer(
      { allowHalfOpen: true, noDelay: true },
      (socket) => void this.#connected(socket, to, port),
    )
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(0, loopback, resolve))
    this.#servers.push(server)
    const { port: door } = server.address() as AddressInfo
    if (isGossip) {
      this.#ports.set(port, to)
      await this.#openDatagrams(door, to, port)
    }
    return door
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    for (const datagrams of this.#datagrams) datagrams.close()
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))))
  }

  async #connected(caller: Socket, to: string, port: number): Promise<void> {
    this.#track(caller)
    // Finds out which program has connected, by looking for the socket among the open files of each process
    const from = callerOf(caller.remotePort ?? 0, caller.localPort ?? 0, this.#pids) ?? outside
    const there = this.link(from, to)
    const back = this.link(to, from)
    // Opening a connection needs both directions
    await there.open()
    await back.open()
    if (caller.destroyed) return
    const server = createConnection({ host: loopback, port, allowHalfOpen: true, noDelay: true })
    this.#track(server)
    const end = (): void => {
      caller.destroy()
      server.destroy()
    }
    for (const socket of [caller, server]) socket.once('error', end)
    server.once('close', end)
    caller.once('close', end)
    carry(caller, server, there)
    carry(server, caller, back)
  }

  /** Tracks a socket so that `close` can destroy it, and ignores its errors. */
  #track(socket: Socket): void {
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    socket.on('error', () => {})
  }

  /** Forwards UDP. Each sender gets its own socket behind the door, so that responses can be routed back to it. */
  async #openDatagrams(door: number, to: string, port: number): Promise<void> {
    const outer = createSocket('udp4')
    await new Promise<void>((resolve, reject) => outer.once('error', reject).bind(door, loopback, resolve))
    this.#datagrams.push(outer)
    const inner = new Map<number, Datagrams>()
    const pass = async (link: Link, send: () => void): Promise<void> => {
      if (link.isCut) return // datagrams are lost, and not sent again
      if (link.delayMs > 0) await sleep(link.delayMs)
      send()
    }
    outer.on('message', (message, { port: sender }) => {
      const from = this.#ports.get(sender) ?? outside
      let own = inner.get(sender)
      if (own === undefined) {
        inner.set(sender, (own = createSocket('udp4')))
        this.#datagrams.push(own)
        own.on('error', () => {})
        own.on('message', (response) => void pass(this.link(to, from), () => outer.send(response, sender, loopback)))
      }
      const socket = own
      void pass(this.link(from, to), () => socket.send(message, port, loopback))
    })
  }
}

/** Passes data on in order, each piece with the delay of the link. */
function carry(from: Socket, to: Socket, link: Link): void {
  // Null stands for the end of the stream
  const held: { bytes: Buffer | null; dueMs: number }[] = []
  let heldBytes = 0
  let isBusy = false
  const work = async (): Promise<void> => {
    if (isBusy) return
    isBusy = true
    for (let next = held.shift(); next !== undefined; next = held.shift()) {
      await link.open()
      const waitMs = next.dueMs - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      if (to.destroyed) break
      if (next.bytes === null) to.end()
      else {
        heldBytes -= next.bytes.length
        if (!to.write(next.bytes)) await roomIn(to)
      }
      if (from.isPaused() && heldBytes < heldBytesMax) from.resume()
    }
    isBusy = false
  }
  const take = (bytes: Buffer | null): void => {
    held.push({ bytes, dueMs: performance.now() + link.delayMs })
    heldBytes += bytes?.length ?? 0
    if (heldBytes > heldBytesMax) from.pause()
    void work()
  }
  from.on('data', take)
  from.once('end', () => take(null))
}

/** Resolves when the socket accepts more data, or is closed. */
function roomIn(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    const go = (): void => {
      socket.off('drain', go).off('close', go)
      resolve()
    }
    socket.on('drain', go).on('close', go)
  })
}
