// The tooltip as a lazily loaded component, so that a graph is drawn without waiting for the tooltip's code.
import { later } from '../later.tsx'

export const TooltipCard = later(async () => (await import('../../graphs/tooltip-card.tsx')).TooltipCard)
