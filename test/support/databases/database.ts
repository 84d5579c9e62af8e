// What the real database servers of the tests share: a directory, a port on loopback, and an exporter.
import { execFile } from 'node:child_process'
import { chownSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '../../../src/core/ports/node/net/free-port.ts'
import { Process, temporaryDirectory, until } from '../processes.ts'

const nobody = 65_534
const isRoot = process.getuid?.() === 0

/** PostgreSQL refuses to run as root, and root would ignore the permissions with which tests make a write fail. */
const unprivileged = (command: readonly string[]): readonly string[] =>
  isRoot ? ['setpriv', `--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups', ...command] : command

export const exporterPassword = 'only-for-tests'

const open = new Set<Database>()

export async function closeDatabases(): Promise<void> {
  await Promise.all([...open].map((database) => database.close()))
}

export abstract class Database {
  readonly #directory = temporaryDirectory()
  readonly #processes: Process[] = []
  #server: Process | undefined
  #stopWorking = (): void => {}
  protected readonly path = this.#directory.path
  readonly port: number

  constructor(port: number) {
    this.port = port
    open.add(this)
    if (isRoot) chownSync(this.path, nobody, nobody)
  }

  protected abstract serverCommand(): readonly string[]
  /** The command of a client that sends this text as the administrator. */
  protected abstract clientCommand(text: string): readonly string[]
  /** The flags and the environment of an exporter that logs in as docs/databases.md describes. */
  protected abstract exporterLogin(): Promise<Readonly<{ flags: string[]; env: Record<string, string> }>>
  protected abstract readonly pingText: string
  /** A little of what an application does. */
  protected abstract readonly workTexts: readonly string[]
  abstract readonly exporter: string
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

  /** @returns the path of the new file. */
  write(name: string, text: string): string {
    const path = join(this.path, name)
    writeFileSync(path, text)
    return path
  }

  send(text: string): Promise<string> {
    return this.run(this.clientCommand(text))
  }

  /** Starts a client with a command that does not return, and so keeps a connection or a transaction open. */
  hold(text: string): Process {
    return this.spawn(this.clientCommand(text))
  }

  async work(): Promise<void> {
    for (const text of this.workTexts) await this.send(text)
  }

  /** Works every five seconds until the database is closed. Like an application, it carries on after an error. */
  keepWorking(): void {
    const timer = setInterval(() => void this.work().catch(() => {}), 5_000)
    this.#stopWorking = () => clearInterval(timer)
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
  async startExporter(more: readonly string[] = []): Promise<string> {
    const address = `127.0.0.1:${await freePort()}`
    const { flags, env } = await this.exporterLogin()
    this.spawn([this.exporter, `--web.listen-address=${address}`, ...flags, ...more], env)
    await until(this.exporter, async () => (await fetch(`http://${address}/metrics`)).text(), 60_000, 500)
    return address
  }

  async close(): Promise<void> {
    open.delete(this)
    this.#stopWorking()
    await this.stop()
    await Promise.all(this.#processes.map((one) => one.stop('SIGKILL')))
    this.#directory.remove()
  }
}
