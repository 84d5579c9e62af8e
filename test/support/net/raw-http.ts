// HTTP on a plain socket, for requests that `fetch` would correct or refuse.
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/** `pieces` are sent with pauses. `halfCloses`: the client then ends its side of the connection. */
export type RawRequest = Readonly<{ pieces: readonly string[]; halfCloses?: boolean }>
/** `status` is 0 if there was no response. */
export type RawResponse = Readonly<{ status: number; location: string | undefined; text: string }>

const pauseMs = 10
const timeoutMs = 20_000

/** Returns the last response before the server closes the connection. */
export async function exchange(url: string, { pieces, halfCloses = false }: RawRequest): Promise<RawResponse> {
  const socket = connect({ host: '127.0.0.1', port: Number(new URL(url).port), noDelay: true })
  const closed = new Promise((resolve, reject) => {
    socket.once('close', resolve)
    socket.once('timeout', () =>
      reject(new Error(`${url} does not close the connection after ${JSON.stringify(pieces)}`)),
    )
  })
  let received = ''
  socket.setEncoding('utf8').on('data', (text) => (received += text))
  socket.on('error', () => {}).setTimeout(timeoutMs, () => socket.destroy())

  for (const [i, piece] of pieces.entries()) {
    if (i > 0) await sleep(pauseMs)
    socket.write(piece)
  }
  if (halfCloses) socket.end()
  await closed

  const text = received.split(/(?=HTTP\/1\.[01] \d{3} )/).at(-1)!
  return { status: Number(text.split(' ', 2)[1] ?? 0), location: /^Location: (.*)/im.exec(text)?.[1], text }
}
