// Finds the n-th smallest number without sorting all numbers, by quickselect.

/** Up to this many numbers are simply sorted. */
const insertionSortMax = 24

/**
 * Rearranges numbers in [from, to) so that the one at `nth` is the same as after sorting, with no larger number before
 * it and no smaller one behind it. There must be no NaN.
 */
export function selectNth(numbers: Float64Array, from: number, to: number, nth: number): void {
  let left = from
  let right = to - 1
  // In an unfavourable order, each round excludes only a few numbers. So after about 2 · log₂(count) rounds, the rest
  // is sorted
  const countBits = 32 - Math.clz32(to - from)
  let roundsLeft = 2 * countBits
  while (right - left >= insertionSortMax) {
    if (roundsLeft === 0) {
      numbers.subarray(left, right + 1).sort()
      return
    }
    roundsLeft--

    // Partition: afterwards no number up to `j` is above the pivot, and none from `i` on is below it
    const pivot = medianOfThree(numbers[left]!, numbers[(left + right) >>> 1]!, numbers[right]!)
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

function medianOfThree(a: number, b: number, c: number): number {
  if (a < b) {
    if (b < c) return b
    return a < c ? c : a
  }
  if (a < c) return a
  return b < c ? c : b
}

/** Moves the smallest of numbers[from, to) to the beginning. */
export function smallestFirst(numbers: Float64Array, from: number, to: number): void {
  let smallestIndex = from
  for (let i = from + 1; i < to; i++) if (numbers[i]! < numbers[smallestIndex]!) smallestIndex = i
  if (smallestIndex === from) return
  const smallest = numbers[smallestIndex]!
  numbers[smallestIndex] = numbers[from]!
  numbers[from] = smallest
}
