// `run.ts NAME ROUNDS` runs one soak, and prints what the program holds after 30 % of the rounds, and after all.
import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryDirectory } from '../processes.ts'
import { Site } from './site.ts'
import { soaks } from './soaks.ts'

/** Until then, code is compiled, and caches and the allocator's arenas grow. */
const warmUpShare = 0.3
const stalledMsMax = 60_000

const [name, roundsText] = process.argv.slice(2)
const directory = temporaryDirectory()
const site = new Site(directory.path)

async function readAfter(countRounds: () => Promise<number> | number, wantedRounds: number) {
  let rounds = 0
  let progressMs = performance.now()
  while (rounds < wantedRounds) {
    await sleep(500)
    const counted = await countRounds()
    if (counted > rounds) progressMs = performance.now()
    if (performance.now() - progressMs > stalledMsMax) throw new Error(`no progress after ${rounds} rounds`)
    rounds = counted
  }
  return { ...(await site.read()), rounds: await countRounds() }
}

try {
  const countRounds = await soaks.get(name!)!(site)
  const early = await readAfter(countRounds, Number(roundsText) * warmUpShare)
  const late = await readAfter(countRounds, early.rounds + Number(roundsText) * (1 - warmUpShare))
  console.log(`readings ${JSON.stringify({ early, late })}`)
} catch (thrown) {
  console.log(thrown, site.log.slice(-2_000))
  process.exitCode = 1
} finally {
  await site.stop()
  directory.remove()
  // The mocks end with the process
  process.exit()
}
