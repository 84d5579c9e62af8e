// The Pushgateway's page: its script runs here with a few stand-ins for the browser.
import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import { groupsPage } from '../../../../src/web/api/pushgateway/groups-page.ts'
import { groupsScript } from '../../../../src/web/api/pushgateway/groups-script.ts'

const status = { build_information: {}, flags: {}, start_time: '2026-01-01T00:00:00Z' }
const pageOf = (...jobs) =>
  groupsPage(
    jobs.map((job) => ({ labels: { job }, isLastPushGood: true, families: [] })),
    status,
    '',
  ).body

it('offers to delete all groups where there are several', () => {
  expect([pageOf(), pageOf('a'), pageOf('a', 'b')].map((page) => page.includes('Delete all groups'))).toEqual([
    false,
    false,
    true,
  ])
})

it.each([
  { name: 'deletes one group after the other', isSure: true, statuses: [200, 200], deleted: ['/a', '/b'] },
  { name: 'stops at the first failure', isSure: true, statuses: [500, 200], deleted: ['/a'] },
  { name: 'deletes nothing without consent', isSure: false, statuses: [], deleted: [] },
])('asks, and then $name', async ({ isSure, statuses, deleted }) => {
  const buttons = ['/a', '/b'].map((path) => ({ dataset: { path }, onclick: null }))
  const all = { onclick: null }
  const said = []
  const asked = []
  const answers = [...statuses]
  const fetch = async (path, { method }) => {
    asked.push(path)
    expect(method).toBe('DELETE')
    return { ok: answers.shift() === 200, text: async () => 'it failed' }
  }
  let isLoaded = false
  const parts = {
    document: { querySelectorAll: () => buttons, querySelector: () => all },
    confirm: (question) => (said.push(question), isSure),
    alert: (text) => said.push(text),
    window: { fetch },
    location: { reload: () => (isLoaded = true) },
  }
  runInNewContext(groupsScript, parts)
  await all.onclick()
  expect([asked, isLoaded]).toEqual([deleted, isSure])
  expect(said).toEqual(['Delete all 2 groups and their metrics?', ...(statuses[0] === 500 ? ['it failed'] : [])])
})
