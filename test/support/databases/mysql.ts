// A real MariaDB or MySQL 8.4, with a binary log. MYSQLD_EXPORTER names another exporter than Debian's.
import { join } from 'node:path'
import { freePort } from '../../../src/core/ports/node/net/free-port.ts'
import { Database, exporterPassword } from './database.ts'

/** The directory with MySQL's programs. Without it, the server is MariaDB. */
const mysqlBin = process.env['MYSQL_BIN']
export const isMariadb = mysqlBin === undefined
const mysqlServer = mysqlBin === undefined ? '/usr/sbin/mariadbd' : join(mysqlBin, 'mysqld')
const mysqlExporter = process.env['MYSQLD_EXPORTER'] ?? 'prometheus-mysqld-exporter'
export const mysqlPrograms = [mysqlServer, mysqlExporter]

export class Mysql extends Database {
  protected readonly pingText = 'SELECT 1'
  protected readonly workTexts = ["INSERT INTO shop.orders (note) VALUES ('new'); SELECT count(*) FROM shop.orders"]
  readonly exporter = mysqlExporter
  protected readonly stopSignal = 'SIGTERM'
  readonly #socket = `--socket=${join(this.path, 'socket')}`
  readonly #data = `--datadir=${join(this.path, 'data')}`
  /** At its start, a server deletes the temporary tables that it finds, also those of others. */
  readonly #temporary = `--tmpdir=${this.path}`
  readonly #flags: readonly string[]

  private constructor(port: number, flags: readonly string[]) {
    super(port)
    this.#flags = flags
  }

  static async primary(flags: readonly string[] = []): Promise<Mysql> {
    const server = new Mysql(await freePort(), flags)
    await server.#install()
    await server.send(`
      CREATE USER replica@'127.0.0.1' IDENTIFIED BY '${exporterPassword}';
      GRANT REPLICATION SLAVE ON *.* TO replica@'127.0.0.1';
      CREATE DATABASE shop;
      CREATE TABLE shop.orders (id serial, note text)`)
    return server
  }

  async replica({ delaySeconds = 0 } = {}): Promise<Mysql> {
    const server = new Mysql(await freePort(), [])
    await server.#install()

    const settings = [
      "HOST='127.0.0.1'",
      `PORT=${this.port}`,
      "USER='replica'",
      `PASSWORD='${exporterPassword}'`,
      `DELAY=${delaySeconds}`,
      'CONNECT_RETRY=10',
    ].map((setting) => `${isMariadb ? 'MASTER' : 'SOURCE'}_${setting}`)
    const change = isMariadb ? 'CHANGE MASTER TO' : 'CHANGE REPLICATION SOURCE TO SOURCE_SSL=1,'
    await server.send(`${change} ${settings.join(', ')}; START REPLICA`)
    return server
  }

  async #install(): Promise<void> {
    await this.run(
      isMariadb
        ? [
            'mariadb-install-db',
            '--no-defaults',
            this.#data,
            this.#temporary,
            '--auth-root-authentication-method=normal',
          ]
        : [mysqlServer, '--no-defaults', this.#data, this.#temporary, '--initialize-insecure'],
    )
    await this.start()

    // Since 10.5, MariaDB shows the status of a replica only with a right of its own
    const rights = `PROCESS, REPLICATION CLIENT${isMariadb ? ', REPLICA MONITOR' : ''}`
    await this.send(`
      SET sql_log_bin = 0;
      CREATE USER prometheus@'127.0.0.1' IDENTIFIED BY '${exporterPassword}' WITH MAX_USER_CONNECTIONS 3;
      GRANT ${rights} ON *.* TO prometheus@'127.0.0.1'`)
  }

  protected serverCommand(): string[] {
    const address = ['--bind-address=127.0.0.1', `--port=${this.port}`, this.#socket, '--skip-name-resolve']
    const flags = [
      this.#data,
      this.#temporary,
      ...address,
      '--log-bin=binlog',
      `--server-id=${this.port}`,
      ...this.#flags,
    ]
    return [mysqlServer, '--no-defaults', ...(isMariadb ? [] : ['--mysqlx=off']), ...flags]
  }

  protected clientCommand(text: string): string[] {
    const program = mysqlBin === undefined ? 'mariadb' : join(mysqlBin, 'mysql')
    return [program, '--no-defaults', this.#socket, '--user=root', '--skip-column-names', `--execute=${text}`]
  }

  protected async exporterLogin() {
    const login = `[client]\nuser=prometheus\npassword=${exporterPassword}\nhost=127.0.0.1\nport=${this.port}\n`
    const path = this.write('exporter.cnf', login)
    return { flags: [`--config.my-cnf=${path}`], env: {} }
  }
}
