// Implements --config.reload-socket: a reload that returns its result, for `systemctl reload`. A signal has no result,
// and POST /-/reload needs the lifecycle API and a login, and does not cover the embedded Alertmanager.
//
// Each connection causes one reload. The server then sends a `ReloadResult` as JSON, and closes the connection.
import { once } from 'node:events'
import { chmodSync, lstatSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { messageOf } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'

/** `errors` is empty if the whole configuration was applied. */
export type ReloadResult = Readonly<{ errors: readonly string[] }>

/** Listens until the process ends. A failure is only logged, because SIGHUP still works. */
export async function listenForReloads(
  path: string,
  reload: () => Promise<ReloadResult>,
  logger: Logger,
): Promise<void> {
  try {
    await listenForRequests(path, reload, (error) =>
      logger.warn({ err: error.message }, 'Cannot accept a request to reload'),
    )
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Cannot listen on --config.reload-socket')
  }
}

/** Calls `handle` for each connection to a socket that only this user may open, and responds with the result. */
export async function listenForRequests(
  path: string,
  handle: () => Promise<ReloadResult>,
  onError: (error: Error) => void,
): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    // Errors are ignored, because the client may stop waiting
    socket.on('error', () => {})
    socket.unref()
    void handle().then((result) => socket.end(JSON.stringify(result), () => socket.destroy()))
  })
  await listenPrivately(server, path, onError)
  return server
}

/** Listens on a socket that only this user may open. That does not keep the process alive. */
export async function listenPrivately(server: Server, path: string, onError: (error: Error) => void): Promise<void> {
  try {
    // An earlier process may have left its socket behind
    const existingFile = lstatSync(path, { throwIfNoEntry: false })
    if (existingFile?.isSocket()) rmSync(path)

    server.listen({ path })
    server.unref()
    await once(server, 'listening')
    chmodSync(path, 0o600)
    server.on('error', onError)
  } catch (thrown) {
    server.close()
    throw thrown
  }
}
