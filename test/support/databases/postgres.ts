// A real PostgreSQL with the settings of `initdb`. POSTGRES_BIN names the directory of another one than Debian's, and
// POSTGRES_EXPORTER another exporter.
import { appendFileSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../../src/core/ports/node/net/free-port.ts'
import type { Process } from '../processes.ts'
import { Database, exporterPassword } from './database.ts'

const postgresBin = process.env['POSTGRES_BIN'] ?? globSync('/usr/lib/postgresql/*/bin').at(-1) ?? ''
export const postgresExporter = process.env['POSTGRES_EXPORTER'] ?? 'prometheus-postgres-exporter'
export const postgresPrograms = [join(postgresBin, 'initdb'), postgresExporter]

export class Postgres extends Database {
  protected readonly pingText = 'SELECT 1'
  protected readonly workTexts = ["INSERT INTO orders (note) VALUES ('new'); SELECT count(*) FROM orders"]
  readonly exporter = postgresExporter
  /** A fast shutdown, which does not wait for clients. */
  protected readonly stopSignal = 'SIGINT'
  readonly dataPath = join(this.path, 'data')

  /** @param settings lines of postgresql.conf. */
  static async primary(settings: readonly string[] = []): Promise<Postgres> {
    const server = new Postgres(await freePort())
    await server.tool('initdb', '--no-sync', '--no-locale', '--auth=trust', '--username=postgres', server.dataPath)
    await server.#startWith(settings)
    await server.send(`CREATE USER prometheus PASSWORD '${exporterPassword}' IN ROLE pg_monitor`)
    await server.send('CREATE TABLE orders (id serial PRIMARY KEY, note text)')
    return server
  }

  /** @param slot the name of a replication slot to create and use. */
  async replica(settings: readonly string[] = [], slot?: string): Promise<Postgres> {
    const server = new Postgres(await freePort())
    const slotFlags = slot === undefined ? [] : ['--create-slot', `--slot=${slot}`]
    const flags = ['--write-recovery-conf', '--checkpoint=fast', '--no-sync', ...slotFlags]
    await server.tool('pg_basebackup', ...this.#login(), `--pgdata=${server.dataPath}`, ...flags)
    await server.#startWith(settings)
    return server
  }

  tool(name: string, ...args: readonly string[]): Promise<string> {
    return this.run([join(postgresBin, name), ...args])
  }

  /** Keeps connections open in one process. */
  holdConnections(count: number): Process {
    const scriptPath = this.write('wait.sql', '\\sleep 10 s\n')
    const flags = ['--no-vacuum', `--client=${count}`, '--time=7200', `--file=${scriptPath}`]
    return this.spawn([join(postgresBin, 'pgbench'), ...this.#login(), ...flags, 'postgres'])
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
    return [join(postgresBin, 'postgres'), '-D', this.dataPath]
  }

  protected clientCommand(text: string): string[] {
    return [join(postgresBin, 'psql'), ...this.#login(), '--no-psqlrc', '--tuples-only', `--command=${text}`]
  }

  protected async exporterLogin() {
    const url = `postgresql://prometheus:${exporterPassword}@127.0.0.1:${this.port}/postgres?sslmode=disable`
    return { flags: [], env: { DATA_SOURCE_NAME: url } }
  }
}
