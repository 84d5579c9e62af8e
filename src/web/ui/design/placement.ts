// Places a popover beside its anchor, within the window.
import { autoUpdate, computePosition, flip, offset, shift, size } from '@floating-ui/dom'

const padding = 8

/** Follows scrolling and changes of size until `signal` is aborted. Resolves once the popover is first positioned. */
export async function keepBeside(
  popover: HTMLElement,
  anchor: HTMLElement,
  align: 'start' | 'end',
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return
  Object.assign(popover.style, { margin: '0', inset: '0 auto auto 0' })
  const limitHeight = size({
    padding,
    apply: ({ availableHeight }) => void (popover.style.maxHeight = `${availableHeight}px`),
  })
  const place = async (): Promise<void> => {
    const middleware = [offset(4), flip({ padding, crossAxis: false }), shift({ padding }), limitHeight]
    const { x, y } = await computePosition(anchor, popover, {
      strategy: 'fixed',
      placement: `bottom-${align}`,
      middleware,
    })
    Object.assign(popover.style, { left: `${Math.round(x)}px`, top: `${Math.round(y)}px` })
  }
  const stop = autoUpdate(anchor, popover, () => void place())
  signal.addEventListener('abort', stop)
  await place()
}
