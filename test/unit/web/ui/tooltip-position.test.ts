// The tooltip of a graph stays in the window, and never covers the pointer.
import { expect, it } from 'vitest'
import { tooltipPosition } from '../../../../src/web/ui/graphs/tooltip-position.ts'

it.each([
  { width: 1440, height: 900, cardWidth: 512 },
  { width: 320, height: 568, cardWidth: 296 },
  { width: 667, height: 320, cardWidth: 200 },
])('in a window of $width × $height px, with a tooltip of $cardWidth px', ({ width, height, cardWidth }) => {
  const card = { width: cardWidth, height: 250 }
  const wrong = []
  for (let x = 0; x <= width; x += 20)
    for (let y = 0; y <= height; y += 20) {
      const at = tooltipPosition({ x, y }, card, { width, height })
      const right = at.x + card.width
      const bottom = at.y + card.height
      const covers = x >= at.x && x <= right && y >= at.y && y <= bottom
      if (covers || at.x < 0 || at.y < 0 || right > width || bottom > height) wrong.push({ x, y })
    }
  expect(wrong).toEqual([])
})
