// A message of `promhive init` tells an alert whose target was lost from one whose problem is over.
import { expect, it, onTestFinished } from 'vitest'
import { textsByIntegration } from '../../src/cli/init/message-templates.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { selectorReads } from '../../src/storage/query/selector-reads.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { Estate } from '../support/blind-spots/estate.ts'

it.each([
  ['a server', false],
  ['a hive', true],
])('%s says that the data has ended, and leaves webhooks as they are', { timeout: 120_000 }, async (_, isHive) => {
  const slack = { api_url: 'http://slack/', send_resolved: true, ...textsByIntegration['slack'] }
  const chat = { slack_configs: [slack], webhook_configs: [{ url: 'http://hook/' }] }
  const estate = new Estate({ isHive, lookbackMs: 60_000, expectAfter: 100, chat })
  onTestFinished(() => estate.world.end())
  const { network } = estate.world
  const bodies = { slack: [] as string[], hook: [] as string[] }
  for (const [host, received] of Object.entries(bodies)) {
    network.serve(host, ({ body }) => {
      received.push(Buffer.from(body!).toString())
      return { status: 200, body: Buffer.from('ok') }
    })
  }

  estate.jobs['node'] = ['dies', 'recovers']
  for (const host of estate.jobs['node']) estate.setPage(host, 'used 9')
  estate.rules = { Full: 'used > 5' }
  estate.start()
  await estate.pass(3)
  // A real server does this with its API, which the simulator lacks
  for (const { incidents, storage } of estate.servers) {
    const reads = selectorReads(shardsQueryable(storage), new Cancel())
    incidents.sampleSource = () => ({ ...reads, lookbackMs: 60_000, select: async () => [] })
  }

  estate.setPage('recovers', 'used 1')
  network.serve('dies', () => ({ status: 500 }))
  await estate.pass(3)
  const lines = bodies.slack.flatMap((body) => JSON.parse(body).attachments[0].text.split('\n'))
  const ends = new Set(lines.filter((line) => /^(?!firing)./.test(line)))
  expect(ends).toEqual(new Set(['data ended: Full dies:80', 'resolved: Full recovers:80']))

  const annotations = bodies.hook.flatMap((body) => JSON.parse(body).alerts.map((alert) => alert.annotations))
  expect(new Set(annotations.map((one) => JSON.stringify(one)))).toEqual(new Set(['{}']))
})
