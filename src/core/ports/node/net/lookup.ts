// Looks up the addresses of names like Go: in /etc/hosts, then with DNS.
// DNS needs no thread, so names whose servers do not respond do not delay others.
// Names that DNS does not know are passed to the system (getaddrinfo also knows mDNS and the machine's own name).
// This needs a thread of libuv's small pool, which the log also needs for writes and syncs, so only a few names are
// looked up at a time.
import { Semaphore } from '../../../base/semaphore.ts'
import { unlessUnusable } from '../../../base/file-errors.ts'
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
const threadPoolSize = Number(process.env['UV_THREADPOOL_SIZE'] ?? 4)
/** Limit of lookups by the system, which leaves some threads for files. */
const systemLookupsMax = Math.max(2, threadPoolSize - 2)

export function hostLookup(resolver: Resolver = nodeResolver(), hostsFile = '/etc/hosts'): HostLookup {
  const hosts = new HostsFile(hostsFile)
  /** The running lookups, which callers for the same name share. */
  const runningLookups = new Map<string, Promise<readonly string[]>>()
  const find = async (host: string): Promise<readonly string[]> => {
    const fromHostsFile = hosts.addresses(host)
    if (fromHostsFile.length > 0) return fromHostsFile
    const fromDns = await queryBothFamilies(resolver, host)
    return fromDns.length > 0 ? fromDns : lookUpBySystem(host)
  }
  return (host) => {
    const running = runningLookups.get(host)
    if (running !== undefined) return running
    const started = find(host).finally(() => runningLookups.delete(host))
    runningLookups.set(host, started)
    return started
  }
}

let cachedMachineLookup: HostLookup | null = null
/** Looks up names with the settings of this machine. */
export const machineLookup: HostLookup = (host) => {
  cachedMachineLookup ??= hostLookup()
  return cachedMachineLookup(host)
}

/** The addresses of a name or an IP address, those of IPv4 first. */
export async function addressesOf(host: string): Promise<string[]> {
  return isIP(host) !== 0 ? [host] : (await machineLookup(host)).toSorted((a, b) => isIP(a) - isIP(b))
}

/** Asks for addresses of both families. Returns [] if the name does not exist. */
async function queryBothFamilies(resolver: Resolver, host: string): Promise<readonly string[]> {
  const query = async (type: 'A' | 'AAAA'): Promise<readonly string[]> =>
    (await resolver.resolve(host, type)).map(({ address }) => address)
  const responses: (readonly string[])[] = []
  const queries = [query('A'), query('AAAA')].map(async (response) => {
    responses.push(await response)
  })

  let timer: NodeJS.Timeout | undefined
  const shortlyAfterFirstResponse = Promise.any(queries).then(
    () =>
      new Promise<void>((resolve) => {
        timer = setTimeout(resolve, secondResponseMs).unref()
      }),
  )
  const bothSettled = Promise.allSettled(queries)
  await Promise.race([bothSettled, shortlyAfterFirstResponse]).catch(() => {})

  // After an answer without addresses, continues to wait for the other one
  if (responses.flat().length === 0) {
    const failed = (await bothSettled).find((result) => result.status === 'rejected')
    if (failed !== undefined && responses.flat().length === 0) {
      const { code } = ((failed.reason as Error).cause ?? {}) as { code?: string }
      // Without a name server, and for names that are not in DNS, the system may know the name
      const maySystemKnowName = code === 'ECONNREFUSED' || code === 'EBADNAME' || /\.local\.?$/i.test(host)
      if (!maySystemKnowName) throw lookupError(host, code ?? 'EAI_AGAIN', failed.reason)
    }
  }
  clearTimeout(timer)
  return responses.flat()
}

function lookupError(hostname: string, code: string, cause: unknown): Error {
  return Object.assign(new Error(`lookup ${hostname}: ${code}`, { cause }), { syscall: 'getaddrinfo', hostname, code })
}

const systemLookups = new Semaphore(systemLookupsMax)

function lookUpBySystem(host: string): Promise<readonly string[]> {
  return systemLookups.run(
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
  #addressesByName = new Map<string, string[]>()

  constructor(path: string) {
    this.#path = path
  }

  addresses(host: string): readonly string[] {
    const stat = statSync(this.#path, { throwIfNoEntry: false })
    const stamp = stat === undefined ? '' : `${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`
    if (stamp !== this.#stamp) {
      this.#addressesByName = stamp === '' ? new Map() : this.#read()
      this.#stamp = stamp
    }
    return this.#addressesByName.get(host.toLowerCase().replace(/\.$/, '')) ?? []
  }

  #read(): Map<string, string[]> {
    const addressesByName = new Map<string, string[]>()
    const text = unlessUnusable(() => readFileSync(this.#path, 'latin1')) ?? ''
    for (const line of text.split('\n')) {
      const [address, ...hostNames] = line.replace(/#.*/, '').trim().split(/\s+/)
      if (isIP(address!) === 0) continue
      for (const name of hostNames) {
        const key = name.toLowerCase().replace(/\.$/, '')
        const addresses = addressesByName.get(key)
        if (addresses === undefined) addressesByName.set(key, [address!])
        else if (!addresses.includes(address!)) addresses.push(address!)
      }
    }
    return addressesByName
  }
}
