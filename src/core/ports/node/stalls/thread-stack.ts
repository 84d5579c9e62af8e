// Gets the stack of another thread through V8's inspector, which interrupts running code. It opens no port.

type Evaluated = Readonly<{ result?: Readonly<{ value?: unknown }> }>

/** Takes a stack trace. In it, the frames of the interrupted code follow the frame of this expression. */
const evaluation = { expression: 'Error.stackTraceLimit = 30, new Error().stack' }

/**
 * Never resolves while the thread is in a system call. Rejects if Node has no inspector.
 * @param workerId the worker to inspect from the main thread; null to inspect the main thread from a worker.
 */
export function captureStack(workerId: number | null): Promise<string> {
  return new Promise((resolve) => {
    const inspector = process.getBuiltinModule('node:inspector')
    const session = new inspector.Session()
    const finish = (evaluated: Evaluated | undefined): void => {
      // The first two lines are `Error` and the frame of the expression itself
      const frames = String(evaluated?.result?.value).split('\n').slice(2)
      resolve(frames.join('\n'))
    }

    if (workerId === null) {
      session.connectToMainThread()
      session.post('Runtime.evaluate', evaluation, (_, evaluated) => finish(evaluated))
      return
    }

    // A worker is reached through the main thread's session. `enable` attaches to all workers, and the right one is
    // then sent the expression
    session.connect()
    session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
      if (!workerInfo.title.startsWith(`[worker ${workerId}]`)) return
      const message = JSON.stringify({ id: 1, method: 'Runtime.evaluate', params: evaluation })
      session.post('NodeWorker.sendMessageToWorker', { sessionId, message })
    })
    session.on('NodeWorker.receivedMessageFromWorker', ({ params }) =>
      finish((JSON.parse(params.message) as Readonly<{ result?: Evaluated }>).result),
    )
    session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
  })
}
