// Lines of graphs can be seen on both grounds: WCAG asks for 3:1.
import { expect, it } from 'vitest'
import { colors } from '../../../../src/web/ui/graphs/line-colors.ts'

const luminance = (color) => {
  const [red, green, blue] = [1, 3, 5].map((at) => {
    const part = parseInt(color.slice(at, at + 2), 16) / 255
    return part <= 0.03928 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4
  })
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue
}
const contrast = (a, b) => {
  const [dark, light] = [luminance(a), luminance(b)].sort((x, y) => x - y)
  return (light + 0.05) / (dark + 0.05)
}

it.each(colors)('%s has enough contrast on light and dark panels', (color) => {
  for (const ground of ['#ffffff', '#f7f6f3', '#1b1a18', '#242220']) expect(contrast(color, ground)).toBeGreaterThan(3)
})
