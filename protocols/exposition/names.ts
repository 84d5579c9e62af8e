// Escapes names that are outside the legacy alphabet. Source: prometheus/common model EscapeName and UnescapeName.
import { isLegacyMetricName } from '../../src/core/model/labels.ts'

export type NameEscaping = 'allow-utf-8' | 'underscores' | 'dots' | 'values'

/** Escapes a metric or label name. Legacy names are unchanged, except that `dots` doubles their underscores. */
export function escapeName(name: string, scheme: NameEscaping): string {
  if (name === '' || scheme === 'allow-utf-8' || (scheme !== 'dots' && isLegacyMetricName(name))) return name
  let out = scheme === 'values' ? 'U__' : ''
  let first = true
  for (const char of name) {
    const legal = /[a-zA-Z_:]/.test(char) || (!first && /[0-9]/.test(char))
    first = false
    if (scheme === 'underscores') out += legal ? char : '_'
    else if (char === '_') out += '__'
    else if (scheme === 'dots') out += char === '.' ? '_dot_' : legal ? char : '__'
    else if (legal) out += char
    else out += `_${(char.isWellFormed() ? char.codePointAt(0)! : 0xfffd).toString(16)}_`
  }
  return out
}

/** The name in an exposition. As in Go's encoders, a legacy name stays as it is, even with `dots`. */
export const exposedName = (name: string, scheme: NameEscaping): string =>
  isLegacyMetricName(name) ? name : escapeName(name, scheme)

/** Reverses escapeName if the scheme allows it. Returns the name itself if it is not a valid escape. */
export function unescapeName(name: string, scheme: NameEscaping): string {
  if (scheme === 'dots') return name.replaceAll('_dot_', '.').replaceAll('__', '_')
  if (scheme !== 'values' || !name.startsWith('U__')) return name
  let out = ''
  const escaped = name.slice(3)
  for (let i = 0; i < escaped.length; i++) {
    if (escaped[i] !== '_') {
      out += escaped[i]
      continue
    }
    if (escaped[i + 1] === '_') {
      out += '_'
      i++
      continue
    }
    const close = escaped.indexOf('_', i + 1)
    const digits = close < 0 ? '' : escaped.slice(i + 1, close)
    const code = parseInt(digits, 16)
    if (!/^[0-9a-fA-F]{1,6}$/.test(digits) || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) return name
    out += String.fromCodePoint(code)
    i = close
  }
  return out
}
