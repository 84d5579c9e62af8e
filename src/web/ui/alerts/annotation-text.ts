// Makes the annotations of alerts easier to read.

/** Numbers with ten or more decimals that are not part of a word, path or version. The group is the integer part. */
const longNumbers = /(?<![\w./-])-?(\d+)\.\d{10,}(?![\w.]|-\d)/g
/** An unformatted float has at least this many significant digits. */
const floatDigitsMin = 16
const shownDigitsMin = 4

function isUnformattedFloat(text: string): boolean {
  const significantDigits = text.replace(/^[-0.]+|\./g, '')
  const isSpelledLikeFloat = String(Number(text)) === text
  return significantDigits.length >= floatDigitsMin && isSpelledLikeFloat
}

/**
 * Rounds unformatted floats in an annotation, because `{{ $value }}` prints 93.33333333333333.
 * They are recognized by using all digits of a float.
 * Other numbers may be versions, timestamps or identifiers, and stay as they are.
 */
export const shortened = (text: string): string =>
  text.replace(longNumbers, (number, integerPart: string) => {
    if (!isUnformattedFloat(number)) return number
    const rounded = Number(number).toPrecision(Math.max(shownDigitsMin, integerPart.length))
    // Converting once more drops trailing zeros
    return String(Number(rounded))
  })

/** The annotations with a web address for which an alert's page has a button. */
export const linkAnnotations = { runbook: 'runbook_url', dashboard: 'dashboard_url' } as const
export const linkAnnotationNames: readonly string[] = Object.values(linkAnnotations)

/** Pages leave such an annotation out, as the templates of messages do. */
export const isForServer = (name: string): boolean => name.startsWith('promhive_')
