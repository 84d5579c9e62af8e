// The contracts of Bus, SharedLog and Table against a real nats-server.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { NatsHive } from '../../cluster/nats/hive.ts'
import type { AppendOutcome, LogReadFailure } from '../../cluster/ports.ts'
import { hiveNames } from '../../cluster/nats/names.ts'
import { responseBytesMax } from '../../cluster/nats/response-parts.ts'
import { simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats, type NatsServers } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import { busConformance } from './bus.ts'
import { logConformance } from './log.ts'
import { sharedLogConformance } from './shared-log.ts'
import { tableConformance } from './table.ts'

const servers = Number(process.env['NATS_SERVERS'] ?? 1)

describe.skipIf(natsMissing !== '')(`nats-server${natsMissing === '' ? '' : ` (${natsMissing})`}`, () => {
  let nats: NatsServers
  beforeAll(async () => {
    nats = await startNats({ servers })
  })
  afterAll(() => nats?.close())

  const two = async (): Promise<[NatsHive, NatsHive]> => {
    const hive = newHive()
    return [await natsNode(nats, hive), await natsNode(nats, hive)]
  }
  const settled = async (nodes: readonly NatsHive[]): Promise<void> => {
    for (let i = 0; i < 2; i++) {
      for (const { link } of nodes) await link.connection!.flush()
      await sleep(3)
    }
  }
  const closed = async (nodes: readonly NatsHive[]): Promise<void> => {
    await Promise.all(nodes.map((node) => node.close()))
  }

  busConformance('NATS', async () => {
    const nodes = await two()
    return {
      a: nodes[0].bus,
      b: nodes[1].bus,
      settle: () => settled(nodes),
      run: (promise) => promise,
      close: () => closed(nodes),
    }
  })

  it('NATS: reads of the table replace its polls, until one shows an unannounced change', async () => {
    const hive = newHive()
    const writer = await natsNode(nats, hive)
    await writer.table.write(Uint8Array.of(1), 0)
    await settled([writer])

    const clock = simulatedClock(0)
    const reader = await natsNode(nats, hive, { clock })
    const { table, link } = reader
    onTestFinished(() => closed([writer, reader]))
    const seen = []
    table.watch(({ value }) => seen.push(value[0]))
    await until('the watcher has the table', () => seen.length > 0)

    const requests = vi.spyOn(link, 'request')
    const readThreeTimes = async (): Promise<void> => {
      for (let i = 0; i < 3; i++) {
        await table.read()
        await clock.advance(3_000)
      }
    }
    await readThreeTimes()
    expect(requests).toHaveBeenCalledTimes(3)

    await writer.link.store(hiveNames(hive).tableSubject, Uint8Array.of(2))
    await readThreeTimes()
    await expect.poll(() => seen).toEqual([1, 2])
  })

  it('NATS: responses may be larger than a message, up to a limit', async () => {
    const [a, b] = await two()
    const textOf = (length: number): string => `${length} `.repeat(length / 4).slice(0, length)
    const respond = async (lengths, reply): Promise<void> => {
      for (const length of lengths) {
        reply.send({ body: textOf(length) })
        await reply.room()
      }
      reply.end()
    }
    b.bus.subscribe('texts', ({ body }, reply) => void respond(body, reply))
    await settled([a, b])
    const payload = a.link.payloadBytesMax
    // The largest fills the window of flow control, so the last one arrives only if parts are acknowledged
    const lengths = [payload - 200, payload, 10, 2 * payload + 1, responseBytesMax - 200, 20]
    const received = await Array.fromAsync(a.bus.stream('texts', { body: lengths }, 60_000))
    expect(received.map(({ body }, i) => body === textOf(lengths[i]))).toEqual(lengths.map(() => true))
    expect((await a.bus.request('texts', { body: [payload] }, 60_000)).body === textOf(payload)).toBe(true)
    await expect(a.bus.request('texts', { body: [responseBytesMax] }, 60_000)).rejects.toMatchObject({
      code: 'TOO_LARGE',
    })
    await closed([a, b])
  })

  tableConformance('NATS', async () => {
    const nodes = await two()
    return {
      a: nodes[0].table,
      b: nodes[1].table,
      settle: () => settled(nodes),
      run: (promise) => promise,
      close: () => closed(nodes),
    }
  })

  it('NATS: how far remote write has come with each shard is a value of its own, which one of several writers changes', async () => {
    const [a, b] = await two()
    expect(await a.sent(1).read()).toBeNull()
    const outcomes = await Promise.all([a, b, a, b].map((node, i) => node.sent(1).write(Uint8Array.of(i), 0)))
    expect(outcomes.filter((version) => version !== null)).toHaveLength(1)
    const [version] = outcomes.filter((one) => one !== null)
    await b.sent(2).write(Uint8Array.of(9), 0)
    expect((await a.sent(1).read())!.version).toBe(version)
    expect(await b.sent(1).write(Uint8Array.of(7), version)).toBeGreaterThan(version)
    expect((await a.sent(1).read())!.value).toEqual(Uint8Array.of(7))
    expect((await a.sent(2).read())!.value).toEqual(Uint8Array.of(9))
    await closed([a, b])
  })

  it('NATS: a table that the servers have lost is written and told anew', async () => {
    const hive = newHive()
    const { table, link, close } = await natsNode(nats, hive)
    const seen: string[] = []
    table.watch(({ value, version }) => seen.push(`${version}: ${value[0]}`))
    expect(await table.write(Uint8Array.of(1), 0)).toBe(1)
    await until('the value is told', () => seen.length === 1)
    await link.manager.streams.delete(hiveNames(hive).tableStream)
    expect(await table.read()).toBeNull()
    expect(await until('it is written', () => table.write(Uint8Array.of(2), 0))).toBe(1)
    await until('the value is told', () => seen.length === 2)
    expect(seen).toEqual(['1: 1', '1: 2'])
    await close()
  })

  logConformance('NATS', async () => {
    const hive = newHive()
    const node = await natsNode(nats, hive)
    return {
      log: node.log,
      trimDrops: true,
      reopen: async () => (await node.close(), (await natsNode(nats, hive)).log),
    }
  })

  it('NATS: an existing stream gets a changed size limit, unless that would delete records', async () => {
    const hive = newHive()
    let sequence = 0
    const appendWith = async (streamBytesMax: number | null) => {
      const { log, link, close } = await natsNode(nats, hive, { streamBytesMax })
      await log.append(1, new Uint8Array(90_000), { publisher: 1, sequence: ++sequence })
      const { config, state } = await link.manager.streams.info(hiveNames(hive).logStream(1))
      await close()
      return [config.max_bytes, state.messages]
    }
    expect(await appendWith(null)).toEqual([-1, 1])
    expect(await appendWith(1_000_000)).toEqual([1_000_000, 2])
    expect(await appendWith(100_000)).toEqual([1_000_000, 3])
    expect(await appendWith(2_000_000)).toEqual([2_000_000, 4])
    // more than the server has
    expect(await appendWith(2 ** 40)).toEqual([2_000_000, 5])
  })

  it('NATS: the usage of a log follows the limit of its stream, and a full server', async () => {
    const appendAndMeasure = async ({ log }, shard: number, bytes: number) => {
      await log.append(shard, new Uint8Array(bytes), { publisher: 1, sequence: 1 })
      return log.usage(shard)
    }
    const unlimited = await natsNode(nats, newHive())
    onTestFinished(unlimited.close)
    expect(await appendAndMeasure(unlimited, 1, 90_000)).toEqual({ bytes: expect.closeTo(90_000, -3), usedShare: 0 })
    unlimited.link.fullStorage.noteRejection('insufficient resources')
    expect((await unlimited.log.usage(1)).usedShare).toBe(1)

    const limited = await natsNode(nats, newHive(), { streamBytesMax: 1_000_000 })
    onTestFinished(limited.close)
    expect((await appendAndMeasure(limited, 1, 90_000)).usedShare).toBeCloseTo(0.09)
  })

  it('NATS: a full stream refuses records until it is trimmed; a deleted one is made anew, and takes none in their places', async () => {
    const hive = newHive()
    const { log, link, close } = await natsNode(nats, hive, { streamBytesMax: 1_000_000 })
    const append = (sequence: number): Promise<AppendOutcome> =>
      log.append(1, new Uint8Array(90_000), { publisher: 1, sequence })
    let taken = 0
    let outcome = await append(1)
    for (; outcome.kind === 'ok'; outcome = await append(taken + 1)) taken = outcome.offset
    expect([taken, outcome]).toEqual([11, { kind: 'full', why: expect.stringContaining('maximum bytes exceeded') }])
    await log.trim(1, 6)
    expect(await append(12)).toEqual({ kind: 'ok', offset: 12 })

    const failures: LogReadFailure[] = []
    const seen: number[] = []
    log.follow(
      1,
      12,
      ({ offset }) => seen.push(offset),
      (why) => failures.push(why),
    )
    await until('the follower is level', () => seen.length === 1)
    await link.manager.streams.delete(hiveNames(hive).logStream(1))
    await until('the stream is there again', async () => (await append(13)).kind === 'ambiguous')
    await until('the follower hears', () => failures.length > 0, 20_000)
    expect(failures[0]!.kind).toBe('regressed')
    await log.restart(1, 13)
    const { offset } = await until('the log goes on', async () => {
      const next = await append(13)
      return next.kind === 'ok' ? next : null
    })
    expect(offset).toBe(13)
    await close()
  })

  sharedLogConformance('NATS', async () => {
    const nodes = await two()
    const { link } = nodes[0]
    return {
      a: nodes[0].log,
      b: nodes[1].log,
      // The stream as it was before its newest records came, and connections that broke with the servers.
      async loseEnd(shard, records) {
        const { streams } = link.manager
        const name = hiveNames(link.options.hive).logStream(shard)
        const { config, state } = await streams.info(name)
        const kept = await Promise.all(
          Array.from(
            { length: state.last_seq - records },
            async (_, i) => (await streams.getMessage(name, { seq: i + 1 }))!.data,
          ),
        )
        await streams.delete(name)
        await streams.add(config)
        for (const data of kept) await link.connection!.request(config.subjects[0]!, data)
        await Promise.all(
          nodes.map(async ({ link: one }) => {
            const back = new Promise<void>((resolve) => one.onConnectionChange((connected) => connected && resolve()))
            await one.connection!.reconnect()
            await back
          }),
        )
      },
      close: () => closed(nodes),
    }
  })
})
