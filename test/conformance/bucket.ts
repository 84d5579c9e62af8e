// The contract of buckets, run by every adapter.
import { describe, expect, it } from 'vitest'
import { uploadOf, type Bucket } from '../../src/storage/bucket/clients/bucket.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (from: Uint8Array): string => new TextDecoder().decode(from)

/** @param open gives an empty bucket. @param many objects that do not fit into one page of a list. */
export function bucketConformance(name: string, open: () => Promise<Bucket>, many = 25): void {
  describe(`bucket: ${name}`, () => {
    it('reads what was written, whole and in parts, and replaces it', async () => {
      const bucket = await open()
      await bucket.put('a/b c+ä/1', uploadOf(bytes('hello world')))
      expect(text(await bucket.get('a/b c+ä/1'))).toBe('hello world')
      expect(text(await bucket.get('a/b c+ä/1', { offset: 6, length: 5 }))).toBe('world')
      await bucket.put('a/b c+ä/1', uploadOf(bytes('bye')))
      expect(text(await bucket.get('a/b c+ä/1'))).toBe('bye')
      await bucket.put('empty', uploadOf(new Uint8Array(0)))
      expect(await bucket.get('empty')).toHaveLength(0)
      await bucket.close()
    })

    it('lists by prefix in the order of the keys, over many pages', async () => {
      const bucket = await open()
      const keys = Array.from({ length: many }, (_, i) => `many/${String(i).padStart(4, '0')}`)
      for (const key of [...keys, 'a/x', 'a-b', 'b/y/z']) await bucket.put(key, uploadOf(bytes(key)))
      const listed = async (prefix: string): Promise<string[]> => {
        const out: string[] = []
        for await (const page of bucket.list(prefix))
          out.push(...page.map(({ key, sizeBytes }) => `${key} ${sizeBytes}`))
        return out
      }
      expect(await listed('many/')).toEqual(keys.map((key) => `${key} 9`))
      expect((await listed('')).filter((line) => !line.startsWith('many'))).toEqual(['a-b 3', 'a/x 3', 'b/y/z 5'])
      expect(await listed('b/')).toEqual(['b/y/z 5'])
      expect(await listed('c/')).toEqual([])
      await bucket.close()
    })

    it('uploads what is larger than a part, and removes', async () => {
      const bucket = await open()
      const large = new Uint8Array((5 << 20) + 17).map((_, i) => (i * 2654435761) >>> 24)
      await bucket.put('large', uploadOf(large))
      expect(Buffer.compare(await bucket.get('large'), large)).toBe(0)
      await bucket.remove('large')
      await bucket.remove('never/there')
      await expect(bucket.get('large')).rejects.toMatchObject({
        code: 'NOT_FOUND',
        message: expect.stringContaining(`${bucket.name}/large`),
      })
      await bucket.close()
    })
  })
}
