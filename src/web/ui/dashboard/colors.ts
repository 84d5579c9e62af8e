// Makes the colours in a dashboard's file readable on this page.
// If a colour has too little contrast to the background, it is made darker or lighter.
type Rgb = readonly [red: number, green: number, blue: number]

const neutrals = { gray: [140, 146, 153], white: [255, 255, 255], black: [0, 0, 0] } as const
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

const mixed = (a: Rgb, b: Rgb, share: number): Rgb =>
  [0, 1, 2].map((i) => Math.round(a[i]! + (b[i]! - a[i]!) * share)) as unknown as Rgb
const hexOf = (rgb: Rgb): string => `#${rgb.map((part) => part.toString(16).padStart(2, '0')).join('')}`

/** Null if the text is not a colour. `transparent` is not one either. */
export function readColor(text: string, theme: Theme = 'light'): Rgb | null {
  const named = /^(?:(super-light|light|semi-dark|dark)-)?([a-z]+)$/.exec(text)
  const hue = named === null ? undefined : hues[theme][named[2] === 'grey' ? 'gray' : named[2]!]
  if (hue !== undefined) {
    const shade = shades[named![1] ?? ''] ?? 0
    return mixed(hue, shade < 0 ? [0, 0, 0] : [255, 255, 255], Math.abs(shade))
  }
  const hex = /^#([0-9a-f]{3}|[0-9a-f]{6}|[0-9a-f]{8})$/i.exec(text)?.[1]
  if (hex !== undefined) {
    const long = hex.length === 3 ? hex.replace(/./g, '$&$&') : hex
    return [0, 2, 4].map((at) => parseInt(long.slice(at, at + 2), 16)) as unknown as Rgb
  }
  const parts = /^rgba?\(\s*([\d.]+)[\s,]+([\d.]+)[\s,]+([\d.]+)/.exec(text)
  return parts === null
    ? null
    : (parts.slice(1, 4).map((part) => Math.min(255, Math.round(Number(part)))) as unknown as Rgb)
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
  const one = luminance(a)
  const other = luminance(b)
  return (Math.max(one, other) + 0.05) / (Math.min(one, other) + 0.05)
}

/** The background colour of each theme. */
export const grounds = { light: [255, 255, 255], dark: [27, 26, 24] } as const satisfies Record<string, Rgb>
export type Theme = keyof typeof grounds

/** The contrast that colours need. Bars and arcs need little, because their value is written beside them. */
export const ratios = { text: 4.5, largeText: 3, line: 3, area: 1.6 } as const

/**
 * Darkens or lightens a colour until its contrast to the theme's background is at least `ratio`. Returns `#rrggbb`, or
 * '' if the text is not a colour.
 */
export function visible(text: string, theme: Theme, ratio: number): string {
  const given = readColor(text, theme)
  if (given === null) return ''
  const ground = grounds[theme]
  let color = given
  for (let i = 1; i <= 40 && contrast(color, ground) < ratio; i++)
    color = mixed(given, theme === 'light' ? [0, 0, 0] : [255, 255, 255], i / 40)
  return hexOf(color)
}

/** Black or white, whichever is easier to read on this colour. */
export function inkOn(text: string): string {
  const color = readColor(text) ?? [255, 255, 255]
  return contrast(color, [0, 0, 0]) >= contrast(color, [255, 255, 255]) ? '#000000' : '#ffffff'
}

const parts: Readonly<Record<string, string>> = { Gr: 'green', Yl: 'yellow', Rd: 'red', Bl: 'blue', Pu: 'purple' }

/** A colour of a scale such as `continuous-GrYlRd` or `continuous-blues`. @param share 0 to 1. */
export function continuous(mode: string, share: number, theme: Theme): string {
  const name = mode.replace('continuous-', '')
  // A scale runs through the colours that its name abbreviates, or else from a faint to a full shade of one hue
  const stops = (name.match(/Gr|Yl|Rd|Bl|Pu/g) ?? []).map((part) => hues[theme][parts[part]!]!)
  const one = hues[theme][name.replace(/s$/, '')] ?? hues[theme]['blue']!
  const all: readonly Rgb[] = stops.length > 1 ? stops : [mixed(grounds[theme], one, 0.25), one]
  const at = Math.max(0, Math.min(1, Number.isFinite(share) ? share : 0)) * (all.length - 1)
  const from = Math.min(all.length - 2, Math.floor(at))
  return hexOf(mixed(all[from]!, all[from + 1]!, at - from))
}
