// Makes the annotations of alerts easier to read.

/**
 * Rounds unformatted floats in an annotation, because `{{ $value }}` prints 93.33333333333333.
 * They are recognized by using all digits of a float.
 * Other numbers may be versions, timestamps or identifiers, and stay as they are.
 */
export const shortened = (text: string): string =>
  // Finds numbers with ten or more decimals that are not part of a word, path or version
  text.replace(/(?<![\w./-])-?(\d+)\.\d{10,}(?![\w.]|-\d)/g, (number, integerPart: string) => {
    // At least 16 significant digits, spelled exactly as a float is printed
    const isFloat = number.replace(/^[-0.]+|\./g, '').length >= 16 && String(Number(number)) === number
    return isFloat ? String(Number(Number(number).toPrecision(Math.max(4, integerPart.length)))) : number
  })
