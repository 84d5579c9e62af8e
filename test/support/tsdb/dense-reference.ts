// A slow decoder of dense chunks that follows docs/internals/formats.md, and shares no code with the real one.

/** Returns a line for each sample: its time, and the high and low 32 bits of its value. */
export function decodeAsSpecified(bytes: Uint8Array): string {
  const digits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0')).join('')
  let position = 0
  const bits = (count) => parseInt(`0${digits.slice(position, (position += count))}`, 2)
  const number = () => bits(bits(6))
  const signed = (value) => (value % 2 === 0 ? value / 2 : -(value + 1) / 2)

  function code(order) {
    const zeros = digits.indexOf('1', position) - position
    position += Math.max(1, zeros)
    return bits(order + zeros)
  }

  function residues() {
    const [isSigned, isSparse, order] = [bits(1), bits(1), bits(6)]
    const gapOrder = isSparse ? bits(6) : 0
    const end = number() + position
    const gap = () => (isSparse ? Array(code(gapOrder)).fill(0) : [])
    const all = gap()
    while (position < end) all.push(code(order) + isSparse, ...gap())
    return isSigned ? all.map(signed) : all
  }

  function column(count) {
    const hasDeltas = bits(1)
    const integers = hasDeltas ? [signed(number())] : []
    const [base, divisor] = [signed(number()), number()]
    for (const residue of divisor === 0 ? Array(count - hasDeltas).fill(0) : residues())
      integers.push(base + divisor * residue + (hasDeltas ? integers.at(-1) : 0))
    return integers
  }

  const count = bits(16)
  const times = column(count)
  const runs = number()
  const starts = runs > 1 && runs < count ? column(runs) : [...Array(runs).keys()]
  const power = Number(`1e${bits(5)}`)
  const [mantissas, high, low] = [column(runs), column(runs), column(runs)]

  const quotient = new DataView(new ArrayBuffer(8))
  const lines = starts.flatMap((start, run) => {
    quotient.setFloat64(0, mantissas[run] / power)
    const value = `${(quotient.getUint32(0) + high[run]) >>> 0} ${(quotient.getUint32(4) + low[run]) >>> 0}`
    return times.slice(start, starts[run + 1]).map((time) => `${time} ${value}`)
  })
  return lines.join('\n')
}
