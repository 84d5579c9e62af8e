// Random imports, deletions, outages, joins and drains, after which every replica must equal a plain Map. RUNS=… runs
// as many seeds as it says, from SEED=… on; LONG=1 sixty.
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { isLong } from '../support/long-tests.ts'

const runs = Number(process.env['RUNS'] ?? (isLong ? 60 : 2))
/** Seeds 22 and 23 have a replica that misses an import. */
const first = Number(process.env['SEED'] ?? (isLong ? 1 : 22))
/** Longer than the tolerance for differing clocks, within which a deletion and an import have no defined order. */
const apartSeconds = 12

async function live(seed: number) {
  const rng = seededRng(seed)
  const pick = (list) => list[rng.below(list.length)]
  const hive = await new StoredHive(seed, { shards: pick([1, 2]) }).start('a', 'b', 'c')
  const { world } = hive
  onTestFinished(() => world.end())
  await hive.write(1)

  const members = new Set('abc')
  const draining = new Set<string>()
  const spares = ['d', 'e', 'f']
  const outages = new Map<string, 'crash' | 'cut'>()
  const history: string[] = []
  const reachable = () => [...members].filter((name) => !outages.has(name) && world.node(name) !== null)
  const staying = () => reachable().filter((name) => !draining.has(name))

  function setCut(name: string, isCut: boolean) {
    world.nats.setCutOff(name, isCut)
    for (const other of 'abcdef') {
      const isApart = isCut || outages.get(other) === 'cut'
      if (other === name) continue
      world.network.setPartitioned(name, other, isApart)
      world.network.setPartitioned(other, name, isApart)
    }
  }

  function endOutage(name: string) {
    if (outages.get(name) === 'cut') setCut(name, false)
    else world.startNode(name)
    outages.delete(name)
  }

  function stopDrained() {
    for (const { name, state } of world.node(staying()[0])?.membership.table.nodes ?? [])
      if (state === 'left' && members.delete(name)) {
        history.push(`${name} has left`)
        outages.delete(name)
        world.destroy(name)
      }
  }

  let imports = 0
  async function importOn(name: string) {
    // The first number is in the time of the head, which the comparison of replicas does not cover. Blocks are half
    // a window apart, so that they overlap
    const window = pick([-1, 3]) - imports++ / 2
    history.push(`import ${window} on ${name}`)
    await world.run(world.restartNode(name, () => hive.backfill(name, window)))
    await hive.wait(pick([1, 2, 10]))
  }

  async function drain(name: string) {
    if (members.size - draining.size < 3 || staying().length < 2 || !staying().includes(name)) return
    history.push(`drain ${name}`)
    const { membership } = world.node(name)
    await world.run(membership.drain(membership.number))
    draining.add(name)
    await hive.wait(pick([2, 75, 75]))
  }

  const events = {
    import: () => importOn(pick(staying())),
    async importAndDrain() {
      const name = pick(staying())
      await importOn(name)
      await drain(name)
    },
    drain: () => drain(pick(staying())),
    async delete() {
      await hive.wait(apartSeconds)
      const [id, name] = [`${rng.below(8)}`, pick(staying())]
      history.push(`delete ${id} on ${name}`)
      await hive.delete(id, 0, hive.nextMs + 20 * windowMs, world.node(name))
      await hive.wait(apartSeconds)
    },
    outage() {
      if (staying().length < 2 || outages.size > 1) return
      const [name, kind] = [pick(staying()), pick(['crash', 'cut'])]
      history.push(`${kind} ${name}`)
      outages.set(name, kind)
      if (kind === 'cut') setCut(name, true)
      else world.crash(name)
    },
    recover() {
      if (outages.size === 0) return
      const name = pick([...outages.keys()])
      history.push(`recover ${name}`)
      endOutage(name)
    },
    join() {
      const name = spares.shift()
      if (name === undefined) return
      history.push(`join ${name}`)
      members.add(name)
      world.startNode(name)
    },
  }
  for (let step = 0; step < 9; step++) {
    const event = step === 0 ? 'outage' : pick([...Object.keys(events), 'importAndDrain'])
    await events[event]()
    await hive.wait(pick([1, 3, 8]))
    stopDrained()
  }

  for (const name of outages.keys()) endOutage(name)
  await hive.wait(15)
  const story = () => history.join(', ')
  expect(await hive.settle().catch(String), story()).toBeUndefined()
  stopDrained()
  await hive.wait(30)
  expect([hive.losses, await hive.readReplicas()], story()).toMatchObject([
    [],
    [0, 1].map(() => ({ missing: 0, wrong: 0 })),
  ])
  expect(world.log.filter((line) => /BUG|Actor failed|worker ended/.test(line))).toEqual([])
}

it.each(Array.from({ length: runs }, (_, i) => first + i))('ends with complete replicas: seed %i', live, 60_000)
