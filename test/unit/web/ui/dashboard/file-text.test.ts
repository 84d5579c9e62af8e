import { expect, it } from 'vitest'
import { limits } from '../../../../../src/core/base/limits.ts'
import { fileText } from '../../../../../src/web/ui/dashboard/editing/file-text.ts'

const read = (content) => fileText(new File([content], 'a.json'))

it('reads the encodings that editors write, and refuses others', async () => {
  const utf16 = () => Buffer.from('\uFEFFBüro', 'utf16le')
  for (const content of ['Büro', '\uFEFFBüro', utf16(), utf16().swap16()]) expect(await read(content)).toBe('Büro')
  await expect(read(Buffer.from('Büro', 'latin1'))).rejects.toThrow('a.json: save it as UTF-8')
  await expect(read('')).rejects.toThrow('empty')
})

it("has the server's limit", async () => {
  expect((await read(Buffer.alloc(limits.dashboardBytesMax))).length).toBe(limits.dashboardBytesMax)
  await expect(read(Buffer.alloc(limits.dashboardBytesMax + 1))).rejects.toThrow('4 MiB')
})
