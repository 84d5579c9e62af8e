// Draws a sample in which large items are more likely than small ones.
import type { Rng } from '../../../core/base/rng.ts'

/**
 * Divides the items' total size into `count` equal parts, and draws one byte from each. So every part of the list is
 * represented, and unlike with a fixed stride, a repeating pattern in the list causes no bias.
 * @returns the items that were hit, in order, with the share of the total that each stands for. A short list is
 * returned whole.
 */
export function drawBySize<T extends Readonly<{ bytes: number }>>(
  items: readonly T[],
  count: number,
  rng: Rng,
): Map<T, number> {
  const sized = items.filter(({ bytes }) => bytes > 0)
  const totalBytes = sumOfBytes(sized)
  if (sized.length <= count) return new Map(sized.map((item) => [item, item.bytes / totalBytes]))

  const shares = new Map<T, number>()
  let index = 0
  let endBytes = sized[0]!.bytes
  for (let part = 0; part < count; part++) {
    const position = ((part + rng.next()) / count) * totalBytes
    // Advances to the item that contains the drawn byte
    while (endBytes < position) {
      index++
      endBytes += sized[index]!.bytes
    }
    const item = sized[index]!
    shares.set(item, (shares.get(item) ?? 0) + 1 / count)
  }
  return shares
}

export const sumOfBytes = (items: readonly Readonly<{ bytes: number }>[]): number =>
  items.reduce((sum, { bytes }) => sum + bytes, 0)
