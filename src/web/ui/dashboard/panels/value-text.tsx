// Shows the large value of a stat or gauge panel, with its unit in a smaller font.

/** The font size of the unit, relative to that of the number. */
const unitScale = 0.6

/** Digits with separators and an optional sign, followed by text without digits. */
const numberAndUnit = /^([-+]?[\d.,]+)(\D*)$/

/** Only a unit that follows a single number is set apart, so that dates and `1 day, 2 hours` stay as they are. */
const partsOf = (text: string): readonly [number: string, unit: string] => {
  const [, number = text, unit = ''] = numberAndUnit.exec(text) ?? []
  return [number, unit]
}

/** The width of the text in full-size characters. Those of the unit count less, because they are smaller. */
export function widthInCharacters(text: string): number {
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
