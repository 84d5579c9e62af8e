// A relabelling rule, as plain data that has been checked. compileRelabel makes it executable.

export const relabelActions = [
  'replace',
  'keep',
  'drop',
  'keepequal',
  'dropequal',
  'hashmod',
  'labelmap',
  'labeldrop',
  'labelkeep',
  'lowercase',
  'uppercase',
] as const
export type RelabelAction = (typeof relabelActions)[number]

/** The allowed label names: only classic characters, or any valid UTF-8. */
export type NameValidation = 'legacy' | 'utf8'

export type RelabelRule = Readonly<{
  sourceLabels: readonly string[]
  separator: string
  /** An RE2 expression without anchors. It always has to match the whole text, and `.` also matches newlines. */
  regex: string
  /** Only for hashmod, > 0. */
  modulus: number | bigint
  targetLabel: string
  replacement: string
  action: RelabelAction
  nameValidation: NameValidation
}>

export const defaultRelabelRule: RelabelRule = Object.freeze({
  sourceLabels: Object.freeze([]),
  separator: ';',
  regex: '(.*)',
  modulus: 0,
  targetLabel: '',
  replacement: '$1',
  action: 'replace',
  nameValidation: 'utf8',
})
