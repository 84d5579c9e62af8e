// The result of a function that reports an expected problem to its caller instead of throwing.

/** A value, or the description of the problem that prevented it. Callers test `problem !== null`. */
export type Result<T> = Readonly<{ value: T; problem: null }> | Failure
export type Failure = Readonly<{ value: null; problem: string }>

export const success = <T>(value: T): Result<T> => ({ value, problem: null })
export const failure = (problem: string): Failure => ({ value: null, problem })
