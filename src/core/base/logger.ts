/**
 * Writes structured log lines. The fields are the first argument, and the message is constant, so that it can be
 * searched for. Adapters: src/core/ports/node/logger.ts.
 */
export interface Logger {
  debug(fields: Readonly<Record<string, unknown>>, message: string): void
  info(fields: Readonly<Record<string, unknown>>, message: string): void
  warn(fields: Readonly<Record<string, unknown>>, message: string): void
  error(fields: Readonly<Record<string, unknown>>, message: string): void
  /**
   * A logger that adds these fields to every line. With `ignoresLevel`, it writes all lines whatever the log level is.
   */
  child(fields: Readonly<Record<string, unknown>>, options?: Readonly<{ ignoresLevel: boolean }>): Logger
}

/** Ignores all lines. */
export const silentLogger: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => silentLogger,
}
