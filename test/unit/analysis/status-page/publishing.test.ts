import { expect, it } from 'vitest'
import { directoryFolder } from '../../../../src/analysis/status-page/publishing/directory.ts'
import { Ownership } from '../../../../src/analysis/status-page/publishing/ownership.ts'
import { Publisher } from '../../../../src/analysis/status-page/publishing/publisher.ts'
import { StoredPage } from '../../../../src/analysis/status-page/publishing/stored-page.ts'
import { openStatusPageRecords } from '../../../../src/analysis/status-page/records.ts'
import { utf8Bytes, utf8Text } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../../src/core/ports/simulated/random.ts'
import { healthyStatus } from '../../../support/availability/status-page.ts'

const pageNames = ['.promhive-status-page', 'feed.atom', 'index.html', 'shop.svg', 'status.json']

/** Its nodes share one disk, on which /bucket stands for the bucket. */
function newWorld() {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(simulatedRandom(1))
  const recordsIn = (data) => openStatusPageRecords(data, { clock, disk, logger: silentLogger })
  const ownRecords = recordsIn('/data')
  let ids = 0
  const world = {
    clock,
    disk,
    destinations: { listen: '', directory: '/www', bucket: false },
    services: [{ id: 'shop', name: 'Shop', state: 'up', history: null }],
    /** The data directories of the servers on which the page is off. */
    turnedOff: [] as string[],
    liveNodes: [] as number[],
    failingNodes: [] as number[],
    /** The node and the time of each write of status.json. */
    writes: [] as [node: number, ms: number][],
    json: (directory = '/www') => JSON.parse(utf8Text(disk.read(`${directory}/status.json`))),
    /** A server on another data directory is a copy, and has it as its title. */
    async start(node = 0, data = '') {
      const { nodes, marks } = data === '' ? ownRecords : recordsIn(data)
      const open = async (kind, address) => {
        const folder = directoryFolder(disk, kind === 'bucket' ? '/bucket' : address, String(node))
        const write = async (file) => {
          if (world.failingNodes.includes(node)) throw new Error('refused')
          if (file.name === 'status.json') world.writes.push([node, clock.nowMs()])
          await folder.write(file)
        }
        const ownership = new Ownership(kind, address, { records: marks, node, clock, newId: () => `mark${ids++}` })
        return new StoredPage({ ...folder, write }, ownership, clock)
      }
      const publisher = new Publisher({
        open,
        nodes,
        clock,
        logger: silentLogger,
        onResult() {},
        observe: async () => ({
          ...base,
          title: data,
          checkedMs: clock.nowMs(),
          expiresMs: clock.nowMs() + 300_000,
          services: world.services,
        }),
        destinations: () => (world.turnedOff.includes(data) ? {} : world.destinations),
        standing: () => ({
          node,
          isMember: true,
          isInMinority: false,
          liveNodes: world.liveNodes.filter((other) => other !== node),
        }),
      })
      await publisher.refresh()
      return publisher
    },
  }
  const base = { ...healthyStatus(clock.nowMs()), timezone: 'UTC' }
  return world
}

it('publishes each change, at least every minute, and no state after a stop', async () => {
  const world = newWorld()
  const publisher = await world.start()
  await world.clock.advance(130_000)
  expect(world.writes.map(([, ms]) => ms - 1e12)).toEqual([0, 50_000, 100_000])

  world.services = [{ ...world.services[0], state: 'down' }]
  await world.clock.advance(10_000)
  expect(world.json().state).toBe('down')
  await publisher.stop()
  expect(world.json().state).toBe('unknown')
})

it('removes its own files and no others, also if it was down when the page was turned off', async () => {
  const world = newWorld()
  const publisher = await world.start()
  expect(world.disk.list('/www')).toEqual(pageNames)
  for (const name of ['logo.svg', 'api.svg']) world.disk.write(`/www/${name}`, utf8Bytes('theirs'))

  world.services = [{ ...world.services[0], id: 'api' }]
  await publisher.refresh()
  expect(world.disk.exists('/www/shop.svg')).toBe(false)
  expect(publisher.used[0].problem).toContain("api.svg is somebody else's file")

  await publisher.stop()
  world.destinations = { ...world.destinations, directory: '' }
  expect((await world.start()).used).toEqual([])
  expect(world.disk.list('/www')).toEqual(['api.svg', 'logo.svg'])
  expect(utf8Text(world.disk.read('/www/api.svg'))).toBe('theirs')
})

it('writes deleted files again, even those that have not changed', async () => {
  const world = newWorld()
  await world.start()
  for (const name of pageNames.slice(1)) world.disk.remove(`/www/${name}`)
  await world.clock.advance(60_000)
  expect(world.disk.list('/www')).toEqual(pageNames)
})

it('a directory with other files is refused, and the page stays where it was', async () => {
  const world = newWorld()
  const publisher = await world.start()
  world.disk.makeDirectory('/site')
  world.disk.write('/site/index.html', utf8Bytes('theirs'))
  await expect(publisher.tryAndSave({ directory: '/site' }, expect.unreachable)).rejects.toThrow('it has other files')
  expect([world.disk.list('/site'), world.disk.list('/www')]).toEqual([['index.html'], pageNames])
})

it('one node writes the bucket, and the next takes over while it fails', async () => {
  const world = newWorld()
  world.destinations = { listen: '', directory: '', bucket: true }
  world.liveNodes = [1, 2, 3]
  const publishers = [await world.start(1), await world.start(2), await world.start(3)]
  const writersAfter = async (change) => {
    await change()
    await world.clock.advance(70_000)
    world.writes = []
    await world.clock.advance(60_000)
    return [...new Set(world.writes.map(([node]) => node))]
  }
  expect(await writersAfter(() => {})).toEqual([1])
  expect(await writersAfter(() => (world.failingNodes = [1]))).toEqual([2])
  expect(publishers[0].used[0].problem).toBe('refused')
  expect(await writersAfter(() => (world.failingNodes = []))).toEqual([1])

  await publishers[0].stop()
  expect(world.json('/bucket').state).toBe('up')
  expect(await writersAfter(() => (world.liveNodes = [2, 3]))).toEqual([2])
})

it("a restored copy neither replaces nor removes the original's page, and does not take its place", async () => {
  const world = newWorld()
  const original = await world.start()
  const copy = await world.start(0, '/restored')
  expect(copy.used[0].problem).toContain('run `promhive status-page publish --directory=/www`')
  await expect(copy.tryAndSave({ directory: '/www' }, expect.unreachable)).rejects.toThrow('crashed, wait 300 s')
  await copy.stop()

  world.turnedOff = ['/staging']
  world.disk.makeDirectory('/staging/promhive')
  const nodesFile = 'promhive/status-page-nodes.json'
  world.disk.write(`/staging/${nodesFile}`, world.disk.read(`/restored/${nodesFile}`))
  expect((await world.start(0, '/staging')).used).toEqual([])
  expect(world.json()).toMatchObject({ title: '', state: 'up' })

  world.turnedOff = ['']
  await original.refresh()
  await world.start(0, '/restored')
  expect(world.disk.list('/www')).toEqual([])
})

it('a restored server takes over on request, and the original then stays away', async () => {
  const world = newWorld()
  await (await world.start()).stop()
  const restored = await world.start(0, '/restored')
  await restored.tryAndSave({ directory: '/www' }, () => {})
  await restored.refresh()
  expect((await world.start()).used[0].problem).toContain('another server has published there')
  expect(world.json()).toMatchObject({ title: '/restored', state: 'up' })
})

it('a copy of the whole disk soon stops, and a restart with a full disk keeps the page', async () => {
  const world = newWorld()
  const original = await world.start(0, '/original')
  await world.clock.advance(200_000)
  world.disk.makeDirectory('/clone/promhive')
  const marksFile = 'promhive/status-page-marks.json'
  world.disk.write(`/clone/${marksFile}`, world.disk.read(`/original/${marksFile}`))
  const clone = await world.start(0, '/clone')
  await world.clock.advance(200_000)
  expect([original, clone].map(({ used }) => used[0].problem !== '')).toEqual([false, true])
  expect(world.json().title).toBe('/original')

  const rename = world.disk.rename.bind(world.disk)
  world.disk.rename = (from, to) => (to.startsWith('/original/') ? expect.unreachable('full') : rename(from, to))
  await world.clock.advance(200_000)
  await original.stop()
  expect((await world.start(0, '/original')).used[0].problem).toBe('')
})
