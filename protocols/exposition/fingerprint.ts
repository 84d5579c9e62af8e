// A hash of 64 bits, by which a scrape recognizes an exposed series without keeping its labels. It mixes two lanes as
// MurmurHash3's 128-bit variant mixes four. Among the 100,000 series of a large target, two have the same fingerprint
// with a chance of 3 in 10^10.

const float = new Float64Array(1)
const floatWords = new Int32Array(float.buffer)
const rotated = (word: number, by: number): number => (word << by) | (word >>> (32 - by))

/** MurmurHash3's finalizer. */
function avalanche(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return second ^ (second >>> 16)
}

export class Fingerprint {
  high = 0
  low = 0

  /** @param seed must be unknown to targets, so that they cannot provoke collisions. */
  reset(seed: number): void {
    this.high = seed | 0
    this.low = ~seed
  }

  copy(from: Fingerprint): void {
    this.high = from.high
    this.low = from.low
  }

  addWord(word: number): void {
    const first = Math.imul(rotated(Math.imul(word, 0x239b961b), 15), 0xab0e9789)
    const second = Math.imul(rotated(Math.imul(word, 0xab0e9789), 16), 0x38b34ae5)
    this.high = (Math.imul(rotated(this.high ^ first, 19) + this.low, 5) + 0x561ccd1b) | 0
    this.low = (Math.imul(rotated(this.low ^ second, 17) + this.high, 5) + 0x0bcaa747) | 0
  }

  /**
   * Adds a member of a set, in which order does not matter. It is mixed first, or the differences of two members could
   * cancel out.
   */
  addUnordered({ high, low }: Fingerprint): void {
    this.high = (this.high + avalanche(high)) | 0
    this.low = (this.low + avalanche(low)) | 0
  }

  /** As in labels, all NaNs are the same, and −0 is 0. */
  addFloat(value: number): void {
    if (Number.isNaN(value)) return this.addWord(-1)
    // Adding 0 turns −0 into 0
    float[0] = value + 0
    this.addWord(floatWords[0]!)
    this.addWord(floatWords[1]!)
  }

  addBytes(view: DataView, start: number, end: number): void {
    this.addWord(end - start)
    let at = start
    for (; at + 4 <= end; at += 4) this.addWord(view.getInt32(at, true))
    let rest = 0
    for (; at < end; at++) rest = (rest << 8) | view.getUint8(at)
    this.addWord(rest)
  }

  addText(text: string): void {
    this.addWord(text.length)
    for (let i = 1; i < text.length; i += 2) this.addWord((text.charCodeAt(i - 1) << 16) | text.charCodeAt(i))
    if (text.length % 2 === 1) this.addWord(text.charCodeAt(text.length - 1))
  }
}
