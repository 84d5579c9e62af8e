// The network between the programs of an installation on one machine. Each server has a proxy in front of it,
// whose address the other programs use, and at which traffic can be cut or delayed.
//
//   n1 ──▶ proxy of s2 ──▶ s2        n2 ──▶ proxy of s2 ──▶ s2
//
// The links n1>s2, n2>s2, s2>n1 and s2>n2 can each fail separately.
import { createSocket, type Socket as Datagrams } from 'node:dgram'
import { createConnection, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { findCaller } from './callers.ts'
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
  readonly #senderByPort = new Map<number, string>()
  readonly #servers: Server[] = []
  readonly #datagrams: Datagrams[] = []
  readonly #sockets = new Set<Socket>()

  /** Records the current process ID of the program with this name. */
  registerProcess(name: string, pid: number): void {
    this.#pids.set(name, pid)
  }

  link(from: string, to: string): Link {
    const key = `${from}>${to}`
    return this.#links.getOrInsertComputed(key, () => new Link())
  }

  /** Cuts all links between the two groups, in both directions. @returns a function that restores them. */
  split(oneSide: readonly string[], otherSide: readonly string[]): () => void {
    const links = oneSide.flatMap((one) => otherSide.flatMap((other) => [this.link(one, other), this.link(other, one)]))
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
  async openProxy(to: string, port: number, { isGossip = false } = {}): Promise<number> {
    const server = createServer(
      { allowHalfOpen: true, noDelay: true },
      (socket) => void this.#forwardConnection(socket, to, port),
    )
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(0, loopback, resolve))
    this.#servers.push(server)
    const { port: proxyPort } = server.address() as AddressInfo
    if (isGossip) {
      this.#senderByPort.set(port, to)
      await this.#forwardDatagrams(proxyPort, to, port)
    }
    return proxyPort
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    for (const datagrams of this.#datagrams) datagrams.close()
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))))
  }

  async #forwardConnection(caller: Socket, to: string, port: number): Promise<void> {
    this.#track(caller)
    // Finds out which program has connected, by looking for the socket among the open files of each process
    const from = findCaller(caller.remotePort ?? 0, caller.localPort ?? 0, this.#pids) ?? outside
    const forwardLink = this.link(from, to)
    const returnLink = this.link(to, from)
    // Opening a connection needs both directions
    await forwardLink.whenConnected()
    await returnLink.whenConnected()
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
    forwardStream(caller, server, forwardLink)
    forwardStream(server, caller, returnLink)
  }

  /** Tracks a socket so that `close` can destroy it, and ignores its errors. */
  #track(socket: Socket): void {
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    socket.on('error', () => {})
  }

  /** Forwards UDP. Each sender gets its own socket behind the proxy, so that responses can be routed back to it. */
  async #forwardDatagrams(proxyPort: number, to: string, port: number): Promise<void> {
    const proxySocket = createSocket('udp4')
    await new Promise<void>((resolve, reject) => proxySocket.once('error', reject).bind(proxyPort, loopback, resolve))
    this.#datagrams.push(proxySocket)
    const socketBySender = new Map<number, Datagrams>()
    const pass = async (link: Link, send: () => void): Promise<void> => {
      if (link.isCut) return // datagrams are lost, and not sent again
      if (link.delayMs > 0) await sleep(link.delayMs)
      send()
    }

    proxySocket.on('message', (message, { port: senderPort }) => {
      const from = this.#senderByPort.get(senderPort) ?? outside
      let senderSocket = socketBySender.get(senderPort)
      if (senderSocket === undefined) {
        senderSocket = createSocket('udp4')
        socketBySender.set(senderPort, senderSocket)
        this.#datagrams.push(senderSocket)
        senderSocket.on('error', () => {})
        senderSocket.on(
          'message',
          (response) => void pass(this.link(to, from), () => proxySocket.send(response, senderPort, loopback)),
        )
      }
      const socket = senderSocket
      void pass(this.link(from, to), () => socket.send(message, port, loopback))
    })
  }
}

/** Passes data on in order, each piece with the delay of the link. */
function forwardStream(from: Socket, to: Socket, link: Link): void {
  // An entry without bytes stands for the end of the stream
  const queue: { bytes: Buffer | null; dueMs: number }[] = []
  let heldBytes = 0
  let isBusy = false

  const drainQueue = async (): Promise<void> => {
    if (isBusy) return
    isBusy = true
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      await link.whenConnected()
      const waitMs = next.dueMs - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      if (to.destroyed) break
      if (next.bytes === null) to.end()
      else {
        heldBytes -= next.bytes.length
        if (!to.write(next.bytes)) await waitForRoom(to)
      }
      if (from.isPaused() && heldBytes < heldBytesMax) from.resume()
    }
    isBusy = false
  }

  const enqueue = (bytes: Buffer | null): void => {
    queue.push({ bytes, dueMs: performance.now() + link.delayMs })
    heldBytes += bytes?.length ?? 0
    if (heldBytes > heldBytesMax) from.pause()
    void drainQueue()
  }
  from.on('data', enqueue)
  from.once('end', () => enqueue(null))
}

/** Resolves when the socket accepts more data, or is closed. */
function waitForRoom(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      socket.off('drain', finish).off('close', finish)
      resolve()
    }
    socket.on('drain', finish).on('close', finish)
  })
}
