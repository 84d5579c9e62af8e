// Finds text that overlaps other text, is clipped or is covered, in a real browser.
import { expect } from 'vitest'
import { boxInView } from '../browser.ts'

/**
 * The faults of the text inside an element, as sentences. Text may end in an ellipsis, and may be scrolled out of view.
 * A popup covers the page on purpose, so check it and the page separately.
 */
export const textFaults = (locator) => locator.evaluate(findFaults)

/**
 * Moves the pointer down a graph until the tooltip names the nearest line, and expects it to be legible. Returns its
 * text.
 */
export async function expectLegibleTooltip(graph, tooltip, xShare = 0.5) {
  const { x, y, width, height } = await boxInView(graph.locator('.u-over'))
  const page = graph.page()
  // The tooltip's code may arrive after the graph
  await page.mouse.move(x + width * xShare, y + height / 2)
  await tooltip.waitFor()
  for (let down = 2; ; down += 12) {
    expect(down, 'no line is under the pointer').toBeLessThan(height)
    await page.mouse.move(x + width * xShare, y + down)
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))))
    if ((await page.locator('[role=tooltip] [data-nearest]').count()) > 0) break
  }
  expect(await textFaults(tooltip)).toEqual([])
  return (await tooltip.innerText()).replace(/\s+/g, ' ')
}

/** Runs in the page, so it can use nothing outside of itself. */
function findFaults(root) {
  const tolerancePx = 2
  const faults = new Set()
  const pieces = []
  const isForScreenReaders = (element) =>
    element !== null &&
    (getComputedStyle(element).clipPath === 'inset(50%)' ||
      element.matches('a[href="#content"]') ||
      isForScreenReaders(element.parentElement))
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT)
  while (walker.nextNode() !== null) {
    const node = walker.currentNode
    const text = JSON.stringify(node.data.trim())
    if (text === '""' || !node.parentElement.checkVisibility({ visibilityProperty: true })) continue
    if (isForScreenReaders(node.parentElement)) continue
    const range = document.createRange()
    range.selectNodeContents(node)
    for (const { left, right, top, bottom } of range.getClientRects()) {
      // A line's box includes room for accents, which tight lines share
      const room = (bottom - top) * 0.15
      const box = { left, right, top: top + room, bottom: bottom - room }
      let holder = root
      for (let outer = node.parentElement; outer !== null; outer = outer.parentElement) {
        const { overflowX, overflowY, textOverflow, display, position, webkitLineClamp } = getComputedStyle(outer)
        const edge = outer.getBoundingClientRect()
        // Flex and grid containers ignore `text-overflow`
        const hasEllipsis = textOverflow === 'ellipsis' && !/flex|grid/.test(display)
        for (const [overflow, start, end] of [
          [overflowX, 'left', 'right'],
          [overflowY, 'top', 'bottom'],
        ]) {
          if (overflow === 'visible') continue
          const isCut = box[start] < edge[start] - tolerancePx || box[end] > edge[end] + tolerancePx
          if (isCut && !/auto|scroll/.test(overflow) && !(start === 'left' ? hasEllipsis : webkitLineClamp !== 'none'))
            faults.add(`${text} is clipped`)
          box[start] = Math.max(box[start], edge[start])
          box[end] = Math.min(box[end], edge[end])
        }
        // The elements around a popover, a dialog or a sheet neither clip nor contain it
        if (position === 'fixed' && root.contains(outer)) holder = outer
        if (
          box.right <= box.left ||
          box.bottom <= box.top ||
          position === 'fixed' ||
          outer.matches(':popover-open, :modal')
        )
          break
      }
      // The cells of a row scroll out of view below its pinned last cell
      const pinned = node.parentElement.closest('tr')?.lastElementChild
      if (
        pinned &&
        !pinned.contains(node) &&
        getComputedStyle(pinned).right === '0px' &&
        getComputedStyle(pinned).position === 'sticky'
      )
        box.right = Math.min(box.right, pinned.getBoundingClientRect().left)
      if (box.right <= box.left || box.bottom <= box.top) continue
      const frame = holder.getBoundingClientRect()
      if (
        box.left < Math.max(0, frame.left) - tolerancePx ||
        box.right > Math.min(innerWidth, frame.right) + tolerancePx
      )
        faults.add(`${text} sticks out`)
      pieces.push({ node, text, ...box })
    }
  }
  // A tooltip lets the pointer through, which would also hide it from `elementFromPoint`
  const { pointerEvents } = root.style
  root.style.pointerEvents = 'auto'
  for (const { text, left, right, top, bottom } of pieces) {
    const uppermost = document.elementFromPoint((left + right) / 2, (top + bottom) / 2)
    if (uppermost !== null && !root.contains(uppermost)) faults.add(`${text} is covered`)
  }
  root.style.pointerEvents = pointerEvents
  for (const [i, a] of pieces.entries())
    for (const b of pieces.slice(i + 1)) {
      const width = Math.min(a.right, b.right) - Math.max(a.left, b.left)
      const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top)
      if (a.node !== b.node && width > tolerancePx && height > tolerancePx) faults.add(`${a.text} overlaps ${b.text}`)
    }
  return [...faults]
}
