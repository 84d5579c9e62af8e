// What the real database servers of the tests share: a directory, a port on loopback, and an exporter.
import { execFile } from 'node:child_process'
import { chownSync } from 'node:fs'
import { promisify } from 'node:util'
import { freePort, Process, temporaryDirectory, until } from '../processes.ts'

const nobody = 65_534
const isRoot = process.getuid?.() === 0

/** PostgreSQL refuses to run as root, and root would ignore the permissions with which tests make a write fail. */
const unprivileged = (command: readonly string[]): readonly string[] =>
  isRoot ? ['setpriv', `--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups', ...command] : command

export const exporterPassword = 'only-for-tests'

export abstract class Database {
  readonly #directory = temporaryDirectory()
  readonly #processes: Process[] = []
  #server: Process | undefined
  protected readonly path = this.#directory.path
  readonly port: number

  constructor(port: number) {
    this.port = port
    if (isRoot) chownSync(this.path, nobody, nobody)
  }

  protected abstract serverCommand(): readonly string[]
  /** The command of a client that sends this text as the administrator. */
  protected abstract clientCommand(text: string): readonly string[]
  /** The flags and the environment of an exporter that logs in as docs/databases.md describes. */
  protected abstract exporterLogin(): Promise<Readonly<{ flags: string[]; env: Record<string, string> }>>
  protected abstract readonly pingText: string
  protected abstract readonly stopSignal: NodeJS.Signals

  /** Runs a program as the server's user, and returns its output. */
  async run(command: readonly string[]): Promise<string> {
    const [program, ...args] = unprivileged(command)
    const { stdout } = await promisify(execFile)(program!, args, { cwd: this.path, timeout: 300_000 })
    return stdout.trim()
  }

  /** Starts a program that ends with this database at the latest. */
  spawn(command: readonly string[], env: Readonly<Record<string, string>> = {}): Process {
    const [program, ...args] = unprivileged(['env', `--chdir=${this.path}`, ...command])
    const started = new Process(program!, args, env)
    this.#processes.push(started)
    return started
  }

  send(text: string): Promise<string> {
    return this.run(this.clientCommand(text))
  }

  /** Starts a client with a command that does not return, and so keeps a connection or a transaction open. */
  hold(text: string): Process {
    return this.spawn(this.clientCommand(text))
  }

  async start(): Promise<void> {
    const server = (this.#server = this.spawn(this.serverCommand()))
    await until(`the database on port ${this.port}`, () => server.ended || this.send(this.pingText), 180_000, 500)
    if (server.ended) throw new Error(`the database on port ${this.port} has ended:\n${server.log}`)
  }

  async stop(): Promise<void> {
    await this.#server?.stop(this.stopSignal, 120_000)
  }

  /** @returns the exporter's address. */
  async startExporter(program: string, ...more: readonly string[]): Promise<string> {
    const address = `127.0.0.1:${await freePort()}`
    const { flags, env } = await this.exporterLogin()
    this.spawn([program, `--web.listen-address=${address}`, ...flags, ...more], env)
    await until(program, async () => (await fetch(`http://${address}/metrics`)).text(), 60_000, 500)
    return address
  }

  async close(): Promise<void> {
    await this.stop()
    await Promise.all(this.#processes.map((one) => one.stop('SIGKILL')))
    this.#directory.remove()
  }
}
