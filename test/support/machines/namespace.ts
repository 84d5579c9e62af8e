// A network and mount namespace, which the test uses from outside. It needs no root, and has no route to the host's
// network.
import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'
import { createServer, type AddressInfo, type Server } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'

const agentFile = join(import.meta.dirname, 'namespace-agent.js')
const replyMsMax = 60_000

export class Namespace {
  readonly #agent: ChildProcess
  #lastRequest: Promise<unknown> = Promise.resolve()

  private constructor(agent: ChildProcess) {
    this.#agent = agent
  }

  /** @param parent a namespace whose root user also owns the new one, so that a link can connect the two. */
  static async open(parent?: Namespace): Promise<Namespace> {
    const unshare = parent?.wrap(['unshare']) ?? ['unshare', '--map-root-user']
    const [program, ...args] = [...unshare, '--net', '--mount', '--uts', process.execPath, agentFile]
    const agent = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    await once(agent, 'message', { signal: AbortSignal.timeout(replyMsMax) })

    const namespace = new Namespace(agent)
    await namespace.shell('ip link set lo up')
    return namespace
  }

  get pid(): number {
    return this.#agent.pid!
  }

  /** The command that runs another one inside. That program does not outlive the test. */
  wrap(command: readonly string[]): string[] {
    const enter = ['nsenter', `--target=${this.pid}`, '--user', '--net', '--mount', '--uts', '--preserve-credentials']
    return [...enter, 'setpriv', '--pdeathsig=KILL', ...command]
  }

  /** Throws at the first line that fails. */
  async shell(...lines: readonly string[]): Promise<void> {
    const [program, ...args] = this.wrap(['sh', '-ec', lines.join('\n')])
    await promisify(execFile)(program, args)
  }

  /** The processes that were started inside, and their children. */
  processes(): number[] {
    const own = readlinkSync(`/proc/${this.pid}/ns/net`)
    const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
    return pids.filter((pid) => pid !== this.pid && networkOf(pid) === own)
  }

  /** Lets a server of the test listen inside. */
  async listen(server: Server, host: string, port: number): Promise<void> {
    server.listen(await this.#request({ kind: 'listen', host, port }))
  }

  /** @returns a port on the test's loopback that leads to this port on the loopback inside. */
  async forward(port: number): Promise<number> {
    const listener = createServer().listen(0, '127.0.0.1')
    await once(listener, 'listening')
    const outer = listener.address() as AddressInfo

    await this.#request({ kind: 'forward', port }, listener)
    listener.close()
    return outer.port
  }

  close(): void {
    this.#agent.kill('SIGKILL')
  }

  /** Requests are sent one at a time, because replies have no ids. */
  #request(message: object, listener?: Server): Promise<Server | undefined> {
    const request = this.#lastRequest.then(async () => {
      this.#agent.send(message, listener)
      const [, handle] = await once(this.#agent, 'message', { signal: AbortSignal.timeout(replyMsMax) })
      return handle
    })
    this.#lastRequest = request
    return request
  }
}

/** Null for a process that has ended, or belongs to another user. */
function networkOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`)
  } catch {
    return null
  }
}
