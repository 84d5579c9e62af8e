// A real PostgreSQL with the settings of `initdb`. POSTGRES_BIN names the directory of another version than Debian's.
import { appendFileSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../processes.ts'
import { Database, exporterPassword } from './database.ts'

export const postgresBin = process.env['POSTGRES_BIN'] ?? globSync('/usr/lib/postgresql/*/bin').at(-1) ?? ''

export class Postgres extends Database {
  protected readonly pingText = 'SELECT 1'
  /** A fast shutdown, which does not wait for clients. */
  protected readonly stopSignal = 'SIGINT'
  readonly dataPath = join(this.path, 'data')
  readonly #bin: string

  private constructor(port: number, bin: string) {
    super(port)
    this.#bin = bin
  }

  /** @param settings lines of postgresql.conf. */
  static async primary(settings: readonly string[] = [], bin = postgresBin): Promise<Postgres> {
    const server = new Postgres(await freePort(), bin)
    await server.tool('initdb', '--no-sync', '--no-locale', '--auth=trust', '--username=postgres', server.dataPath)
    await server.#startWith(settings)
    await server.send(`CREATE USER prometheus PASSWORD '${exporterPassword}' IN ROLE pg_monitor`)
    await server.send('CREATE TABLE orders (id serial PRIMARY KEY, note text)')
    return server
  }

  /** @param slot the name of a replication slot to create and use. */
  async replica(settings: readonly string[] = [], slot?: string): Promise<Postgres> {
    const server = new Postgres(await freePort(), this.#bin)
    const slotFlags = slot === undefined ? [] : ['--create-slot', `--slot=${slot}`]
    const flags = ['--write-recovery-conf', '--checkpoint=fast', '--no-sync', ...slotFlags]
    await server.tool('pg_basebackup', ...this.#login(), `--pgdata=${server.dataPath}`, ...flags)
    await server.#startWith(settings)
    return server
  }

  tool(name: string, ...args: readonly string[]): Promise<string> {
    return this.run([join(this.#bin, name), ...args])
  }

  /** Keeps connections open in one process. */
  holdConnections(count: number, scriptPath: string) {
    const flags = ['--no-vacuum', `--client=${count}`, '--time=7200', `--file=${scriptPath}`]
    return this.spawn([join(this.#bin, 'pgbench'), ...this.#login(), ...flags])
  }

  #login(): string[] {
    return ['--host=127.0.0.1', `--port=${this.port}`, '--username=postgres']
  }

  #startWith(settings: readonly string[]): Promise<void> {
    const address = ["listen_addresses = '127.0.0.1'", `port = ${this.port}`, "unix_socket_directories = ''"]
    appendFileSync(join(this.dataPath, 'postgresql.conf'), [...address, ...settings, ''].join('\n'))
    return this.start()
  }

  protected serverCommand(): string[] {
    return [join(this.#bin, 'postgres'), '-D', this.dataPath]
  }

  protected clientCommand(text: string): string[] {
    return [join(this.#bin, 'psql'), ...this.#login(), '--no-psqlrc', '--tuples-only', `--command=${text}`]
  }

  protected async exporterLogin() {
    const url = `postgresql://prometheus:${exporterPassword}@127.0.0.1:${this.port}/postgres?sslmode=disable`
    return { flags: [], env: { DATA_SOURCE_NAME: url } }
  }
}
