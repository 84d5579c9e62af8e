// Light or dark colours: as in the system, or as the user has chosen.
import { remember, remembered } from './remembered.ts'

/** '' follows the operating system. */
export type Theme = '' | 'light' | 'dark'

/** Grafana's parameter `theme` in the URL takes precedence over the preferences. */
export const chosenTheme = (): Theme => {
  const name = new URLSearchParams(location.search).get('theme') ?? remembered('theme')
  return name === 'light' || name === 'dark' ? name : ''
}

const themeChanges = new EventTarget()

export function applyTheme(theme: Theme = chosenTheme()): void {
  document.documentElement.dataset['theme'] = theme
  themeChanges.dispatchEvent(new Event('change'))
}

export function chooseTheme(theme: Theme): void {
  remember('theme', theme === '' ? null : theme)
  applyTheme(theme)
}

/** Calls `listener` whenever the colours have changed. Returns a function that unsubscribes. */
export function onThemeChange(listener: () => void): () => void {
  const system = matchMedia('(prefers-color-scheme: dark)')
  system.addEventListener('change', listener)
  themeChanges.addEventListener('change', listener)
  return () => {
    system.removeEventListener('change', listener)
    themeChanges.removeEventListener('change', listener)
  }
}

/**
 * Resolves the CSS variable `--name` to a colour that a canvas accepts. The variable has the colours of both themes, so
 * a temporary element is used to find the one that applies.
 */
export function colorNamed(name: string): string {
  const probe = document.createElement('i')
  probe.style.color = `var(--${name})`
  document.body.append(probe)
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color
}
