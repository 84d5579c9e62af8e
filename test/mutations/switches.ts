// What the code that mutants.ts has rewritten calls as `$m`. At most one mutant is switched on.

export const otherOperator = { '<': '<=', '<=': '<', '>': '>=', '>=': '>', '+': '-', '-': '+', '*': '/', '/': '*' }
const operations = {
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
}

export class Switches {
  /** The id of the mutant that is switched on. */
  active: number | null = null
  /**
   * Marks the mutants that would have changed a value or an effect. A test that reaches no such place cannot catch the
   * mutant.
   */
  readonly reached: Uint8Array
  /** Rewritten code throws after this time, which ends most endless loops. */
  deadlineMs = Infinity
  promise: unknown
  #calls = 0

  constructor(mutants: number) {
    this.reached = new Uint8Array(mutants)
  }

  removed(id: number): boolean {
    if (id < 0) return false
    if ((++this.#calls & 0xfff) === 0 && performance.now() > this.deadlineMs) throw new Error('the test takes too long')
    this.reached[id] = 1
    return id === this.active
  }

  condition(whenTrue: number, whenFalse: number, value: unknown): unknown {
    return this.removed(value ? whenFalse : whenTrue) ? !value : value
  }

  binary(id: number, operator: string, a, b): unknown {
    const value = operations[operator](a, b)
    const other = operations[otherOperator[operator]](a, b)
    return value !== other && this.removed(id) ? other : value
  }

  extreme(id: number, name: 'min' | 'max'): (...values: number[]) => number {
    return (...values) => {
      const value = Math[name](...values)
      const other = Math[name === 'min' ? 'max' : 'min'](...values)
      return value !== other && this.removed(id) ? other : value
    }
  }

  index(id: number, value: number): number {
    return this.removed(id) ? value + 1 : value
  }

  dropped(id: number, promise: unknown): boolean {
    this.promise = promise
    return this.removed(id)
  }
}
