// The headers of a response take time in proportion to their length.
import { expect, it } from 'vitest'
import { BodyBuffer } from '../../../src/core/ports/body-buffer.ts'
import { ResponseReader } from '../../../src/core/ports/node/http/response-parser.ts'

const spaces = ' '.repeat(100_000)

it.each([
  { name: 'server', value: `é${spaces}x` },
  { name: 'connection', value: `close${spaces}x` },
])('reads a long run of spaces in $name', ({ name, value }) => {
  const response = Buffer.from(`HTTP/1.1 204 No Content\r\n${name}: ${value} \r\n\r\n`)
  const reader = new ResponseReader(0, new BodyBuffer(), new BodyBuffer())

  const before = process.threadCpuUsage()
  reader.feed(response, response.length)

  expect(process.threadCpuUsage(before).user / 1000).toBeLessThan(500)
  expect(reader.headers[name]).toBe(value)
})
