// Real faults of databases, each on servers of its own, and the one alert that each must cause. They start in the
// order of their list, which begins with the slowest.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { minuteMs } from '../../../src/core/base/time/units.ts'
import { until } from '../processes.ts'
import { root } from '../server.ts'
import type { Database } from './database.ts'
import { isMariadb, Mysql } from './mysql.ts'
import { Postgres, postgresExporter } from './postgres.ts'
import { Redis } from './redis.ts'

/** Starts an exporter for the database, and adds it to the server. */
export type Watch = (database: Database, role: string, exporterFlags?: readonly string[]) => Promise<void>
type Repair = () => Promise<unknown>

export type Fault = Readonly<{
  name: string
  alert: string
  /** Sets up the servers and causes the fault. */
  cause(watch: Watch): Promise<Repair>
}>

/** A primary and a replica, which have been seen replicating. */
async function pair<T extends Database & { replica(): Promise<T> }>(
  primary: T,
  watch: Watch,
  { seenForMs = 4 * minuteMs } = {},
): Promise<[T, T]> {
  const replica = await primary.replica()
  await watch(primary, 'primary')
  await watch(replica, 'replica')
  await sleep(seenForMs)
  return [primary, replica]
}

async function alone<T extends Database>(database: T, watch: Watch): Promise<T> {
  await watch(database, 'server')
  return database
}

/** The repair waits until an alert about replication would have fired too. */
async function stopped(database: Database): Promise<Repair> {
  await database.stop()
  const waited = sleep(7 * minuteMs)
  return () => waited.then(() => database.start())
}

function held(database: Database, count: number, text: string): () => Promise<unknown> {
  const clients = Array.from({ length: count }, () => database.hold(text))
  return () => Promise.all(clients.map((client) => client.stop('SIGKILL')))
}

/** The exporter's own collector, or for an older exporter the query from the manual. */
function wraparoundFlags(server: Postgres): string[] {
  const help = execFileSync('sh', ['-c', '"$0" --help 2>&1', postgresExporter], { encoding: 'utf8' })
  if (help.includes('database_wraparound')) return ['--collector.database_wraparound']

  const [, queries] = /```yaml\n(pg_database_wraparound:[^`]*)```/.exec(
    readFileSync(join(root, 'docs/reference/services.md'), 'utf8'),
  )!
  return [`--extend.query-path=${server.write('queries.yml', queries!)}`]
}

async function wrongLogin([primary, replica]: readonly [Postgres, Postgres]): Promise<Repair> {
  const logInAs = async (user: string): Promise<void> => {
    await replica.send(`ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port=${primary.port} user=${user}'`)
    await replica.send('SELECT pg_reload_conf()')
  }
  primary.keepWorking()
  await logInAs('unknown')
  return () => logInAs('postgres')
}

export const postgresFaults: readonly Fault[] = [
  {
    name: 'postgres-replay-paused',
    alert: 'PostgresReplicaBehind',
    async cause(watch) {
      const server = await Postgres.primary()
      server.keepWorking()
      const [, replica] = await pair(server, watch, { seenForMs: 0 })
      await replica.send('SELECT pg_wal_replay_pause()')
      return () => replica.send('SELECT pg_wal_replay_resume()')
    },
  },
  {
    name: 'postgres-primary-stops',
    alert: 'PostgresDown',
    cause: async (watch) => stopped((await pair(await Postgres.primary(), watch))[0]),
  },
  {
    name: 'postgres-replica-stops',
    alert: 'PostgresDown',
    cause: async (watch) => stopped((await pair(await Postgres.primary(), watch))[1]),
  },
  {
    name: 'postgres-connections',
    alert: 'PostgresConnectionsNearLimit',
    async cause(watch) {
      const clients = (await alone(await Postgres.primary(), watch)).holdConnections(89)
      return () => clients.stop('SIGKILL')
    },
  },
  {
    name: 'postgres-replica-cannot-log-in',
    alert: 'PostgresReplicationBroken',
    cause: async (watch) => wrongLogin(await pair(await Postgres.primary(), watch)),
  },
  {
    name: 'postgres-replica-cannot-log-in-beside-a-delayed-one',
    alert: 'PostgresReplicationBroken',
    async cause(watch) {
      const primary = await Postgres.primary()
      await watch(await primary.replica(["recovery_min_apply_delay = '4h'"]), 'delayed')
      return wrongLogin(await pair(primary, watch))
    },
  },
  {
    name: 'postgres-slot-forgotten',
    alert: 'PostgresSlotRetainsWal',
    async cause(watch) {
      const server = await alone(await Postgres.primary(['max_wal_size = 32MB']), watch)
      await server.send("SELECT pg_create_physical_replication_slot('forgotten', true)")
      for (let segment = 0; segment < 6; segment++) {
        await server.work()
        await server.send('SELECT pg_switch_wal()')
      }
      return () => server.send("SELECT pg_drop_replication_slot('forgotten')")
    },
  },
  {
    name: 'postgres-archive-missing',
    alert: 'PostgresArchivingFails',
    async cause(watch) {
      const settings = ['archive_mode = on', "archive_command = 'cp %p ../archive/%f'"]
      const server = await alone(await Postgres.primary(settings), watch)
      await server.send('SELECT pg_switch_wal()')
      return () => server.run(['mkdir', 'archive'])
    },
  },
  {
    name: 'postgres-wraparound',
    alert: 'PostgresWraparoundNear',
    async cause(watch) {
      const server = await Postgres.primary(['autovacuum = off', 'autovacuum_freeze_max_age = 2000000000'])
      // Skips to the first id of a file in pg_xact, each of which covers 2^20 transactions
      await server.stop()
      await server.tool('pg_resetwal', `--next-transaction-id=${0x5d0 * 2 ** 20}`, server.dataPath)
      await server.run(['truncate', '--size=256K', join(server.dataPath, 'pg_xact/05D0')])
      await server.start()
      await watch(server, 'server', wraparoundFlags(server))
      const login = ['--host=127.0.0.1', `--port=${server.port}`, '--username=postgres']
      return () => server.tool('vacuumdb', ...login, '--all', '--freeze')
    },
  },
]

/** A row that exists only on the replica stops it at the primary's next insert. */
async function conflictingRow([primary, replica]: readonly [Mysql, Mysql]): Promise<Repair> {
  await replica.send("INSERT INTO shop.orders VALUES (1, 'written by mistake')")
  await primary.work()
  return () => replica.send('DELETE FROM shop.orders; START REPLICA')
}

const mariadbWithoutRight: Fault = {
  name: 'mysql-conflict-without-right',
  alert: 'MysqlReplicationBroken',
  async cause(watch) {
    const servers = await pair(await Mysql.primary(), async (database, role) => {
      await database.send("SET sql_log_bin = 0; REVOKE REPLICA MONITOR ON *.* FROM prometheus@'127.0.0.1'")
      await watch(database, role)
    })
    return conflictingRow(servers)
  },
}

export const mysqlFaults: readonly Fault[] = [
  {
    name: 'mysql-replica-locked',
    alert: 'MysqlReplicaBehind',
    async cause(watch) {
      const [primary, replica] = await pair(await Mysql.primary(), watch, { seenForMs: 0 })
      await until('the replica has the table', () => replica.send('SELECT count(*) FROM shop.orders'))
      primary.keepWorking()
      return held(replica, 1, 'LOCK TABLES shop.orders READ; DO sleep(7200)')
    },
  },
  {
    name: 'mysql-primary-stops',
    alert: 'MysqlDown',
    cause: async (watch) => stopped((await pair(await Mysql.primary(), watch))[0]),
  },
  {
    name: 'mysql-connections',
    alert: 'MysqlConnectionsNearLimit',
    async cause(watch) {
      const server = await alone(await Mysql.primary(['--max-connections=40']), watch)
      return held(server, 36, 'DO sleep(7200)')
    },
  },
  {
    name: 'mysql-conflict',
    alert: 'MysqlReplicationBroken',
    cause: async (watch) => conflictingRow(await pair(await Mysql.primary(), watch)),
  },
  ...(isMariadb ? [mariadbWithoutRight] : []),
  {
    name: 'mysql-replica-cannot-log-in',
    alert: 'MysqlReplicationBroken',
    async cause(watch) {
      const [primary, replica] = await pair(await Mysql.primary(), watch)
      const setAccount = async (state: string): Promise<void> => {
        await primary.send(`ALTER USER replica@'127.0.0.1' ACCOUNT ${state}`)
        await replica.send('STOP REPLICA; START REPLICA')
      }
      await setAccount('LOCK')
      return () => setAccount('UNLOCK')
    },
  },
]

async function failedSave(server: Redis): Promise<Repair> {
  server.setWritable(false)
  await server.send('BGSAVE')
  return () => {
    server.setWritable(true)
    return server.send('BGSAVE')
  }
}

export const redisFaults: readonly Fault[] = [
  {
    name: 'redis-memory-nearly-full',
    alert: 'RedisMemoryNearLimit',
    async cause(watch) {
      const [primary] = await pair(await Redis.primary(['--maxmemory', '20000000']), watch, { seenForMs: 0 })
      await primary.fill((usedBytes) => usedBytes > 18_900_000)
      return () => primary.send('FLUSHALL')
    },
  },
  {
    name: 'redis-primary-stops',
    alert: 'RedisDown',
    cause: async (watch) => stopped((await pair(await Redis.primary(), watch))[0]),
  },
  {
    name: 'redis-save-fails-while-idle',
    alert: 'RedisSaveFails',
    cause: async (watch) => failedSave(await alone(await Redis.primary(), watch)),
  },
  {
    name: 'redis-save-fails-while-in-use',
    alert: 'RedisRefusesWrites',
    async cause(watch) {
      const server = await alone(await Redis.primary(), watch)
      server.keepWorking()
      const repair = await failedSave(server)
      const waited = sleep(7 * minuteMs)
      return () => waited.then(repair)
    },
  },
  {
    name: 'redis-memory-full',
    alert: 'RedisRefusesWrites',
    async cause(watch) {
      const server = await alone(await Redis.primary(), watch)
      await server.fill((usedBytes) => usedBytes > 6_000_000)
      await server.send('CONFIG SET maxmemory 4mb')
      server.keepWorking()
      const waited = sleep(7 * minuteMs)
      return () => waited.then(() => server.send('CONFIG SET maxmemory 100mb'))
    },
  },
  {
    name: 'redis-connections',
    alert: 'RedisConnectionsNearLimit',
    cause: async (watch) => held(await alone(await Redis.primary(['--maxclients', '30']), watch), 27, 'BLPOP jobs 0'),
  },
  {
    name: 'redis-replica-is-refused',
    alert: 'RedisReplicationBroken',
    async cause(watch) {
      const [primary] = await pair(await Redis.primary(), watch)
      await primary.send('ACL SETUSER default -psync -sync')
      await primary.send('CLIENT KILL TYPE replica')
      return () => primary.send('ACL SETUSER default +psync +sync')
    },
  },
]
