// A logger that keeps its lines, for tests of when and how often an operator is notified.
import type { Logger } from '../../../src/core/base/logger.ts'

export function recordingLogger(): Logger & { lines: Record<string, unknown>[] } {
  const lines = []
  const at = (level) => (fields) => void lines.push({ level, ...fields })
  const logger = { lines, debug: () => {}, info: at('info'), warn: at('warn'), error: at('error'), child: () => logger }
  return logger
}
