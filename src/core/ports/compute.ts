/**
 * Runs storage workers next to their data: as worker threads or, in the simulator, inline. Each worker owns its shards.
 * Compute only starts and ends workers; messages go through their ports.
 */
export interface Compute {
  /** The number of cores that the process may use, within the CPU quota of its container. */
  readonly cores: number
  /** The CPU time that all threads of the process have used. */
  cpuMs(): number
  /**
   * Starts threads that load a program in advance, for workers that are started later. Resolves when they have loaded
   * it, with a function that ends the threads that no worker has used. Inline workers need no preparation.
   */
  prepare?(entry: WorkerEntry, count: number): Promise<() => void>
  /**
   * Starts a worker, which runs the program at `entry` with `setup` and gets the port. Rejects if the worker ends
   * before it is ready. `onExit` is called once when the worker ends, for whatever reason.
   */
  start(entry: WorkerEntry, setup: unknown, onExit: (why: string) => void): Promise<RunningWorker>
}

/** A program in two forms: a module for a worker thread, and a function to run inline. */
export type WorkerEntry = Readonly<{ module: URL; inline: (port: WorkerPort, setup: unknown) => void | Promise<void> }>

/**
 * One end of a connection to a worker. Messages are structured clones; buffers in `transfer` are moved without a copy.
 * Messages arrive asynchronously and in order.
 */
export interface WorkerPort {
  send(message: unknown, transfer?: readonly ArrayBuffer[]): void
  onMessage(handler: (message: unknown) => void): void
  /**
   * The next message if it has already arrived, otherwise undefined. It is then not passed to the handler.
   * For work that cannot wait for the event loop.
   */
  take(): unknown
}

export interface RunningWorker extends WorkerPort {
  readonly id: number
  end(): Promise<void>
}
