import { expect, it } from 'vitest'
import { seededRng } from '../../../src/base/rng.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'
import { channels } from '../../../protocols/bus/control.ts'
import { requestEveryone } from '../../../src/server/hive/request-everyone.ts'

it('status pages show the targets and groups of all nodes, each once, and go on without an unresponsive one', async () => {
  const clock = simulatedClock(1e12)
  const nats = simulatedNats(clock, seededRng(1))
  const warnings = []
  const logger = { ...silentLogger, warn: (fields) => void warnings.push(fields.node) }
  const target = (url, lastScrapeMs) => ({ scrapePool: 'p', scrapeUrl: url, labels: ['instance', url], lastScrapeMs })
  const nodes = [1, 2, 3].map((number) => ({ number, name: `n${number}`, state: 'member' }))
  const open = (number) => {
    const answers = {
      [channels.activeTargets.name]: [target(`http://${number}`, 1), target('http://moving', number), ...(number === 2 ? many : [])],
      [channels.ruleGroups.name]: [
        { file: `/home${number}/f`, name: `g${4 - number}`, lastEvaluationMs: 1 },
        { file: `/home${number}/a/f`, name: 'moving', lastEvaluationMs: number },
        { file: `/home${number}/b/f`, name: 'moving', lastEvaluationMs: 4 - number },
      ],
      [channels.scrapePools.name]: ['p'],
    }
    const membership = { number, table: { nodes }, isAlive: () => true }
    return requestEveryone({ bus: nats.connect(`n${number}`).bus, membership, request: async ({ name }) => answers[name], logger })
  }
  const many = Array.from({ length: 1000 }, (_, i) => target(`http://many/${i}`, 1))
  const [one, , three] = [open(1), open(2), open(3)]
  const asked = async (question) => {
    const answer = one.request(question, null)
    await clock.advance(20_000)
    return answer
  }
  const targets = await asked(channels.activeTargets)
  expect(targets).toHaveLength(1004)
  expect(targets.find(({ scrapeUrl }) => scrapeUrl === 'http://moving').lastScrapeMs).toBe(3)
  // of two nodes that have a group for a moment, the one that has evaluated it last is believed, wherever its files lie
  const groups = (await asked(channels.ruleGroups)).map(({ file, name }) => `${file} ${name}`)
  expect(groups).toEqual(['/home1/b/f moving', '/home1/f g3', '/home2/f g2', '/home3/a/f moving', '/home3/f g1'])
  expect(await asked(channels.scrapePools)).toEqual(['p'])
  three.close()
  expect(await asked(channels.ruleGroups)).toHaveLength(4)
  expect(warnings).toEqual(['n3'])
})
