// Looks up the addresses of names like Go: in /etc/hosts, then with DNS.
// DNS needs no thread, so names whose servers do not respond do not delay others.
// Names that DNS does not know are passed to the system (getaddrinfo also knows mDNS and the machine's own name).
// This needs a thread of libuv's small pool, which the log also needs for writes and syncs, so only a few names are
// looked up at a time.
import { Semaphore } from '../../../base/semaphore.ts'
import { ifUsable } from '../../../base/file-errors.ts'
import { lookup as getAddresses } from 'node:dns'
import { readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import { nameToResolve } from '../../http-url.ts'
import type { Resolver } from '../../resolver.ts'
import { nodeResolver } from '../resolver.ts'

/**
 * The addresses of a name, at least one. Throws an error like those of connections, with `syscall: getaddrinfo`,
 * `hostname` and `code`.
 */
export type HostLookup = (host: string) => Promise<readonly string[]>

/** Once one of the queries for A and AAAA records has a response, the other is awaited for this long. */
const secondResponseMs = 300
/** Limit of lookups by the system, which leaves some threads for files. */
const systemLookupsMax = Math.max(2, Number(process.env['UV_THREADPOOL_SIZE'] ?? 4) - 2)

export function hostLookup(resolver: Resolver = nodeResolver(), hostsFile = '/etc/hosts'): HostLookup {
  const hosts = new HostsFile(hostsFile)
  /** The running lookups, which callers for the same name share. */
  const asking = new Map<string, Promise<readonly string[]>>()
  const find = async (host: string): Promise<readonly string[]> => {
    const known = hosts.addresses(host)
    if (known.length > 0) return known
    const found = await askBoth(resolver, host)
    return found.length > 0 ? found : askSystem(host)
  }
  return (host) => {
    const known = asking.get(host)
    if (known !== undefined) return known
    const asked = find(host).finally(() => asking.delete(host))
    asking.set(host, asked)
    return asked
  }
}

let machine: HostLookup | null = null
/** Looks up names with the settings of this machine. */
export const machineNames: HostLookup = (host) => (machine ??= hostLookup())(host)

/** The addresses of a name or an IP address, those of IPv4 first. */
export async function addressesOf(host: string): Promise<string[]> {
  return isIP(host) !== 0 ? [host] : (await machineNames(host)).toSorted((a, b) => isIP(a) - isIP(b))
}

/** Asks for addresses of both families. Returns [] if the name does not exist. */
async function askBoth(resolver: Resolver, host: string): Promise<readonly string[]> {
  const query = async (type: 'A' | 'AAAA'): Promise<readonly string[]> =>
    (await resolver.resolve(host, type)).map(({ address }) => address)
  const responses: (readonly string[])[] = []
  const asked = [query('A'), query('AAAA')].map(async (one) => void responses.push(await one))
  let timer: NodeJS.Timeout | undefined
  const first = Promise.any(asked).then(
    () => new Promise<void>((resolve) => (timer = setTimeout(resolve, secondResponseMs).unref())),
  )
  const all = Promise.allSettled(asked)
  await Promise.race([all, first]).catch(() => {})
  // After an answer without addresses, continues to wait for the other one
  if (responses.flat().length === 0) {
    const failed = (await all).find((one) => one.status === 'rejected')
    if (failed !== undefined && responses.flat().length === 0) {
      const { code } = ((failed.reason as Error).cause ?? {}) as { code?: string }
      // Without a name server, and for names that are not in DNS, the system may know the name
      if (code !== 'ECONNREFUSED' && code !== 'EBADNAME' && !/\.local\.?$/i.test(host))
        throw lookupError(host, code ?? 'EAI_AGAIN', failed.reason)
    }
  }
  clearTimeout(timer)
  return responses.flat()
}

function lookupError(hostname: string, code: string, cause: unknown): Error {
  return Object.assign(new Error(`lookup ${hostname}: ${code}`, { cause }), { syscall: 'getaddrinfo', hostname, code })
}

const lookups = new Semaphore(systemLookupsMax)

function askSystem(host: string): Promise<readonly string[]> {
  return lookups.run(
    () =>
      new Promise((resolve, reject) =>
        getAddresses(nameToResolve(host), { all: true }, (error, found) =>
          error === null
            ? resolve(found.map(({ address }) => address))
            : reject(Object.assign(error, { hostname: host })),
        ),
      ),
  )
}

/** Names in a file like /etc/hosts. It is read again when it changes. */
class HostsFile {
  readonly #path: string
  /** Identifies the version of the file that was read; '' if it is missing. */
  #stamp = ''
  #names = new Map<string, string[]>()

  constructor(path: string) {
    this.#path = path
  }

  addresses(host: string): readonly string[] {
    const stat = statSync(this.#path, { throwIfNoEntry: false })
    const stamp = stat === undefined ? '' : `${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`
    if (stamp !== this.#stamp) {
      this.#names = stamp === '' ? new Map() : this.#read()
      this.#stamp = stamp
    }
    return this.#names.get(host.toLowerCase().replace(/\.$/, '')) ?? []
  }

  #read(): Map<string, string[]> {
    const names = new Map<string, string[]>()
    const text = ifUsable(() => readFileSync(this.#path, 'latin1')) ?? ''
    for (const line of text.split('\n')) {
      const [address, ...all] = line.replace(/#.*/, '').trim().split(/\s+/)
      if (isIP(address!) === 0) continue
      for (const name of all) {
        const key = name.toLowerCase().replace(/\.$/, '')
        const known = names.get(key)
        if (known === undefined) names.set(key, [address!])
        else if (!known.includes(address!)) known.push(address!)
      }
    }
    return names
  }
}
