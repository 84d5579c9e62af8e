// The default retention of 15 days must not at once remove samples that were meant to be kept for longer.
import { mkdirSync, rmSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { dayMs } from '../../src/core/base/time/units.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { ServerHome, type Server } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const wait = { timeout: 30_000 }
const oldSamples = 'sum(count_over_time(sales[90d]))'

function homeWithHistory(config = '') {
  const home = new ServerHome({ config, flags: ['--storage.tsdb.block-reload-interval=1s'] })
  onTestFinished(() => home.remove())
  mkdirSync(home.dataDirectory)
  for (const daysAgo of [39.5, 20, 2]) {
    const samples = [daysAgo, daysAgo - 1.9].map((days) => [Math.floor(Date.now() - days * dayMs), 1])
    writeBlock(nodeDisk(), home.dataDirectory, [{ labels: { __name__: 'sales' }, samples }], { note: daysAgo })
  }
  const start = async (...flags: string[]): Promise<Server> => {
    const server = await home.start(...flags)
    onTestFinished(async () => void (await server.stop('SIGKILL')))
    return server
  }
  return { home, start }
}

async function expectWait(home: ServerHome, server: Server, needed: string): Promise<void> {
  const notices = async () => JSON.stringify(await server.api('notifications'))
  await expect.poll(notices, wait).toContain(`The retention is 15d, and the stored samples need ${needed}`)
  expect(await server.value(oldSamples)).toBe(6)

  rmSync(`${home.dataDirectory}/retention`, { recursive: true })
  await expect.poll(() => server.value(oldSamples), wait).toBe(2)
}

it('waits after a forgotten flag', { timeout: 120_000 }, async () => {
  const { home, start } = homeWithHistory()
  await (await start('--storage.tsdb.retention.time=90d')).stop()
  await expectWait(home, await start(), '90d')
})

it('waits after a reload without the section', { timeout: 120_000 }, async () => {
  const { home, start } = homeWithHistory('storage: { tsdb: { retention: { time: 90d } } }')
  const server = await start('--web.enable-lifecycle')
  home.write('prometheus.yml', '')
  expect((await fetch(`${server.url}/-/reload`, { method: 'POST' })).ok).toBe(true)
  await expectWait(home, server, '90d')
})

it('waits at the first start on imported blocks', { timeout: 120_000 }, async () => {
  const { home, start } = homeWithHistory()
  await expectWait(home, await start(), '38d')
})

it('does not wait if the same time was chosen', { timeout: 120_000 }, async () => {
  const server = await homeWithHistory('storage: { tsdb: { retention: { time: 15d } } }').start()
  await expect.poll(() => server.value(oldSamples), wait).toBe(2)
})
