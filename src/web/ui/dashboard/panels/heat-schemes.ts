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

/** The end of a scheme for low counts is left out, because it would look like an empty cell. */
const skippedShare = 0.1
const usedShare = 0.9

/**
 * Returns the colour for a share from 0 to 1. Low counts get the end of the scheme that is closer to the page's
 * background.
 */
export function schemeScale(scheme: HeatScheme, isReversed: boolean, theme: Theme): (share: number) => string {
  const interpolate = schemes[`interpolate${scheme}`]

  const beginsDark = fromDark.includes(scheme)
  const beginsUnlikeBackground = theme === 'light' ? beginsDark : !beginsDark
  // Schemes that begin with red are inverted in both themes, so that red means many
  const isInvertedByDefault = fromRed.includes(scheme) || beginsUnlikeBackground
  const isInverted = isReversed ? !isInvertedByDefault : isInvertedByDefault

  return (share) => interpolate(isInverted ? usedShare * (1 - share) : skippedShare + usedShare * share)
}
