// Answers that are packed, by the real HTTP client.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { defaultHttpClientOptions } from '../../../src/core/model/http-options.ts'
import { BodyBuffer } from '../../../src/core/ports/body-buffer.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { decompressZstd } from '../../../src/core/ports/node/http/zstd.ts'

it.each([
  ['gzip', gzipSync],
  ['zstd', zstdCompressSync],
])('unpacks %s, and survives a bomb', async (encoding, pack) => {
  const bodies: Readonly<Record<string, Uint8Array>> = {
    '/good': pack('good '.repeat(1000)),
    '/frames': Buffer.concat([pack('a'.repeat(200_000)), pack(''), pack('b'.repeat(65_536)), pack('c')]),
    '/broken': Buffer.from('no such format'),
    '/bomb': pack(Buffer.alloc(64 << 20)),
  }
  const server = createServer((request, response) => {
    response.writeHead(200, { 'content-encoding': encoding }).end(bodies[request.url!])
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const client = nodeHttp({ environment: {}, userAgent: 'promhive-test' }).client(defaultHttpClientOptions)
  const get = async (path: string, more = {}): Promise<string> => {
    const answer = await client.request({
      method: 'GET',
      url: `http://127.0.0.1:${port}${path}`,
      timeoutMs: 10_000,
      bodyBytesMax: 1 << 20,
      ...more,
    })
    return Buffer.from(answer.body).toString()
  }
  try {
    expect(await get('/good')).toBe('good '.repeat(1000))
    expect(await get('/frames')).toBe(`${'a'.repeat(200_000)}${'b'.repeat(65_536)}c`)
    await expect(get('/broken')).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringContaining(`${encoding}: `) as string,
    })
    await expect(get('/bomb')).rejects.toMatchObject({ code: 'TOO_LARGE' })
    // Decompression ends when the buffer accepts no more, and when the request is over
    const into = new BodyBuffer()
    const cancel = new AbortController()
    into.accepts = (bytes) => bytes < 2 << 20
    await expect(get('/bomb', { bodyBytesMax: 0, into })).rejects.toMatchObject({ code: 'TOO_LARGE' })
    expect(into.length).toBeLessThan(3 << 20)
    into.accepts = (bytes) => (bytes >= 2 << 20 && cancel.abort(), true)
    await expect(get('/bomb', { bodyBytesMax: 0, into, signal: cancel.signal })).rejects.toMatchObject({
      code: 'QUERY_CANCELED',
    })
    expect(into.length).toBeLessThan(3 << 20)
  } finally {
    await client.close()
    server.close()
  }
})

it('reads zstd frames with a checksum and without a size, between skippable frames', async () => {
  const frame = zstdCompressSync('a 1\n', {
    params: { [constants.ZSTD_c_checksumFlag]: 1, [constants.ZSTD_c_contentSizeFlag]: 0 },
  })
  const skippable = Buffer.from('532a4d1802000000abcd', 'hex')
  const body = await decompressZstd(Buffer.concat([skippable, frame, frame, skippable]), 100, { error: null })
  expect(Buffer.from(body).toString()).toBe('a 1\na 1\n')
})
