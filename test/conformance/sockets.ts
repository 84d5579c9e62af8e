import { describe, expect, it } from 'vitest'
import type { Clock } from '../../src/core/ports/clock.ts'
import { withDeadline, type Sockets, type Stream } from '../../src/core/ports/sockets.ts'

export type SocketWorld = Readonly<{
  sockets: Sockets
  /** An address of this machine, and a port nobody listens on. */
  host: string
  deadPort: number
  clock: Clock
  /** Lets time pass until the promise settles. */
  run: <T>(promise: Promise<T>) => Promise<T>
}>

const bytes = (text: string): Uint8Array => Buffer.from(text)

async function readAll(stream: Stream): Promise<string> {
  let text = ''
  for (let part = await stream.read(); part !== null; part = await stream.read()) text += Buffer.from(part).toString()
  return text
}

export function socketsConformance(name: string, open: () => SocketWorld): void {
  describe(`${name}: sockets`, () => {
    it('a stream carries bytes in order, both ways, and its end', async () => {
      const { sockets, host, run } = open()
      const heard: Promise<string>[] = []
      const listener = await sockets.listen({ host, port: 0 }, (stream) => {
        heard.push(
          readAll(stream).then(async (text) => (await stream.write(bytes(`heard ${text.length}`)), stream.end(), text)),
        )
      })
      const stream = await run(sockets.connect({ ...listener.address, timeoutMs: 1000 }))
      expect(stream.remote).toEqual(listener.address)
      expect(stream.secure).toBe(false)
      for (let i = 0; i < 50; i++) await stream.write(bytes(`${i},`.repeat(1000)))
      stream.end()
      const sent = Array.from({ length: 50 }, (_, i) => `${i},`.repeat(1000)).join('')
      expect(await run(readAll(stream))).toBe(`heard ${sent.length}`)
      expect(await heard[0]).toBe(sent)
      stream.close()
      await run(listener.close())
    })

    it('where nobody listens it says so', async () => {
      const { sockets, host, deadPort, run } = open()
      await expect(run(sockets.connect({ host, port: deadPort, timeoutMs: 1000 }))).rejects.toMatchObject({
        code: 'UNAVAILABLE',
        message: `dial tcp ${host}:${deadPort}: connect: connection refused`,
      })
      await expect(run(sockets.connect({ host: 'a..b', port: 1, timeoutMs: 1000 }))).rejects.toMatchObject({
        code: 'UNAVAILABLE',
        message: 'dial tcp: lookup a..b: no such host',
      })
    })

    it('a stream that is closed rejects what waits for it; the other side sees its end', async () => {
      const { sockets, host, clock, run } = open()
      const accepted: Stream[] = []
      const listener = await sockets.listen({ host, port: 0 }, (stream) => void accepted.push(stream))
      const stream = await run(sockets.connect({ ...listener.address, timeoutMs: 1000 }))
      const waiting = expect(stream.read()).rejects.toMatchObject({
        code: 'UNAVAILABLE',
        message: 'use of closed network connection',
      })
      stream.close()
      stream.close()
      await waiting
      await expect(stream.read()).rejects.toThrow()
      await run(clock.sleep(20))
      expect(await run(accepted[0]!.read())).toBe(null)
      accepted[0]!.close()
      await run(listener.close())
    })

    it('a deadline ends what takes too long', async () => {
      const { sockets, host, clock, run } = open()
      const accepted: Stream[] = []
      const listener = await sockets.listen({ host, port: 0 }, (stream) => void accepted.push(stream))
      const stream = await run(sockets.connect({ ...listener.address, timeoutMs: 1000 }))
      await expect(run(withDeadline(clock, stream, 30, stream.read()))).rejects.toMatchObject({
        code: 'QUERY_TIMEOUT',
        message: 'i/o timeout',
      })
      for (const other of accepted) other.close()
      await run(listener.close())
    })

    it('datagrams come as they were sent, with the sender', async () => {
      const { sockets, host, run } = open()
      const heard: string[] = []
      let done = (): void => {}
      const all = new Promise<void>((resolve) => (done = resolve))
      const a = await sockets.datagrams({ host, port: 0 }, () => {})
      const b = await sockets.datagrams({ host, port: 0 }, (packet, from) => {
        heard.push(`${Buffer.from(packet).toString()} from ${from.host}:${from.port}`)
        if (heard.length === 2) done()
      })
      const buffer = bytes('one')
      a.send(buffer, b.address)
      a.send(bytes('two'), b.address)
      a.send(bytes('nobody'), { host, port: 1 })
      await run(all)
      expect(heard.sort()).toEqual(['one', 'two'].map((text) => `${text} from ${host}:${a.address.port}`))
      await Promise.all([a.close(), b.close(), b.close()])
      a.send(bytes('late'), b.address)
    })

    it('a port is taken once', async () => {
      const { sockets, host, run } = open()
      const listener = await sockets.listen({ host, port: 0 }, () => {})
      await expect(sockets.listen(listener.address, () => {})).rejects.toMatchObject({
        code: 'UNAVAILABLE',
        message: /address already in use/,
      })
      // streams and datagrams have ports of their own
      const packets = await sockets.datagrams(listener.address, () => {})
      await expect(sockets.datagrams(packets.address, () => {})).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      await run(Promise.all([listener.close(), packets.close()]))
    })

    it('looks up addresses', async () => {
      const { sockets, host } = open()
      for (const address of sockets.ownAddresses()) expect(await sockets.lookUp(address)).toEqual([address])
      expect(await sockets.lookUp(host)).toEqual([host])
      expect(await sockets.lookUp('localhost')).toContain('127.0.0.1')
      expect(await sockets.lookUp('a..b')).toEqual([])
    })
  })
}
