// Colours of the page for drawings on a canvas.
// They are read once for each theme, because reading a colour makes the browser compute the layout of the page.
import { useEffect, useState } from 'preact/hooks'
import { colorNamed, onThemeChange } from '../browser/theme.ts'
import { readColor, type Theme } from './colors.ts'

/**
 * The values of the CSS variables with these names: `quiet` for secondary text, `rule` for lines, `main` for the
 * accent, and `bad` and `waiting` for states.
 */
export type PageColors = Readonly<{
  theme: Theme
  quiet: string
  rule: string
  main: string
  bad: string
  waiting: string
}>

const colorNames = ['quiet', 'rule', 'main', 'bad', 'waiting'] as const
/** A background with less red than this, of at most 255, is dark. */
const lightRedMin = 128

function readColors(): PageColors {
  const colors = Object.fromEntries(colorNames.map((name) => [name, colorNamed(name)])) as Omit<PageColors, 'theme'>
  // The theme is recognized by the brightness of `raised`, the background of cards
  const [red] = readColor(colorNamed('raised')) ?? []
  const isDark = red !== undefined && red < lightRedMin
  return { ...colors, theme: isDark ? 'dark' : 'light' }
}

let cachedColors: PageColors | null = null
const colorChanges = new EventTarget()

/** The current colours. The first call reads them, and subscribes to changes of the theme. */
function currentColors(): PageColors {
  if (cachedColors !== null) return cachedColors

  onThemeChange(() => {
    cachedColors = readColors()
    colorChanges.dispatchEvent(new Event('change'))
  })
  cachedColors = readColors()
  return cachedColors
}

export function usePageColors(): PageColors {
  const [colors, setColors] = useState(currentColors)
  useEffect(() => {
    const update = (): void => setColors(currentColors())
    colorChanges.addEventListener('change', update)
    return () => colorChanges.removeEventListener('change', update)
  }, [])
  return colors
}
