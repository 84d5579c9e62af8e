// Serves one procedure with all protocols: reads the client's messages, and writes the replies and the final status.
import type { ServerResponse } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import { utf8Bytes } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import { quote } from '../../../model/labels.ts'
import type { MessageType, RpcMessage } from '../../../../protocols/rpc/schema.ts'
import { plain, type ApiResponse } from '../../edge/envelope.ts'
import { readBody } from '../../edge/read-body.ts'
import type { ApiRequest, EdgeClock, Handler } from '../../edge/routes.ts'
import type { Call, Calls, RpcLimits } from './calls.ts'
import { frame, FrameReader, lastConnectFrame, trailersFrame, unpacked } from './frames.ts'
import { clientTimeoutMs, grpcStatus, isPacked, otherWire, problemResponse, readMessage, RpcProblem, rpcProblemOf, wireOf, writeMessage } from './wire.ts' // prettier-ignore
import type { Wire } from './wire.ts'

export type Procedure = Readonly<{
  service: string
  name: string
  /** `unary`: one message and one reply; `replies`: one message and a stream of replies; `both`: a stream of messages, each with a reply. */
  kind: 'unary' | 'replies' | 'both'
  /** Whether the procedure can be called with GET. */
  readsOnly: boolean
  input: MessageType
  output: MessageType
  headers?: Readonly<Record<string, string>>
  /** Called once for each call. The returned function is called for each message. */
  open: (call: Call) => (message: RpcMessage) => RpcMessage | AsyncIterable<RpcMessage>
}>

/** With HTTP/1, a client can't read replies before it has sent all messages, so it might wait forever. */
const needsHttp2: ApiResponse = { ...plain(505, ''), contentType: '', headers: { Connection: 'close' } }

export function procedureHandler(procedure: Procedure, calls: Calls, most: RpcLimits): Handler {
  const isStream = procedure.kind !== 'unary'
  const run = calls.runner({ service: procedure.service, name: procedure.name, isStream })
  return async (request) => {
    if (procedure.kind === 'both' && request.raw.httpVersionMajor < 2) return needsHttp2
    const wire = wireOf(request, isStream)
    if (wire === null) return otherWire(isStream)
    const work = async <T>(serve: (call: Call) => Promise<T>): Promise<T> =>
      run((call) => {
        const leave = (): void => call.end(new RpcProblem('canceled', 'the client has gone'))
        if (request.cancellation.aborted) leave()
        else request.cancellation.addEventListener('abort', leave)
        const timeoutMs = clientTimeoutMs(request, wire)
        if (timeoutMs !== null) call.endAfter(timeoutMs)
        return serve(call)
      })
    if (wire.protocol !== 'connect') return (response) => serveFrames(procedure, request, wire, response, most, calls.clock, work)
    try {
      return await work((call) => Promise.race([call.ended, replyTo(procedure, request, wire, call, most)]))
    } catch (thrown) {
      return problemResponse(wire, rpcProblemOf(thrown))
    }
  }
}

/** Answers a unary call of Connect, in which the bodies are the messages. */
async function replyTo(procedure: Procedure, request: ApiRequest, wire: Wire, call: Call, most: RpcLimits): Promise<ApiResponse> {
  const bytes = request.method === 'GET' ? askedMessage(request) : await sentMessage(request, most)
  if (most.readBytesMax > 0 && bytes.length > most.readBytesMax) {
    throw new RpcProblem('resource_exhausted', `message size ${bytes.length} is larger than configured max ${most.readBytesMax}`)
  }
  const reply = procedure.open(call)(readMessage(procedure.input, bytes, wire)) as RpcMessage
  const body = [writeMessage(procedure.output, reply, wire, most.sendBytesMax)]
  return { status: 200, contentType: wire.contentType, body, ...(procedure.headers !== undefined && { headers: procedure.headers }) }
}

/** Returns the message in the parameters of a GET. */
function askedMessage({ form }: ApiRequest): Uint8Array {
  const [version, message] = [form.first('connect'), form.all('message')[0]]
  if (version !== '' && version !== 'v1') throw new RpcProblem('invalid_argument', `connect must be "v1": got ${quote(version)}`)
  if (message === undefined) throw new RpcProblem('invalid_argument', 'missing message parameter')
  if (isPacked(form.first('compression'))) throw new RpcProblem('unimplemented', 'messages in URLs may not be compressed')
  return form.first('base64') === '1' ? Buffer.from(message, 'base64url') : utf8Bytes(message)
}

async function sentMessage({ header, raw }: ApiRequest, { bodyBytesMax }: RpcLimits): Promise<Uint8Array> {
  const version = header('connect-protocol-version')
  if (version !== '' && version !== '1') {
    throw new RpcProblem('invalid_argument', `Connect-Protocol-Version must be "1": got ${quote(version)}`)
  }
  const most = bodyBytesMax > 0 ? bodyBytesMax : limits.alertsBodyBytesMax
  const packed = isPacked(header('content-encoding'))
  const body = await readBody(raw, most)
  if (body === null) throw new RpcProblem('resource_exhausted', `the body has more than ${most} bytes`)
  const own = body.bytes.slice()
  body.release()
  return packed ? unpacked(own, most) : own
}

type Work = (serve: (call: Call) => Promise<void>) => Promise<void>

async function serveFrames(
  procedure: Procedure,
  request: ApiRequest,
  wire: Wire,
  response: ServerResponse,
  most: RpcLimits,
  clock: EdgeClock,
  work: Work,
): Promise<void> {
  const replies = new Replies(response, wire, clock)
  let problem: RpcProblem | null = null
  try {
    await work(async (call) => {
      const names = wire.protocol === 'connect-stream' ? ['connect-content-encoding', 'connect-accept-encoding'] : ['grpc-encoding', 'grpc-accept-encoding'] // prettier-ignore
      const [sent, accepted] = names.map(request.header) as [string, string]
      const requestPacked = isPacked(sent)
      replies.begin(requestPacked || /(^|[, ])gzip($|[, ])/.test(accepted), procedure.headers)
      const messages = new FrameReader(request.raw, requestPacked, {
        message: most.readBytesMax > 0 ? most.readBytesMax : limits.alertsBodyBytesMax,
        body: procedure.kind === 'unary' ? most.bodyBytesMax : 0,
      })
      call.whenEnded((why) => {
        messages.end(why)
        replies.stopWaiting()
      })
      const reply = procedure.open(call)
      const answer = async (bytes: Uint8Array): Promise<void> => {
        call.touch()
        const said = reply(readMessage(procedure.input, bytes, wire))
        for await (const message of Symbol.asyncIterator in said ? (said as AsyncIterable<RpcMessage>) : [said]) {
          await replies.send(writeMessage(procedure.output, message, wire, most.sendBytesMax))
          call.touch()
        }
      }
      try {
        if (procedure.kind !== 'both') await answer(await onlyMessage(messages))
        else for (let next = await messages.next(); next !== null; next = await messages.next()) await answer(next)
      } finally {
        messages.close()
      }
    })
  } catch (thrown) {
    problem = rpcProblemOf(thrown)
  }
  await replies.end(problem)
}

async function onlyMessage(messages: FrameReader): Promise<Uint8Array> {
  const bytes = await messages.next()
  if (bytes === null) throw new RpcProblem('unimplemented', 'unary request has zero messages')
  // looking for another frame does not change the bytes of this one
  if ((await messages.next()) !== null) throw new RpcProblem('unimplemented', 'unary request has multiple messages')
  return bytes
}

/** Writes the answer of a call with frames. */
class Replies {
  readonly #response: ServerResponse
  readonly #wire: Wire
  readonly #clock: EdgeClock
  #isPacked = false
  #hasHeaders = false
  #wake: (() => void) | null = null
  #isOver = false

  constructor(response: ServerResponse, wire: Wire, clock: EdgeClock) {
    this.#response = response
    this.#clock = clock
    this.#wire = wire
    response.setHeader('Content-Type', wire.contentType)
    if (wire.protocol === 'grpc' && response.req.httpVersionMajor < 2) response.setHeader('Trailer', 'Grpc-Status, Grpc-Message')
  }

  /** Sets headers, which are sent with the first message. */
  begin(isPacked: boolean, headers: Readonly<Record<string, string>> = {}): void {
    const start = this.#wire.protocol === 'connect-stream' ? 'Connect' : 'Grpc'
    this.#isPacked = isPacked
    this.#response.setHeader(`${start}-Accept-Encoding`, 'gzip')
    if (isPacked) this.#response.setHeader(start === 'Grpc' ? 'Grpc-Encoding' : 'Connect-Content-Encoding', 'gzip')
    for (const [name, value] of Object.entries(headers)) this.#response.setHeader(name, value)
  }

  /** Resolves when the client has room for another message. */
  async send(message: Uint8Array): Promise<void> {
    await this.#write(await frame(0, message, this.#isPacked))
  }

  /** Called when the call has ended: writing no longer waits for the client. */
  stopWaiting(): void {
    this.#isOver = true
    this.#wake?.()
  }

  async end(problem: RpcProblem | null): Promise<void> {
    const response = this.#response
    // the end would never reach a client that has disconnected or does not read
    if (isClosed(response) || response.writableNeedDrain) return void response.destroy()
    const { protocol } = this.#wire
    const status = grpcStatus(problem)
    if (protocol === 'grpc') {
      if (!this.#hasHeaders) response.writeHead(200)
      response.addTrailers(status)
    } else if (protocol === 'connect-stream') {
      const error = problem === null ? {} : { error: { code: problem.code, message: problem.message } }
      await this.#write(await frame(lastConnectFrame, Buffer.from(JSON.stringify(error)), this.#isPacked))
    } else if (this.#hasHeaders) {
      const lines = Object.entries(status).map(([name, value]) => `${name.toLowerCase()}: ${value}\r\n`)
      await this.#write(await frame(trailersFrame, Buffer.from(lines.join('')), this.#isPacked))
    } else {
      const { headers = {} } = problemResponse(this.#wire, problem!)
      response.writeHead(200, headers)
    }
    const { stream } = response as { stream?: ServerHttp2Stream }
    // if the client is still sending, closes the stream after the trailers
    if (stream !== undefined && !response.req.complete) {
      stream.once('wantTrailers', () => this.#clock.after(0, () => stream.close()))
    }
    response.end()
  }

  async #write(bytes: Uint8Array): Promise<void> {
    if (!this.#hasHeaders) this.#response.writeHead(200)
    this.#hasHeaders = true
    if (this.#response.write(bytes) || this.#isOver || isClosed(this.#response)) return
    await new Promise<void>((resolve) => {
      this.#wake = resolve
      this.#response.on('drain', resolve).on('close', resolve)
    })
    this.#response.off('drain', this.#wake!).off('close', this.#wake!)
    this.#wake = null
  }
}

/** For HTTP/2, only the stream knows whether the answer is closed. */
function isClosed(response: ServerResponse): boolean {
  const { stream } = response as { stream?: ServerHttp2Stream }
  return stream?.destroyed ?? response.destroyed
}
