// The signals that end a server.

/** Calls `end` for the first SIGTERM, and for the first SIGINT. */
export function onShutdownSignal(end: (signal: string) => void): void {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => end(signal))
    // npm sends a second signal after that of the terminal. It must not end the process at once
    process.on(signal, () => {})
  }
}
