// What a trial may still do on the disk, and which outputs it names as not tried. safety.test.ts has what it refuses.
import { expect, it, vi } from 'vitest'
import { confinedServer, outputsOf } from '../../../../src/analysis/trial/confinement.ts'

it('opens files outside its directory for reading', () => {
  const { disk } = confinedServer({ disk: { open: (path, mode) => ({ path, mode }) } }, '/own')
  expect(disk.open('/rules.yml', 'read')).toEqual({ path: '/rules.yml', mode: 'read' })
})

it.each(['syncDirectory', 'syncNames'])('%s reaches only its own directory', async (method) => {
  const sync = vi.fn()
  const { disk } = confinedServer({ disk: { [method]: sync } }, '/own')

  await disk[method]('/own/wal')
  expect(() => disk[method]('/data')).toThrow('this is a trial')
  expect(sync.mock.calls).toEqual([['/own/wal']])
})

it.each([
  { name: 'alerting.alertmanagers', used: { alertmanagers: [{}] } },
  { name: 'remote_write', used: { remoteWrite: [{}] } },
  { name: 'remote_read', used: { remoteRead: [{}] } },
  { name: 'tracing', used: { tracing: {} } },
  { name: 'query_log_file', used: { global: { queryLogFile: 'log' } } },
  { name: 'scrape_failure_log_file', used: { scrapeJobs: [{ options: { scrapeFailureLogFile: 'log' } }] } },
])('says that $name was not tried', ({ name, used }) => {
  const unused = {
    alertmanagers: [],
    remoteWrite: [],
    remoteRead: [],
    tracing: null,
    global: { queryLogFile: '' },
    scrapeJobs: [{ options: { scrapeFailureLogFile: '' } }],
  }

  expect(outputsOf({ config: { ...unused, ...used } })).toMatchObject([{ name }])
})
