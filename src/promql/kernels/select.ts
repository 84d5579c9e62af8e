// Finds the n-th smallest number without sorting all numbers.

/** Up to this many numbers are simply sorted. */
const fewMax = 24

/**
 * Rearranges numbers in [from, to) so that the one at `nth` is the same as after sorting, with no larger number before
 * it and no smaller one behind it. There must be no NaN.
 */
export function selectNth(numbers: Float64Array, from: number, to: number, nth: number): void {
  let left = from
  let right = to - 1
  // In an unfavourable order, each round excludes only a few numbers. After this many rounds, the rest is sorted
  let rounds = 2 * (32 - Math.clz32(to - from))
  while (right - left >= fewMax) {
    if (rounds-- === 0) {
      numbers.subarray(left, right + 1).sort()
      return
    }
    const pivot = middleOf(numbers[left]!, numbers[(left + right) >>> 1]!, numbers[right]!)
    let i = left
    let j = right
    while (i <= j) {
      while (numbers[i]! < pivot) i++
      while (numbers[j]! > pivot) j--
      if (i > j) break
      const number = numbers[i]!
      numbers[i++] = numbers[j]!
      numbers[j--] = number
    }
    if (nth <= j) right = j
    else if (nth >= i) left = i
    else return
  }
  // An insertion sort finishes the few numbers that are left.
  for (let i = left + 1; i <= right; i++) {
    const number = numbers[i]!
    let j = i
    for (; j > left && numbers[j - 1]! > number; j--) numbers[j] = numbers[j - 1]!
    numbers[j] = number
  }
}

/** The median of three numbers. */
function middleOf(a: number, b: number, c: number): number {
  return a < b ? (b < c ? b : a < c ? c : a) : a < c ? a : b < c ? c : b
}

/** Moves the smallest of numbers[from, to) to the beginning. */
export function smallestFirst(numbers: Float64Array, from: number, to: number): void {
  let at = from
  for (let i = from + 1; i < to; i++) if (numbers[i]! < numbers[at]!) at = i
  if (at === from) return
  const least = numbers[at]!
  numbers[at] = numbers[from]!
  numbers[from] = least
}
