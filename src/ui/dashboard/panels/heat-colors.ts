// The colour scale of a heat map.
import * as d3 from 'd3-scale-chromatic'
import type { HeatColors, HeatScheme } from '../../../../protocols/http/dashboards.ts'
import { readColor } from '../colors.ts'
import type { PageColors } from '../theme-colors.ts'

const schemes = { ...d3, interpolateCubehelix: d3.interpolateCubehelixDefault }

/** Schemes that begin with a dark colour. The others begin with a light one, except for those in `fromRed`. */
const fromDark: readonly HeatScheme[] = ['Turbo', 'Cividis', 'Viridis', 'Magma', 'Inferno', 'Plasma', 'Warm', 'Cool', 'Cubehelix']
const fromRed: readonly HeatScheme[] = ['Spectral', 'RdYlGn', 'Rainbow', 'Sinebow']

/** Returns the colour for a share from 0 to 1. Low counts get the end of a scheme that is closer to the page's background. */
export function heatScale({ scheme, fill = '', isReversed = false }: HeatColors, page: PageColors): (share: number) => string {
  if (scheme === undefined) {
    const rgb = (readColor(fill) ?? readColor(page.main) ?? [128, 128, 128]).join(' ')
    // A square root makes small counts visible next to large ones
    return (share) => `rgb(${rgb} / ${(0.08 + 0.92 * Math.sqrt(share)).toFixed(2)})`
  }
  const interpolate = schemes[`interpolate${scheme}`]
  const isInverted = (fromRed.includes(scheme) || fromDark.includes(scheme) === (page.theme === 'light')) !== isReversed
  // The very end of a scheme would look like an empty cell
  return (share) => interpolate(isInverted ? 0.9 * (1 - share) : 0.1 + 0.9 * share)
}
