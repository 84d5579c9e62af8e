// A large value, whose unit is smaller than its number.

const unitScale = 0.6

/** Only a unit that follows a single number is set apart, so that dates and `1 day, 2 hours` stay as they are. */
const partsOf = (text: string): readonly [number: string, unit: string] => {
  const [, number = text, unit = ''] = /^([-+]?[\d.,]+)(\D*)$/.exec(text) ?? []
  return [number, unit]
}

/** In characters of the number's size. */
export function lengthOf(text: string): number {
  const [number, unit] = partsOf(text)
  return number.length + unit.length * unitScale
}

export function ValueText({ text }: Readonly<{ text: string }>) {
  const [number, unit] = partsOf(text)
  return (
    <>
      {number}
      {unit !== '' && <small style={{ fontSize: `max(${unitScale}em, 11px)` }}>{unit}</small>}
    </>
  )
}
