// Keeps a namespace alive, and exchanges listening sockets with the test. A socket stays in the namespace in which it
// was opened.
import { connect, createServer } from 'node:net'

function forward(caller, port) {
  const server = connect(port, '127.0.0.1')
  caller.on('error', () => server.destroy())
  server.on('error', () => caller.destroy())
  caller.pipe(server).pipe(caller)
}

process.on('message', ({ kind, host, port }, listener) => {
  if (kind === 'forward') {
    listener.on('connection', (caller) => forward(caller, port))
    process.send('forwarding')
  } else {
    const server = createServer().listen(port, host, () => process.send('listening', server, () => server.close()))
  }
})
process.on('disconnect', () => process.exit())
process.send('ready')
