// Tells which user listens on a TCP port of this machine, from Linux's tables of sockets. Source: proc_net(5).
import { readText, type ConfigFiles } from '../../config/config-files.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'

type Socket = Readonly<{ port: number; isListening: boolean; uid: number }>

const socketTables = ['/proc/net/tcp', '/proc/net/tcp6']
/** TCP_LISTEN, as the tables write it. */
const listenState = '0A'

/** False also if the tables cannot be read, as on other systems. */
export function listensOnPort(uid: number, port: number, files: Pick<ConfigFiles, 'readFile'>): boolean {
  const ignoredProblems: ConfigProblem[] = []
  return socketTables
    .flatMap((path) => readText(path, files, ignoredProblems)?.split('\n') ?? [])
    .map(parseSocket)
    .some((socket) => socket.isListening && socket.port === port && socket.uid === uid)
}

function parseSocket(line: string): Socket {
  const [_number, localAddress = '', _remoteAddress, state, _queues, _timer, _retransmits, uid] = line
    .trim()
    .split(/ +/)
  // An address is IP:PORT in hexadecimal, and the port has four digits
  return { port: parseInt(localAddress.slice(-4), 16), isListening: state === listenState, uid: Number(uid) }
}
