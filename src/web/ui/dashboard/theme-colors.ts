// Colours of the page for drawings on a canvas.
// They are read once for each theme, because reading a colour makes the browser compute the layout of the page.
import { useEffect, useState } from 'preact/hooks'
import { colorNamed, onThemeChange } from '../browser/theme.ts'
import { readColor, type Theme } from './colors.ts'

/**
 * The values of the CSS variables with these names: `ink` for text, `quiet` for secondary text, `rule` for lines,
 * `main` for the accent, and `bad` and `waiting` for states.
 */
export type PageColors = Readonly<{
  theme: Theme
  ink: string
  quiet: string
  rule: string
  main: string
  bad: string
  waiting: string
}>

function read(): PageColors {
  const names = ['ink', 'quiet', 'rule', 'main', 'bad', 'waiting'] as const
  const colors = Object.fromEntries(names.map((name) => [name, colorNamed(name)])) as Record<
    (typeof names)[number],
    string
  >
  // The theme is recognized by the brightness of `raised`, the background of cards
  const [red = 255] = readColor(colorNamed('raised')) ?? []
  return { ...colors, theme: red < 128 ? 'dark' : 'light' }
}

let known: PageColors | null = null
const changed = new EventTarget()

/** The current colours. The first call reads them, and subscribes to changes of the theme. */
function first(): PageColors {
  if (known === null)
    onThemeChange(() => {
      known = read()
      changed.dispatchEvent(new Event('change'))
    })
  return (known ??= read())
}

export function usePageColors(): PageColors {
  const [colors, setColors] = useState(first)
  useEffect(() => {
    const update = (): void => setColors(first())
    changed.addEventListener('change', update)
    return () => changed.removeEventListener('change', update)
  }, [])
  return colors
}
