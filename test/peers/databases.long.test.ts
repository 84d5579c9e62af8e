// The alerts and dashboards for databases with real servers and exporters, and the default timing: half an hour.
// By default these are Debian's programs. POSTGRES_BIN and MYSQL_BIN name the directories of others, and REDIS_SERVER,
// POSTGRES_EXPORTER, MYSQLD_EXPORTER and REDIS_EXPORTER other programs.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { serviceFile } from '../../src/config/built-in-rules/service-files.ts'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { closeDatabases, type Database } from '../support/databases/database.ts'
import { faults } from '../support/databases/faults.ts'
import { startMonitor } from '../support/databases/monitor.ts'
import { Mysql, mysqlExporter, mysqlServer } from '../support/databases/mysql.ts'
import { Postgres, postgresBin, postgresExporter } from '../support/databases/postgres.ts'
import { Redis, redisExporter, redisServer } from '../support/databases/redis.ts'
import { isLong } from '../support/long-tests.ts'
import { missingPrograms, until } from '../support/processes.ts'

const servers = [join(postgresBin, 'initdb'), mysqlServer, redisServer, 'redis-cli']
const missing = isLong
  ? missingPrograms(...servers, postgresExporter, mysqlExporter, redisExporter)
  : 'skipped unless LONG=1: half an hour'

// The cases mostly wait, so all run at once
vi.setConfig({ maxConcurrency: faults.length + 1 })

describe.skipIf(missing)(`databases ${missing}`, { concurrent: true, timeout: 60 * minuteMs }, () => {
  let monitor: Awaited<ReturnType<typeof startMonitor>>
  let added: Promise<unknown> = Promise.resolve()

  beforeAll(async () => {
    monitor = await startMonitor()
  }, 5 * minuteMs)
  afterAll(() => Promise.all([monitor?.stop(), closeDatabases()]), 5 * minuteMs)

  /** Adds one exporter at a time, as a person would. */
  function add(address: string, ...flags: string[]): Promise<unknown> {
    added = added.catch(() => {}).then(() => monitor.promhive('add', address, ...flags))
    return added
  }
  const changesOf = (jobs: readonly string[]): string[] =>
    monitor.changes
      .filter(({ labels }) => jobs.includes(labels.job))
      .map(({ status, labels }) => `${status} ${labels.alertname}`)

  /** The titles of the panels without a series. */
  async function emptyPanels(service: string, name: string): Promise<string[]> {
    const [target] = (await monitor.api('query', { query: `up{job="${service}", instance=~"${name}:.*"}` })).result
    const isEmpty = async (template: string): Promise<boolean> => {
      const query = template.replaceAll('$instance', target.metric.instance).replaceAll(/\$__\w+/g, '2m')
      return (await monitor.api('query', { query })).result.every(({ value }) => value[1] === 'NaN')
    }
    const empty = []
    for (const { title, queries } of serviceFile(service, 'dashboard.yml').rows.flatMap(({ panels }) => panels))
      if ((await Promise.all(Object.values(queries).map(isEmpty))).every(Boolean)) empty.push(title)
    return empty
  }

  it('fires nothing in 20 minutes of ordinary use, and fills the dashboards', async () => {
    const [busy, quiet] = await Promise.all(
      [0, 1].map(() => Promise.all([Postgres.primary(), Mysql.primary(), Redis.primary()])),
    )
    const healthy: Record<string, Database> = {}
    for (const [load, [postgres, mysql, redis]] of Object.entries({ busy, quiet }))
      Object.assign(healthy, {
        [`postgres-${load}`]: postgres,
        [`postgres-${load}-replica`]: await postgres.replica([], 'replica'),
        [`postgres-${load}-delayed`]: await postgres.replica(["recovery_min_apply_delay = '15min'"]),
        [`mysql-${load}`]: mysql,
        [`mysql-${load}-replica`]: await mysql.replica(),
        [`mysql-${load}-delayed`]: await mysql.replica({ delaySeconds: 900 }),
        [`redis-${load}`]: redis,
        [`redis-${load}-replica`]: await redis.replica(),
      })
    const cache = await Redis.primary(['--maxmemory', '10mb', '--maxmemory-policy', 'allkeys-lru'])
    await cache.fill()
    healthy['redis-cache'] = cache

    for (const database of [...busy, cache]) database.keepWorking()
    await Promise.all(
      Object.entries(healthy).map(async ([name, database]) => add(await database.startExporter(), `--name=${name}`)),
    )

    // Halfway, the busy servers and their replicas restart, and the quiet ones get their only write
    await sleep(10 * minuteMs)
    for (const name of Object.keys(healthy).filter((one) => /-busy(-replica)?$/.test(one))) {
      await healthy[name].stop()
      await healthy[name].start()
    }
    for (const database of quiet) await database.work()
    await sleep(10 * minuteMs)

    expect(changesOf(['postgres', 'mysql', 'redis'])).toEqual([])
    for (const name of Object.keys(healthy)) {
      const service = name.split('-')[0]
      // These panels say so in words
      const notApplicable = { postgres: /replica|delayed/.test(name), mysql: !/replica|delayed/.test(name) }[service]
      const replicationPanel = service === 'postgres' ? 'WAL held for replicas' : 'Replication lag'
      expect(await emptyPanels(service, name), name).toEqual(notApplicable ? [replicationPanel] : [])
    }
    const { groups } = await monitor.api('rules')
    expect(groups.flatMap(({ rules }) => rules).filter(({ health }) => health === 'err')).toEqual([])
  })

  // Each fault has a job of its own, because the rules for replication relate the servers of one job
  it.each(faults)('$name: one page from $alert, which resolves', async ({ name, alert, cause }) => {
    // So that the servers are not all set up at the same moment
    await sleep(faults.findIndex((fault) => fault.name === name) * 8_000)
    const repair = await cause(async (database, role, exporterFlags) => {
      await add(await database.startExporter(exporterFlags), `--name=${name}-${role}`, `--job=${name}`)
    })
    await until('a page', () => changesOf([name]).length > 0, 20 * minuteMs, 1_000)
    expect(changesOf([name])).toEqual([`firing ${alert}`])

    await repair()
    await until('its resolution', () => changesOf([name]).length > 1, 15 * minuteMs, 1_000)
    await sleep(2 * minuteMs)
    expect(changesOf([name])).toEqual([`firing ${alert}`, `resolved ${alert}`])
  })
})
