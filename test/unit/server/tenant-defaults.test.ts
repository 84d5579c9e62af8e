// What the server restricts and reports for tenants without a further setting.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { orphanedRoutesCheck } from '../../../src/server/alertmanager/orphaned-routes.ts'
import { defaultTrustedNamespaces, fileNamespaces } from '../../../src/server/trusted-namespaces.ts'
import { Notifications } from '../../../src/web/api/prometheus/notifications.ts'

it.each([
  { flag: [''], hasAccessFile: false, isPod: true, expected: null },
  { flag: [''], hasAccessFile: true, isPod: true, expected: ['own', 'monitoring'] },
  { flag: [''], hasAccessFile: true, isPod: false, expected: ['monitoring'] },
  { flag: ['*'], hasAccessFile: true, isPod: true, expected: ['*'] },
  { flag: ['shop'], hasAccessFile: false, isPod: true, expected: ['shop'] },
])('allows files in $expected for $flag, access file: $hasAccessFile', ({ flag, hasAccessFile, isPod, expected }) => {
  const disk = { exists: () => isPod, read: () => Buffer.from('own\n') }
  const trusted = defaultTrustedNamespaces(disk, 'monitoring/main')
  expect(fileNamespaces(flag, { hasAccessFile, trusted })).toEqual(expected)
})

it('names the tenants that have routes but no grant, while that lasts', () => {
  const saved = (kind: string, tenant: string) => ({ kind, tenant, name: '', author: '', timeMs: 0 })
  const documents = [...['', 'bank', 'shop'].map((tenant) => saved('alertmanager', tenant)), saved('dashboards', 'lab')]
  let tenants = ['bank', 'shop']
  const notices = new Notifications(() => 0, 0, new MetricsRegistry())
  const check = orphanedRoutesCheck({
    documents: { list: () => documents },
    grants: () => [{ tenants: null }, { tenants }],
    notices,
    logger: silentLogger,
  })
  const shownWith = (granted: string[]) => {
    tenants = granted
    check()
    return notices.list().flatMap(({ details }) => details)
  }

  expect(shownWith(['bank', 'shop'])).toEqual([])
  expect(shownWith(['bank'])).toEqual([expect.stringMatching(/: shop$/)])
  expect(shownWith([])).toEqual([expect.stringMatching(/: bank, shop$/)])
  expect(shownWith(['bank', 'shop'])).toEqual([])
})
