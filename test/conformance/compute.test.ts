import { expect, it } from 'vitest'
import { nodeCompute } from '../../src/core/ports/node/compute.ts'
import { simulatedCompute } from '../../src/core/ports/simulated/compute.ts'
import { computeConformance, echo } from './compute.ts'

computeConformance('worker threads', () => nodeCompute())
computeConformance('inline', () => simulatedCompute())

it('worker threads: a worker that dies is reported with its error', async () => {
  const compute = nodeCompute({ resourceLimits: { maxOldGenerationSizeMb: 64 } })
  const why = await new Promise<string>((resolve, reject) => {
    compute.start(echo, 1, resolve).then((worker) => worker.send('die'), reject)
  })
  expect(why).toContain('told to die')
})

it('inline: a worker can be killed', async () => {
  const compute = simulatedCompute()
  const exits: string[] = []
  const worker = await compute.start(echo, 1, (why) => exits.push(why))
  const seen: unknown[] = []
  worker.onMessage((message) => seen.push(message))
  worker.send('lost')
  compute.kill(worker.id, 'out of memory')
  await new Promise((resolve) => setTimeout(resolve, 5))
  expect([exits, seen]).toEqual([['out of memory'], []])
})
