// A deletion reaches the bucket only under the present labels of its server, because earlier ones may be another server's.
import { expect, it } from 'vitest'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { hour } from '../support/buckets/history.ts'
import { confirmRename, reloadLabels } from '../support/buckets/servers.ts'

const [eu, us] = [{ cluster: 'eu' }, { cluster: 'us' }]

/** A server whose oldest samples are only in the bucket. */
async function aged(store = newStore()) {
  const server = await Scraped.server(store, { retentionMs: 6 * hour, maxBlockMs: 2 * hour })
  await server.scrape(6)
  return server
}
const owners = async (server) => (await server.catalog()).deletions.map(({ owner }) => owner.join('='))

async function deleteWhileAway(server) {
  server.store.isAway = true
  await expect(server.delete('b')).rejects.toThrow('the bucket learns of it only when it is back')
}

it.each([[[]], [['--history.delete-other-servers']]])('a server that moves in with new labels deletes nothing there: %j', async (flags) => {
  const [resident, moved] = [await aged(), await aged(newStore(flags))]
  await moved.delete('b')
  moved.store = moved.system.store = resident.store.sharedWith(us, flags)
  await moved.system.crash()
  await moved.scrape(0.5)
  await resident.scrape(0.5)
  expect(await resident.count('b{cluster=""}')).toEqual([resident.written])
  expect([await moved.ruleCount('b'), await owners(moved)]).toEqual([[2], ['cluster=us']])
})

it('a staging copy does not delete under the labels that came with its backup', async () => {
  const production = await aged()
  const staging = await Scraped.server(production.store.sharedWith({ env: 'staging' }), {}, production.nowMs)
  staging.system.hasBucket = false
  await staging.system.restore(await production.system.snapshot())
  await staging.delete('b')
  staging.system.hasBucket = true
  await staging.system.restore(await staging.system.snapshot())
  await staging.scrape(0.5)
  await production.scrape(0.5)
  expect(await production.ruleCount('b')).toEqual([production.written])
  expect([await staging.ruleCount('b'), await owners(staging)]).toEqual([[2], ['env=staging']])
})

it.each(['server', 'hive'])('a %s that is renamed before the bucket has its deletion keeps it, also without its disks', async (kind) => {
  const server = await Scraped[kind]()
  await server.scrape(4)
  await deleteWhileAway(server)
  await reloadLabels(server.system, us)
  server.store.isAway = false
  await server.system.world.clock.advance(3 * server.store.everyMs)
  expect([await server.count('b'), await owners(server)]).toEqual([[0], ['cluster=us']])
  await server.system.restore([])
  expect((await server.count())[0]).toBeGreaterThan(0)
  expect(await server.count('b')).toEqual([0])
})

it('a rename does not store a deletion again', async () => {
  const server = await aged()
  await server.delete('b')
  await reloadLabels(server.system, us)
  await server.scrape(0.5)
  await server.system.crash()
  await server.scrape(0.5)
  expect([await server.count('b'), await owners(server)]).toEqual([[4], ['cluster=eu']])
})

it.each(['corrected', 'confirmed'])('labels that have blocks get no earlier deletion until they are %s', async (outcome) => {
  const other = await aged(Object.assign(newStore(), { labels: us }))
  const server = await aged(other.store.sharedWith(eu))
  await deleteWhileAway(server)
  await reloadLabels(server.system, us)
  server.store.isAway = false
  await server.scrape(0.25)
  await other.scrape(0.25)
  expect([await other.ruleCount('b'), await owners(server)]).toEqual([[other.written], []])
  expect((await server.count('b{cluster="eu"}'))[0]).toBe(0)
  expect(await server.problems()).toContainEqual(expect.stringMatching(/in force on this server only.*--from=cluster=eu --to=cluster=us/))
  await (outcome === 'corrected' ? reloadLabels(server.system, eu) : confirmRename(server.system, eu))
  await server.scrape(0.5)
  expect(await owners(server)).toEqual([outcome === 'corrected' ? 'cluster=eu' : 'cluster=us'])
  expect((await server.problems()).join()).not.toContain('in force on this server only')
})
