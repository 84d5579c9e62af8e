// Grafana's parameters for wall displays and embedded panels: `kiosk`, `theme`, and those of /d-solo.
import { useEffect } from 'preact/hooks'
import { applyTheme } from '../browser/theme.ts'

/**
 * `kiosk` hides the application's header and the dashboard's controls, `tv` only the header, and `solo` everything but
 * one panel. '' is the normal page.
 */
export type DisplayMode = '' | 'tv' | 'kiosk' | 'solo'

function modeOf(parameters: URLSearchParams): DisplayMode {
  if (parameters.has('solo')) return 'solo'
  const kiosk = parameters.get('kiosk')
  if (kiosk === null || ['false', '0', 'off'].includes(kiosk)) return ''
  return kiosk === 'tv' ? 'tv' : 'kiosk'
}

/** @param leave is called when the user presses Escape in the mode `kiosk` or `tv`. */
export function useDisplayMode(parameters: URLSearchParams, leave: () => void): DisplayMode {
  const mode = modeOf(parameters)
  useEffect(() => {
    if (mode === '') return
    document.documentElement.dataset['display'] = mode

    const listening = new AbortController()
    const leaveOnEscape = ({ key }: KeyboardEvent): void => {
      if (key === 'Escape') leave()
    }
    if (mode !== 'solo') addEventListener('keydown', leaveOnEscape, { signal: listening.signal })
    return () => {
      listening.abort()
      delete document.documentElement.dataset['display']
    }
  }, [mode])

  const theme = parameters.get('theme')
  useEffect(() => {
    // `applyTheme` reads the parameter from the URL, and without it restores the user's preference
    if (theme === null) return
    applyTheme()
    return () => applyTheme()
  }, [theme])
  return mode
}
