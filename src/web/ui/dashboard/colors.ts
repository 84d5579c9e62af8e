// Makes the colours in a dashboard's file readable on this page.
// If a colour has too little contrast to the background, it is made darker or lighter.
type Rgb = readonly [red: number, green: number, blue: number]

const black: Rgb = [0, 0, 0]
const white: Rgb = [255, 255, 255]
const neutrals = { gray: [140, 146, 153], white, black } as const
/** The hues of the light theme are saturated, so that they stay clear when they are darkened for contrast. */
const hues: Readonly<Record<Theme, Readonly<Record<string, Rgb>>>> = {
  light: {
    red: [235, 52, 64],
    orange: [255, 122, 0],
    yellow: [250, 192, 0],
    green: [34, 176, 98],
    blue: [47, 116, 232],
    purple: [149, 88, 224],
    ...neutrals,
  },
  dark: {
    red: [250, 92, 100],
    orange: [255, 154, 60],
    yellow: [243, 205, 66],
    green: [78, 203, 133],
    blue: [94, 156, 255],
    purple: [181, 138, 247],
    ...neutrals,
  },
}

/** The colours of series. Each has a contrast of 3:1 to its theme's background, and the same hue in both themes. */
export const palettes: Readonly<Record<Theme, readonly string[]>> = {
  light: ['#2f74e8', '#ea6f00', '#18a05a', '#9558e0', '#e0488f', '#0c9db5', '#b98b00', '#6d9f12', '#e5443b', '#6577a8'],
  dark: ['#5e9cff', '#ff9a45', '#4ecb85', '#b58af7', '#f778b4', '#3cc5d9', '#f0c941', '#a3cf45', '#ff766c', '#97a6cf'],
}

/** For each prefix of a colour's name, the share of black (negative) or white (positive) that is mixed into the hue. */
const shades: Readonly<Record<string, number>> = { dark: -0.35, 'semi-dark': -0.18, light: 0.25, 'super-light': 0.5 }

const rgbFrom = (partAt: (index: number) => number): Rgb => [partAt(0), partAt(1), partAt(2)]

/** @param share how much of `b` the result has, from 0 to 1. */
const mixed = (a: Rgb, b: Rgb, share: number): Rgb => rgbFrom((i) => Math.round(a[i]! + (b[i]! - a[i]!) * share))
const hexOf = (rgb: Rgb): string => `#${rgb.map((part) => part.toString(16).padStart(2, '0')).join('')}`

/** Null if the text is not a colour. `transparent` is not one either. */
export function readColor(text: string, theme: Theme = 'light'): Rgb | null {
  return readNamedColor(text, theme) ?? readHexColor(text) ?? readRgbFunction(text)
}

/** Reads one of Grafana's names, such as `red` or `semi-dark-blue`. */
function readNamedColor(text: string, theme: Theme): Rgb | null {
  const [, prefix = '', name] = /^(?:(super-light|light|semi-dark|dark)-)?([a-z]+)$/.exec(text) ?? []
  if (name === undefined) return null
  const hue = hues[theme][name === 'grey' ? 'gray' : name]
  if (hue === undefined) return null

  const shade = shades[prefix] ?? 0
  return mixed(hue, shade < 0 ? black : white, Math.abs(shade))
}

/** Reads `#rgb`, `#rrggbb` or `#rrggbbaa`, and ignores the opacity. */
function readHexColor(text: string): Rgb | null {
  const [, digits] = /^#([0-9a-f]{3}|[0-9a-f]{6}|[0-9a-f]{8})$/i.exec(text) ?? []
  if (digits === undefined) return null
  const digitPairs = digits.length === 3 ? digits.replace(/./g, '$&$&') : digits
  return rgbFrom((i) => parseInt(digitPairs.slice(2 * i, 2 * i + 2), 16))
}

/** Reads `rgb(…)` or `rgba(…)`, and ignores the opacity. */
function readRgbFunction(text: string): Rgb | null {
  const match = /^rgba?\(\s*([\d.]+)[\s,]+([\d.]+)[\s,]+([\d.]+)/.exec(text)
  if (match === null) return null
  const [, ...channels] = match
  return rgbFrom((i) => Math.min(255, Math.round(Number(channels[i]))))
}

/** The relative luminance as WCAG defines it, from 0 for black to 1 for white. */
function luminance(rgb: Rgb): number {
  const [red, green, blue] = rgb.map((part) => {
    const value = part / 255
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4
  }) as [number, number, number]
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue
}

/** The contrast ratio as WCAG defines it, from 1 to 21. */
export function contrast(a: Rgb, b: Rgb): number {
  const luminanceA = luminance(a)
  const luminanceB = luminance(b)
  return (Math.max(luminanceA, luminanceB) + 0.05) / (Math.min(luminanceA, luminanceB) + 0.05)
}

/** The background colour of each theme. */
export const grounds = { light: [255, 255, 255], dark: [27, 26, 24] } as const satisfies Record<string, Rgb>
export type Theme = keyof typeof grounds

/** The contrast that colours need. Bars and arcs need little, because their value is written beside them. */
export const ratios = { text: 4.5, largeText: 3, line: 3, area: 1.6 } as const

/** The number of steps in which a colour is mixed towards black or white. */
const mixingSteps = 40

/**
 * Darkens or lightens a colour until its contrast to the theme's background is at least `ratio`. Returns `#rrggbb`, or
 * '' if the text is not a colour.
 */
export function visible(text: string, theme: Theme, ratio: number): string {
  const original = readColor(text, theme)
  if (original === null) return ''

  const background = grounds[theme]
  const opposite = theme === 'light' ? black : white
  let color = original
  for (let step = 1; step <= mixingSteps && contrast(color, background) < ratio; step++)
    color = mixed(original, opposite, step / mixingSteps)
  return hexOf(color)
}

/** Black or white, whichever is easier to read on this colour. */
export function inkOn(text: string): string {
  const color = readColor(text) ?? white
  return contrast(color, black) >= contrast(color, white) ? '#000000' : '#ffffff'
}

const huesByAbbreviation: Readonly<Record<string, string>> = {
  Gr: 'green',
  Yl: 'yellow',
  Rd: 'red',
  Bl: 'blue',
  Pu: 'purple',
}

/** A scale runs through the colours that its name abbreviates, or else from a faint to a full shade of one hue. */
function stopsOfScale(name: string, theme: Theme): readonly Rgb[] {
  const abbreviations = name.match(/Gr|Yl|Rd|Bl|Pu/g) ?? []
  if (abbreviations.length > 1) return abbreviations.map((short) => hues[theme][huesByAbbreviation[short]!]!)

  const hue = hues[theme][name.replace(/s$/, '')] ?? hues[theme]['blue']!
  const faintShare = 0.25
  return [mixed(grounds[theme], hue, faintShare), hue]
}

/** A colour of a scale such as `continuous-GrYlRd` or `continuous-blues`. @param share 0 to 1. */
export function continuous(mode: string, share: number, theme: Theme): string {
  const stops = stopsOfScale(mode.replace('continuous-', ''), theme)
  const clampedShare = Number.isFinite(share) ? Math.max(0, Math.min(1, share)) : 0

  // The colour lies between the stop at `lowerIndex` and the next one
  const position = clampedShare * (stops.length - 1)
  const lowerIndex = Math.min(stops.length - 2, Math.floor(position))
  return hexOf(mixed(stops[lowerIndex]!, stops[lowerIndex + 1]!, position - lowerIndex))
}
