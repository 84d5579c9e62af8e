// msgpackr writes −0 as the integer 0, but PromQL tells them apart, for example in the sum of a negated histogram. So −0 is replaced by an
// object that is written as an ordinary float, which every decoder reads.
import { addExtension } from 'msgpackr'

class NegativeZero {
  readonly value = -0
}

type Allocate = (bytes: number) => Readonly<{ targetView: DataView; position: number }>
const float64 = 0xcb

addExtension({
  Class: NegativeZero,
  // Required, but never written or read, because `pack` writes the bytes itself
  type: 0x2d,
  unpack: () => -0,
  pack({ value }: NegativeZero, allocate: Allocate): void {
    const { targetView, position } = allocate(9)
    targetView.setUint8(position, float64)
    targetView.setFloat64(position + 1, value)
  },
} as unknown as Parameters<typeof addExtension>[0])

/** Returns a value that msgpackr encodes without losing a −0. Only the parts that contain one are copied. */
export function keepingNegativeZeros(value: unknown): unknown {
  if (!hasNegativeZero(value)) return value
  if (typeof value === 'number') return new NegativeZero()
  if (Array.isArray(value)) return value.map(keepingNegativeZeros)
  return Object.fromEntries(Object.entries(value as object).map(([key, one]) => [key, keepingNegativeZeros(one)]))
}

function hasNegativeZero(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return Object.is(value, -0)
  if (ArrayBuffer.isView(value)) return false
  return (Array.isArray(value) ? value : Object.values(value)).some(hasNegativeZero)
}
