// Places a popover beside its anchor, within the window.
import { autoUpdate, computePosition, flip, offset, shift, size } from '@floating-ui/dom'

const windowMarginPx = 8
const anchorGapPx = 4

/** Follows scrolling and changes of size until `signal` is aborted. Resolves once the popover is first positioned. */
export async function keepBeside(
  popover: HTMLElement,
  anchor: HTMLElement,
  align: 'start' | 'end',
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return

  // Browsers centre a popover by default
  Object.assign(popover.style, { margin: '0', inset: '0 auto auto 0' })
  const limitHeight = size({
    padding: windowMarginPx,
    apply: ({ availableHeight }) => {
      popover.style.maxHeight = `${availableHeight}px`
    },
  })

  const updatePosition = async (): Promise<void> => {
    const middleware = [
      offset(anchorGapPx),
      flip({ padding: windowMarginPx, crossAxis: false }),
      shift({ padding: windowMarginPx }),
      limitHeight,
    ]
    const { x, y } = await computePosition(anchor, popover, {
      strategy: 'fixed',
      placement: `bottom-${align}`,
      middleware,
    })
    Object.assign(popover.style, { left: `${Math.round(x)}px`, top: `${Math.round(y)}px` })
  }

  const stop = autoUpdate(anchor, popover, () => void updatePosition())
  signal.addEventListener('abort', stop)
  await updatePosition()
}
