// Situations that once broke a promise, as scripts (test/README.md#scripts). RUNS=… runs each with that many seeds;
// LONG=1 with ten. Without either, only every fourth script of a file is run.
import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { liveHive } from '../../src/simulation/hive-life.ts'
import { mistakes } from '../../src/simulation/mistakes.ts'
import { planOf } from '../../src/simulation/plan.ts'
import { parseScript, parseScripts, printScript } from '../../src/simulation/script.ts'
import { isLong } from '../support/long-tests.ts'

const runs = Number(process.env['RUNS'] ?? (isLong ? 10 : 1))
const runsAll = isLong || process.env['RUNS'] !== undefined
const folder = new URL('scripts/', import.meta.url)
const brokenBy = async (plan, mistake?) =>
  (await liveHive(plan, mistake)).violations.map(({ description }) => description)

describe.each(readdirSync(folder))('%s', (file) => {
  for (const [i, { title, plan }] of parseScripts(readFileSync(new URL(file, folder), 'utf8')).entries())
    it.runIf(runsAll || i % 4 === 0)(title, { timeout: 300_000 * runs }, async () => {
      for (let seed = 1; seed <= runs; seed++) expect(await brokenBy({ ...plan, seed }), `seed ${seed}`).toEqual([])
    })
})

describe('the language', () => {
  it('reports expectations that are not met', async () => {
    const script = `start a b c
      expect a warns; expect members a b; expect pages of h0: firing; advance 1s
      crash a b; advance 1s; expect c answers in full; expect a answers in full; advance 10s; crash c; advance 6s; expect writes succeed
      start a b; start c; advance 15s`
    expect((await brokenBy(parseScript(script))).map((line) => line.replace(/client .*/, 'client …'))).toEqual([
      'expect a warns, at 15: found complete',
      'expect members a b, at 15: found a b c',
      'expect pages of h0: firing, at 15: found none',
      'expect c answers in full, at 17: found partial',
      'expect a answers in full, at 17: found not running',
      'expect writes succeed, at 33: no recent ack for client …',
    ])
  })

  it('reports an expectation that cannot be checked', async () => {
    const broken = await brokenBy(parseScript('start a; crash a; expect rules run; advance 1s; start a; advance 12s'))
    expect(broken).toContain('expect rules run, at 15: no node is running')
  })

  it('checks the promises without being asked', async () => {
    expect(await brokenBy(parseScript('start a b c; advance 10s'), mistakes['queries read both copies'])).not.toEqual(
      [],
    )
  })

  it('reads the plans that it prints', () => {
    const timesOf = ({ faults, outages, endMs }) => [
      faults.map(({ kind, atMs }) => [kind, atMs]),
      outages.toSorted((a, b) => a.fromMs - b.fromMs),
      endMs,
    ]
    for (let seed = 1; seed <= 200; seed++)
      expect(timesOf(parseScript(printScript(planOf(seed))))).toEqual(timesOf(planOf(seed)))
  })

  it.each([
    ['', 'the script is empty'],
    ['crash a', 'line 1: cannot read "crash a": a script begins like "start a b c"'],
    ['start a b c\nresume a', 'line 2: cannot read "resume a": it neither begins a fault nor ends one that has begun'],
    ['start a b c; crash a', 'the script lacks "start a"'],
    ['start a b c; advance soon', 'not a valid duration'],
    ['start a b c; crash a for=5s', 'unknown option "for"'],
    ['start a b c; crash x', 'there is no node x'],
    ['start a b c; stall the stream of shard 4', 'there is no shard 4'],
    ['start a b c shards=3', 'a power of two'],
    ['start a b c replicas=4', 'replicas must be 1, 2 or 3'],
    ['start a b c blocks=0s', 'must be above 0'],
    ['# one\nstart a b c\n=== two\nstart a b', 'line 2: a script must follow'],
  ])('refuses %j', (text, message) => expect(() => parseScripts(text)).toThrow(message))
})
