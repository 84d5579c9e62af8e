/** How long a server asks to wait, from its header Retry-After: seconds or a date. 0 if it does not say. */
export function retryAfterMs(text: string, nowMs: number): number {
  if (text === '') return 0
  const seconds = Number(text)
  if (Number.isFinite(seconds)) return Math.max(0, seconds * 1000)
  const date = Date.parse(text)
  return Number.isNaN(date) ? 0 : Math.max(0, date - nowMs)
}
