/**
 * A Kahan–Neumaier sum, whose value is `sum + rest`; `rest` is the compensation term. It is bit-equal to Prometheus'
 * util/kahansum, in which an infinite sum drops that term. For speed, loops over many samples do not use this class,
 * but keep both numbers in local variables.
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
