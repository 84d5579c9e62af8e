/**
 * A Kahan–Neumaier sum with the value `sum + rest`. Bit-equal to prometheus util/kahansum: an infinite sum drops the
 * rest. Loops over columns keep sum and rest in local variables instead.
 */
export class Compensated {
  sum = 0
  /** The rounding errors that `sum` has lost. */
  rest = 0
  set(sum: number, rest: number): void {
    this.sum = sum
    this.rest = rest
  }
  add(value: number): void {
    const sum = this.sum
    const next = sum + value
    if (next === Infinity || next === -Infinity) this.rest = 0
    else if (Math.abs(sum) >= Math.abs(value)) this.rest += sum - next + value
    else this.rest += value - next + sum
    this.sum = next
  }
}
