// A real MariaDB, or the MySQL 8.4 whose programs are in the directory MYSQL_BIN. Both have a binary log.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../processes.ts'
import { Database, exporterPassword } from './database.ts'

export class Mysql extends Database {
  protected readonly pingText = 'SELECT 1'
  protected readonly stopSignal = 'SIGTERM'
  readonly #socket = `--socket=${join(this.path, 'socket')}`
  readonly #data = `--datadir=${join(this.path, 'data')}`
  /** Undefined for MariaDB. */
  readonly #mysqlBin: string | undefined
  readonly #flags: readonly string[]

  private constructor(port: number, flags: readonly string[], mysqlBin: string | undefined) {
    super(port)
    this.#flags = flags
    this.#mysqlBin = mysqlBin
  }

  static async primary(flags: readonly string[] = [], mysqlBin = process.env['MYSQL_BIN']): Promise<Mysql> {
    const server = new Mysql(await freePort(), flags, mysqlBin)
    await server.#install()
    await server.send(`
      CREATE USER replica@'127.0.0.1' IDENTIFIED BY '${exporterPassword}';
      GRANT REPLICATION SLAVE ON *.* TO replica@'127.0.0.1';
      CREATE DATABASE shop;
      CREATE TABLE shop.orders (id serial, note text)`)
    return server
  }

  async replica({ delaySeconds = 0 } = {}): Promise<Mysql> {
    const server = new Mysql(await freePort(), [], this.#mysqlBin)
    await server.#install()

    const isMariadb = this.#mysqlBin === undefined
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
      this.#mysqlBin === undefined
        ? ['mariadb-install-db', '--no-defaults', this.#data, '--auth-root-authentication-method=normal']
        : [join(this.#mysqlBin, 'mysqld'), '--no-defaults', this.#data, '--initialize-insecure'],
    )
    await this.start()

    // Since 10.5, MariaDB shows the status of a replica only with a right of its own
    const rights = `PROCESS, REPLICATION CLIENT${this.#mysqlBin === undefined ? ', REPLICA MONITOR' : ''}`
    await this.send(`
      SET sql_log_bin = 0;
      CREATE USER prometheus@'127.0.0.1' IDENTIFIED BY '${exporterPassword}' WITH MAX_USER_CONNECTIONS 3;
      GRANT ${rights} ON *.* TO prometheus@'127.0.0.1'`)
  }

  protected serverCommand(): string[] {
    const address = ['--bind-address=127.0.0.1', `--port=${this.port}`, this.#socket, '--skip-name-resolve']
    const flags = [this.#data, ...address, '--log-bin=binlog', `--server-id=${this.port}`, ...this.#flags]
    return this.#mysqlBin === undefined
      ? ['/usr/sbin/mariadbd', '--no-defaults', ...flags]
      : [join(this.#mysqlBin, 'mysqld'), '--no-defaults', '--mysqlx=off', ...flags]
  }

  protected clientCommand(text: string): string[] {
    const program = this.#mysqlBin === undefined ? 'mariadb' : join(this.#mysqlBin, 'mysql')
    return [program, '--no-defaults', this.#socket, '--user=root', '--skip-column-names', `--execute=${text}`]
  }

  protected async exporterLogin() {
    const path = join(this.path, 'exporter.cnf')
    writeFileSync(path, `[client]\nuser=prometheus\npassword=${exporterPassword}\nhost=127.0.0.1\nport=${this.port}\n`)
    return { flags: [`--config.my-cnf=${path}`], env: {} }
  }
}
