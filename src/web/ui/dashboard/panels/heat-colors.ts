// The colour scale of a heat map.
import { useMemo } from 'preact/hooks'
import type { HeatColors } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { useLaterIf } from '../../navigation/later.ts'
import { readColor } from '../colors.ts'
import type { PageColors } from '../theme-colors.ts'

const opacityMin = 0.08
const opacityRange = 0.92

/**
 * Returns a function that maps a share from 0 to 1 to a colour. Without a scheme, or until the scheme's code has been
 * loaded, it uses one colour with varying opacity.
 */
export function useHeatScale(
  { scheme, fill = '', isReversed = false }: HeatColors,
  page: PageColors,
): (share: number) => string {
  const schemes = useLaterIf(scheme !== undefined, () => import('./heat-schemes.ts'))
  return useMemo(() => {
    if (scheme !== undefined && schemes !== null) return schemes.schemeScale(scheme, isReversed, page.theme)

    const rgb = (readColor(fill, page.theme) ?? readColor('blue', page.theme)!).join(' ')
    return (share) => {
      // A square root makes small counts visible next to large ones
      const opacity = opacityMin + opacityRange * Math.sqrt(share)
      return `rgb(${rgb} / ${opacity.toFixed(2)})`
    }
  }, [scheme, fill, isReversed, page, schemes])
}
