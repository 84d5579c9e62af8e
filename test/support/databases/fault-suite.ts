// Causes faults of databases side by side, under one server from `promhive init`. Each must page once and resolve.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { minuteMs } from '../../../src/core/base/time/units.ts'
import { missingPrograms, until } from '../processes.ts'
import { closeDatabases } from './database.ts'
import type { Fault } from './faults.ts'
import { startMonitor, type Monitor, type Shortened } from './monitor.ts'

export function describeFaults(faults: readonly Fault[], programs: readonly string[], shortened: Shortened = {}): void {
  const missing = missingPrograms(...programs)
  vi.setConfig({ maxConcurrency: faults.length })

  describe.skipIf(missing)(`faults ${missing}`, { concurrent: true, timeout: 30 * minuteMs }, () => {
    let monitor: Monitor

    beforeAll(async () => {
      monitor = await startMonitor(shortened)
    }, 5 * minuteMs)
    afterAll(() => Promise.all([monitor?.stop(), closeDatabases()]), 5 * minuteMs)

    // Each fault has a job of its own, because the rules for replication relate the servers of one job
    it.each(faults)('$name: one page from $alert, which resolves', async ({ name, alert, cause }) => {
      // So that the servers are not all set up at the same moment
      await sleep(faults.findIndex((fault) => fault.name === name) * 8_000)
      const repair = await cause(async (database, role, exporterFlags) => {
        await monitor.add(await database.startExporter(exporterFlags), `--name=${name}-${role}`, `--job=${name}`)
      })
      await until('a page', () => monitor.changesOf(name).length > 0, 14 * minuteMs, 1_000)
      expect(monitor.changesOf(name)).toEqual([`firing ${alert}`])

      await repair()
      await until('its resolution', () => monitor.changesOf(name).length > 1, 10 * minuteMs, 1_000)
      await sleep(minuteMs)
      expect(monitor.changesOf(name)).toEqual([`firing ${alert}`, `resolved ${alert}`])
      // A pending alert would page after the end of the test
      expect(await monitor.alertsOf(name)).toEqual([])
    })
  })
}
