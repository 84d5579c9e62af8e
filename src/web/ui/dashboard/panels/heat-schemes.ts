// The colour schemes of heat maps. Loaded with the first panel that has one.
import * as d3 from 'd3-scale-chromatic'
import type { HeatScheme } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { Theme } from '../colors.ts'

const schemes = { ...d3, interpolateCubehelix: d3.interpolateCubehelixDefault }

/** Schemes that begin with a dark colour. The others begin with a light one, except for those in `fromRed`. */
const fromDark: readonly HeatScheme[] = [
  'Turbo',
  'Cividis',
  'Viridis',
  'Magma',
  'Inferno',
  'Plasma',
  'Warm',
  'Cool',
  'Cubehelix',
]
const fromRed: readonly HeatScheme[] = ['Spectral', 'RdYlGn', 'Rainbow', 'Sinebow']

/**
 * Returns the colour for a share from 0 to 1. Low counts get the end of the scheme that is closer to the page's
 * background.
 */
export function schemeScale(scheme: HeatScheme, isReversed: boolean, theme: Theme): (share: number) => string {
  const interpolate = schemes[`interpolate${scheme}`]
  // Schemes that begin with red are inverted in both themes, so that red means many. `isReversed` flips any result
  const isInverted = (fromRed.includes(scheme) || fromDark.includes(scheme) === (theme === 'light')) !== isReversed
  // The very end of a scheme would look like an empty cell
  return (share) => interpolate(isInverted ? 0.9 * (1 - share) : 0.1 + 0.9 * share)
}
