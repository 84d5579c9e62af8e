// The ports on which processes and their children listen, as Linux reports them.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

export type ListeningPort = Readonly<{ program: string; protocol: 'tcp' | 'udp'; port: number; isLoopback: boolean }>

/** The states in /proc/net of a listening TCP socket, and of a UDP socket that is not connected. */
const listeningState = { tcp: '0A', udp: '07' }
/** 127.0.0.0/8 and ::1, in the byte order of /proc/net. */
const loopback = /^([\dA-F]{6}7F|0{24}01000000)$/

/** Threads and descriptors come and go while they are read. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (thrown) {
    if (['ENOENT', 'ESRCH'].includes((thrown as NodeJS.ErrnoException).code!)) return undefined
    throw thrown
  }
}

function withDescendants(pid: string): string[] {
  const parentOf = (other: string) =>
    unlessGone(() => /^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${other}/status`, 'utf8'))![1])
  const children = readdirSync('/proc').filter((other) => /^\d+$/.test(other) && parentOf(other) === pid)
  return [pid, ...children.flatMap(withDescendants)]
}

function portsOf(pid: string): ListeningPort[] {
  const program = readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('nats-server') ? 'nats' : 'promhive'
  const links = new Set(
    readdirSync(`/proc/${pid}/fd`).map((fd) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`))),
  )
  return (['tcp', 'udp'] as const).flatMap((protocol) =>
    [protocol, `${protocol}6`]
      .flatMap((table) => unlessGone(() => readFileSync(`/proc/${pid}/net/${table}`, 'utf8'))?.split('\n') ?? [])
      .map((line) => line.trim().split(/\s+/))
      .filter((fields) => fields[3] === listeningState[protocol] && links.has(`socket:[${fields[9]}]`))
      .map(([, address]) => {
        const [host, port] = address!.split(':')
        return { program, protocol, port: Number.parseInt(port!, 16), isLoopback: loopback.test(host!) }
      }),
  )
}

export const listeningPorts = (pids: readonly number[]): ListeningPort[] =>
  pids.map(String).flatMap(withDescendants).flatMap(portsOf)
