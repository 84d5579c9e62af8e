// Serves one call with Connect's library, which speaks Connect, gRPC-Web and gRPC, within the limits of calls.ts.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Code, ConnectError, createConnectRouter, type HandlerContext } from '@connectrpc/connect'
import { codeToString } from '@connectrpc/connect/protocol-connect'
import { compressionGzip, universalResponseToNodeResponse } from '@connectrpc/connect-node'
import { registryOf } from '../../../../../protocols/rpc/descriptors.ts'
import { servedFiles } from '../../../../../protocols/rpc/files.ts'
import { limits as globalLimits } from '../../../../core/base/limits.ts'
import type { ApiRequest } from '../../edge/routes.ts'
import type { AlertmanagerBackend } from '../backend.ts'
import type { VersionInfo } from '../status-routes.ts'
import type { Admit, Call, RpcLimits } from './calls.ts'
import { checkUnaryRequest, rewordError, withGoHeaders } from './like-go.ts'
import { procedures } from './procedures.ts'

export type Procedure = Readonly<{
  service: string
  name: string
  limits: RpcLimits
  /** Begins a call within the limits for concurrent calls and their duration, or aborts it and returns null. */
  admit: Admit
  backend: AlertmanagerBackend
  versionInfo: VersionInfo
}>

const registry = registryOf(servedFiles)
/** The largest limit that the library accepts. */
const frameBytesMax = 0xffffffff
/**
 * The bytes of memory to allow for each byte of a message. The library parses messages itself, so no memory is reserved
 * for them. A byte of JSON can take 50 bytes once parsed, and several calls may run at once.
 */
const memoryPerByte = 400

/** Resolves when the response is closed. */
export async function serve(procedure: Procedure, request: ApiRequest, response: ServerResponse): Promise<void> {
  const { limits, admit } = procedure
  const method = registry.getService(procedure.service)!.methods.find(({ name }) => name === procedure.name)!
  const isUnary = method.methodKind === 'unary'
  // In all limits, 0 means none. The body of a stream has no limit, only its messages
  const bodyBytesMax = isUnary ? limits.bodyBytesMax : 0
  const closed = new Promise((resolve) => response.once('close', resolve))
  const ending = new AbortController()
  const cancel = (): void => ending.abort(new ConnectError('the client has gone', Code.Canceled))
  if (request.cancellation.aborted) cancel()
  else request.cancellation.addEventListener('abort', cancel)

  let call: Call | null = null
  /** The library aborts the signal of every call at its end, with the error if there is one. */
  const onEnd = ({ reason }: AbortSignal): void => {
    const error = reason instanceof DOMException ? null : ConnectError.from(reason, Code.Internal)
    if (error !== null) rewordError(error)
    call?.finish(error === null ? 'ok' : codeToString(error.code))
    ending.abort(reason)
    // The error would never reach a client that does not read
    if (error !== null && response.writableNeedDrain) response.destroy()
  }
  // The largest message that fits into the memory which this request could reserve
  const affordableBytes = Math.floor(request.memory.roomBytes / memoryPerByte)
  const router = createConnectRouter({
    acceptCompression: [compressionGzip],
    readMaxBytes: Math.min(
      limits.readBytesMax || bodyBytesMax || globalLimits.alertsBodyBytesMax,
      frameBytesMax,
      affordableBytes,
    ),
    writeMaxBytes: Math.min(limits.sendBytesMax || Infinity, frameBytesMax),
    requestGate({ signal, protocolName }: HandlerContext) {
      call = admit((code, message) => ending.abort(new ConnectError(message, Code[code])))
      if (signal.aborted) onEnd(signal)
      else signal.addEventListener('abort', () => onEnd(signal))
      signal.throwIfAborted()
      if (isUnary && protocolName === 'connect') checkUnaryRequest(request)
    },
  })
  // `touch` restarts the idle timeout of a stream
  const implementation = procedures(procedure.backend, procedure.versionInfo, () => call?.touch())[method.name]
  // The descriptors are built at run time, so the compiler does not know the types of their messages
  const [handle] = router.rpc(method, implementation as never).handlers

  const { raw } = request
  const result = await handle!({
    httpVersion: raw.httpVersion,
    method: request.method,
    url: `http://localhost/?${request.query}`,
    header: new Headers(
      Object.keys(raw.headers).flatMap((name) => (name.startsWith(':') ? [] : [[name, request.header(name)]])),
    ),
    body: chunksOf(raw, bodyBytesMax, ending.signal),
    signal: ending.signal,
  })
  const error = ending.signal.reason instanceof ConnectError ? ending.signal.reason : null
  const adjusted = withGoHeaders(request, result, isUnary, error)
  // Otherwise the library would wait for the rest of a stalled request before it responds
  const isInterrupted = error?.code === Code.DeadlineExceeded || error?.code === Code.Canceled
  if (isInterrupted && raw.httpVersionMajor < 2 && !raw.complete) adjusted.header.set('Connection', 'close')
  // Writing fails only if the client has gone
  universalResponseToNodeResponse(adjusted, response).catch(() => response.destroy())
  await closed
}

/**
 * The body of a request. Throws when the call ends, because the library would wait for a stalled client.
 * @param bytesMax 0 for no limit.
 */
async function* chunksOf(raw: IncomingMessage, bytesMax: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const chunks: AsyncIterator<Uint8Array, undefined> = raw.iterator({ destroyOnReturn: false })
  let interrupt: (reason: unknown) => void = () => {}
  signal.addEventListener('abort', () => interrupt(signal.reason))
  try {
    for (let bytes = 0; ;) {
      signal.throwIfAborted()
      const { value } = await new Promise<IteratorResult<Uint8Array, undefined>>((resolve, reject) => {
        interrupt = reject
        chunks.next().then(resolve, (thrown) => reject(ConnectError.from(thrown, Code.Canceled)))
      })
      if (value === undefined) return
      bytes += value.length
      if (bytesMax > 0 && bytes > bytesMax)
        throw new ConnectError(`the body has more than ${bytesMax} bytes`, Code.ResourceExhausted)
      yield value
    }
  } finally {
    void chunks.return?.()
  }
}
