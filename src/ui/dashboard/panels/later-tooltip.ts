// A graph is drawn without waiting for the code of its tooltip.
import { later } from '../later.tsx'

export const TooltipCard = later(async () => (await import('../../graphs/tooltip-card.tsx')).TooltipCard)
