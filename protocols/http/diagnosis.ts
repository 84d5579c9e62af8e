// Why an expression has no result. GET or POST with `query` and `time`; `data` is null if it has one.

export const diagnosisPath = '/api/promhive/diagnosis'

export type QueryDiagnosis = Readonly<{
  /**
   * `selector`: it finds no series. `range`: it has too few samples for its function. `join`: the labels of two
   * operands never match. `filter`: the expression drops all series, as that of a quiet alert does.
   */
  cause: 'selector' | 'range' | 'join' | 'filter'
  message: string
  /** Of a selector whose series have ended. */
  lastSampleMs?: number
}>
