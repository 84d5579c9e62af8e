// The endpoint that explains why a PromQL expression returns nothing. It takes `query` and `time` by GET or POST. The
// response's `data` is a QueryDiagnosis, or null if the expression does return series.

export const diagnosisPath = '/api/promhive/diagnosis'

export type QueryDiagnosis = Readonly<{
  /**
   * `selector`: it finds no series. `range`: it has too few samples for its function. `join`: the labels of two
   * operands never match. `filter`: the expression drops all series, as that of a quiet alert does.
   */
  cause: 'selector' | 'range' | 'join' | 'filter'
  message: string
  /** The time of the last sample, if the series of a selector have ended. */
  lastSampleMs?: number
}>
