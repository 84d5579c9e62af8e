// Reads the labels of an invented alert as people type them.
import { readMatchers } from '../../alerts/matchers.ts'
import type { LabelSet } from '../../text.ts'

/** Reads a list such as `severity="page", team=a`. Null if the text is none. */
export function readLabels(text: string): LabelSet | null {
  const matchers = readMatchers(text)
  if (matchers === null || matchers.some(({ isEqual, isRegex }) => isRegex || !isEqual)) return null
  return Object.fromEntries(matchers.map(({ name, value }) => [name, value]))
}

/** Each line is a list, or one label whose value needs no quotes. Null if a line is neither. */
export function readLabelLines(text: string): LabelSet | null {
  const lines = text.split('\n').map(readLine)
  return lines.every((labels) => labels !== null) ? Object.fromEntries(lines.flatMap(Object.entries)) : null
}

function readLine(line: string): LabelSet | null {
  // Quotes would become a part of the value
  if (/=\s*['‘’“”]/.test(line.replace(/"(?:[^"\\]|\\.)*"/g, ''))) return null
  const [, name, value] = /^([^\s=!]+)\s*=\s*(?!~)([^"]*)$/.exec(line.trim()) ?? []
  return readLabels(line) ?? (name === undefined ? null : { [name]: value! })
}
