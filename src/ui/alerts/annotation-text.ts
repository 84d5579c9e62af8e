// Makes the annotations of alerts easier to read.

/**
 * Rounds unformatted floats in an annotation, because `{{ $value }}` prints 93.33333333333333.
 * They are recognized by using all digits of a float.
 * Other numbers may be versions, timestamps or identifiers, and stay as they are.
 */
export const shortened = (text: string): string =>
  text.replace(/(?<![\w./-])-?(\d+)\.\d{10,}(?![\w.]|-\d)/g, (number, whole: string) => {
    const isFloat = number.replace(/^[-0.]+|\./g, '').length >= 16 && String(Number(number)) === number
    return isFloat ? String(Number(Number(number).toPrecision(Math.max(4, whole.length)))) : number
  })
