// Escapes names that are outside the legacy alphabet. Source: prometheus/common model EscapeName and UnescapeName.
import { isLegacyMetricName } from '../../src/core/model/labels.ts'

/**
 * What each scheme makes of `a.b_c`: `allow-utf-8` keeps it, `underscores` gives `a_b_c`, `dots` gives `a_dot_b__c`,
 * and `values` gives `U__a_2e_b__c`, with the character's code point in hexadecimal.
 */
export type NameEscaping = 'allow-utf-8' | 'underscores' | 'dots' | 'values'

const valuesPrefix = 'U__'
/** U+FFFD, which stands for half of a surrogate pair. */
const replacementCodePoint = 0xfffd
const codePointMax = 0x10ffff

/** Escapes a metric or label name. Legacy names are unchanged, except that `dots` doubles their underscores. */
export function escapeName(name: string, scheme: NameEscaping): string {
  if (name === '' || scheme === 'allow-utf-8') return name
  if (scheme !== 'dots' && isLegacyMetricName(name)) return name

  let out = scheme === 'values' ? valuesPrefix : ''
  let isFirst = true
  for (const char of name) {
    const isLegal = /[a-zA-Z_:]/.test(char) || (!isFirst && /[0-9]/.test(char))
    isFirst = false
    if (scheme === 'underscores') out += isLegal ? char : '_'
    else if (char === '_') out += '__'
    else if (isLegal) out += char
    else if (scheme === 'dots') out += char === '.' ? '_dot_' : '__'
    else {
      const codePoint = char.isWellFormed() ? char.codePointAt(0)! : replacementCodePoint
      out += `_${codePoint.toString(16)}_`
    }
  }
  return out
}

/** The name in an exposition. As in Go's encoders, a legacy name stays as it is, even with `dots`. */
export const exposedName = (name: string, scheme: NameEscaping): string =>
  isLegacyMetricName(name) ? name : escapeName(name, scheme)

/** Reverses escapeName if the scheme allows it. Returns the name itself if it is not a valid escape. */
export function unescapeName(name: string, scheme: NameEscaping): string {
  if (scheme === 'dots') return name.replaceAll('_dot_', '.').replaceAll('__', '_')
  if (scheme !== 'values' || !name.startsWith(valuesPrefix)) return name

  let out = ''
  const escaped = name.slice(valuesPrefix.length)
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

    // A code point between two underscores
    const closingIndex = escaped.indexOf('_', i + 1)
    const digits = closingIndex < 0 ? '' : escaped.slice(i + 1, closingIndex)
    const code = parseInt(digits, 16)
    const isHexadecimal = /^[0-9a-fA-F]{1,6}$/.test(digits)
    const isSurrogate = code >= 0xd800 && code <= 0xdfff
    if (!isHexadecimal || code > codePointMax || isSurrogate) return name
    out += String.fromCodePoint(code)
    i = closingIndex
  }
  return out
}
