// Real databases in ordinary use fire no alert, and fill their dashboards. The faults are in *-faults.long.test.ts.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { serviceFile } from '../../src/config/built-in-rules/service-files.ts'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { closeDatabases, type Database } from '../support/databases/database.ts'
import { startMonitor, type Monitor } from '../support/databases/monitor.ts'
import { Mysql, mysqlPrograms } from '../support/databases/mysql.ts'
import { Postgres, postgresPrograms } from '../support/databases/postgres.ts'
import { Redis, redisPrograms } from '../support/databases/redis.ts'
import { missingPrograms } from '../support/processes.ts'

const missing = missingPrograms(...postgresPrograms, ...mysqlPrograms, ...redisPrograms)

describe.skipIf(missing)(`databases ${missing}`, { timeout: 30 * minuteMs }, () => {
  let monitor: Monitor

  beforeAll(async () => {
    monitor = await startMonitor()
  }, 5 * minuteMs)
  afterAll(() => Promise.all([monitor?.stop(), closeDatabases()]), 5 * minuteMs)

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

  it('fires nothing in 14 minutes of ordinary use, and fills the dashboards', async () => {
    const [busy, quiet] = await Promise.all(
      [0, 1].map(() => Promise.all([Postgres.primary(), Mysql.primary(), Redis.primary()])),
    )
    const healthy: Record<string, Database> = {}
    for (const [load, [postgres, mysql, redis]] of Object.entries({ busy, quiet }))
      Object.assign(healthy, {
        [`postgres-${load}`]: postgres,
        [`postgres-${load}-replica`]: await postgres.replica([], 'replica'),
        [`postgres-${load}-delayed`]: await postgres.replica(["recovery_min_apply_delay = '6min'"]),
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
      Object.entries(healthy).map(async ([name, database]) =>
        monitor.add(await database.startExporter(), `--name=${name}`),
      ),
    )

    // The busy servers and their replicas restart, and the quiet ones get their only write. A delayed replica of
    // PostgreSQL connects again only after its delay, so that must end before the test does
    await sleep(4 * minuteMs)
    for (const name of Object.keys(healthy).filter((one) => /-busy(-replica)?$/.test(one))) {
      await healthy[name].stop()
      await healthy[name].start()
    }
    for (const database of quiet) await database.work()
    await sleep(10 * minuteMs)

    expect(monitor.changesOf('postgres', 'mysql', 'redis')).toEqual([])
    // A pending alert would fire after the end of the test
    expect(await monitor.alertsOf('postgres', 'mysql', 'redis')).toEqual([])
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
})
