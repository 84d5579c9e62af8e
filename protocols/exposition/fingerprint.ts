// A hash of 64 bits, by which a scrape recognizes an exposed series without keeping its labels. It mixes two lanes as
// MurmurHash3's 128-bit variant mixes four. Among the 100,000 series of a large target, two have the same fingerprint
// with a chance of 3 in 10^10.

// Two views of the same eight bytes, to read a float as two words
const floatScratch = new Float64Array(1)
const floatWords = new Int32Array(floatScratch.buffer)
/** The word that stands for every NaN. */
const nanWord = -1

const rotateLeft = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits))

/** MurmurHash3's finalizer. */
function avalanche(word: number): number {
  const mixedOnce = Math.imul(word ^ (word >>> 16), 0x85ebca6b)
  const mixedTwice = Math.imul(mixedOnce ^ (mixedOnce >>> 13), 0xc2b2ae35)
  return mixedTwice ^ (mixedTwice >>> 16)
}

export class Fingerprint {
  // The two lanes of 32 bits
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

  /** One round of MurmurHash3, whose constants these are. */
  addWord(word: number): void {
    const highInput = Math.imul(rotateLeft(Math.imul(word, 0x239b961b), 15), 0xab0e9789)
    const lowInput = Math.imul(rotateLeft(Math.imul(word, 0xab0e9789), 16), 0x38b34ae5)
    this.high = (Math.imul(rotateLeft(this.high ^ highInput, 19) + this.low, 5) + 0x561ccd1b) | 0
    this.low = (Math.imul(rotateLeft(this.low ^ lowInput, 17) + this.high, 5) + 0x0bcaa747) | 0
  }

  /**
   * Adds a member of a set, in which order does not matter. The member's bits are mixed before the sum, because
   * the differences of two members could otherwise cancel out.
   */
  addUnordered({ high, low }: Fingerprint): void {
    this.high = (this.high + avalanche(high)) | 0
    this.low = (this.low + avalanche(low)) | 0
  }

  /** As in labels, all NaNs are the same, and −0 is 0. */
  addFloat(value: number): void {
    if (Number.isNaN(value)) return this.addWord(nanWord)
    // Adding 0 turns −0 into 0
    floatScratch[0] = value + 0
    this.addWord(floatWords[0]!)
    this.addWord(floatWords[1]!)
  }

  addBytes(view: DataView, start: number, end: number): void {
    this.addWord(end - start)
    let offset = start
    for (; offset + 4 <= end; offset += 4) this.addWord(view.getInt32(offset, true))
    let tailWord = 0
    for (; offset < end; offset++) tailWord = (tailWord << 8) | view.getUint8(offset)
    this.addWord(tailWord)
  }

  addText(text: string): void {
    this.addWord(text.length)
    // Two UTF-16 code units make a word
    for (let i = 1; i < text.length; i += 2) this.addWord((text.charCodeAt(i - 1) << 16) | text.charCodeAt(i))
    if (text.length % 2 === 1) this.addWord(text.charCodeAt(text.length - 1))
  }
}
