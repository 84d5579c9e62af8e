import { Readable } from 'node:stream'
import { deflateSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { readPush } from '../../../../src/web/api/pushgateway/push-body.ts'
import { RequestMemory } from '../../../../src/web/api/edge/request-memory.ts'

it('verifies the checksums of snappy frames', async () => {
  // The CRC-32C of "123456789" is the standard check value e3069283, which is c78ab0e5 when masked.
  const push = (text) => {
    const body = Buffer.from(`\xff\x06\0\0sNaPpY\x01\x0d\0\0\xe5\xb0\x8a\xc7${text}`, 'latin1')
    return readPush(
      {
        raw: Object.assign(Readable.from([body]), { headers: { 'content-encoding': 'snappy' } }),
        memory: new RequestMemory(),
      },
      false,
    )
  }
  await expect(push('123456789')).resolves.toMatchObject({ bytesReceived: 27 })
  await expect(push('123456780')).rejects.toThrow('checksum')
})

it('ignores an unknown encoding, but names it if the body is compressed with it', async () => {
  const read = async (body, encoding) => {
    const raw = Object.assign(Readable.from([body]), { headers: { 'content-encoding': encoding } })
    return (await readPush({ raw, memory: new RequestMemory() }, false)).families()
  }
  const text = Buffer.from('done 1\n')

  for (const encoding of ['UTF-8', 'deflate']) expect(await read(text, encoding)).toMatchObject([{ name: 'done' }])
  await expect(read(deflateSync(text), 'deflate')).rejects.toThrow('content encoding "deflate" is not supported')
})
