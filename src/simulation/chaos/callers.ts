// Finds the process at the other end of a local connection, using Linux' /proc. The proxies of network.ts need this to
// know which link a connection belongs to.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** The address of a socket as in /proc/net/tcp: 127.0.0.1 in the byte order of the machine, and the port. */
const localAddress = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`
/** The column of /proc/net/tcp with the socket's inode, by which /proc/PID/fd names the socket. */
const inodeColumn = 9

/**
 * The name of the process that has a connection between these ports; null if there is none, or if it cannot be found.
 * Both ports are needed, because connections to other servers may come from the same port.
 */
export function findCaller(
  fromPort: number,
  toPort: number,
  processes: Iterable<readonly [name: string, pid: number]>,
): string | null {
  try {
    const addressPair = `${localAddress(fromPort)} ${localAddress(toPort)}`
    const line = readFileSync('/proc/net/tcp', 'utf8')
      .split('\n')
      .find((row) => row.includes(`: ${addressPair} `))
    const inode = line?.trim().split(/\s+/)[inodeColumn]
    if (inode === undefined) return null
    const socket = `socket:[${inode}]`
    for (const [name, pid] of processes) if (hasOpen(pid, socket)) return name
  } catch {
    // not Linux
  }
  return null
}

function hasOpen(pid: number, socket: string): boolean {
  const directory = `/proc/${pid}/fd`
  let files: string[]
  try {
    files = readdirSync(directory)
  } catch {
    return false // the process has ended
  }
  return files.some((file) => {
    try {
      return readlinkSync(`${directory}/${file}`) === socket
    } catch {
      return false // the connection was closed meanwhile
    }
  })
}
