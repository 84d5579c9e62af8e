import { expect, it } from 'vitest'
import { LineReader } from '../../../../src/ingest/discovery/kubernetes/json-lines.ts'

it('reads lines that arrive in a reused Buffer of any size', () => {
  const expected = ['{"name":"größe"}', '{}', '{"name":"other"}']
  const stream = Buffer.from(`${expected.join('\n')}\nrest`)
  for (let size = 1; size <= stream.length; size++) {
    const lines: string[] = []
    const reader = new LineReader((line) => lines.push(line))
    const reused = Buffer.alloc(size)
    for (let at = 0; at < stream.length; at += size) reader.feed(reused.subarray(0, stream.copy(reused, 0, at)))
    reused.fill(0)
    expect([...lines, reader.takeIncompleteLine()]).toEqual([...expected, 'rest'])
  }
})
