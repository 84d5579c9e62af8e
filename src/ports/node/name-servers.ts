// Asks the name servers of the machine one after the other. As in Go, the next one is asked if a server fails or refuses.
// c-ares, Node's DNS library, only does this if a server does not answer. So each server has its own instance of c-ares here.
import { Resolver as AresResolver } from 'node:dns/promises'

/** How long a server that did not answer is asked after the others. */
const asideMs = 10_000

type Server = { readonly tries: readonly AresResolver[]; silentUntilMs: number }

export class NameServers {
  readonly #servers: readonly Server[]

  /**
   * @param addresses `address` or `address:port`; undefined = the present ones of the system.
   * @param timeoutMs limit for the first attempt with each server. The second and last attempt has twice as long.
   */
  constructor(addresses: readonly string[] | undefined, timeoutMs: number) {
    const timeouts = [timeoutMs, 2 * timeoutMs]
    const all = addresses ?? new AresResolver().getServers()
    this.#servers = all.map((address) => {
      const tries = timeouts.map((timeout) => new AresResolver({ timeout, tries: 1 }))
      // If the system has a single server, the settings that c-ares has read are kept
      if (addresses !== undefined || all.length > 1) for (const ares of tries) ares.setServers([address])
      return { tries, silentUntilMs: 0 }
    })
  }

  /**
   * @param question rejects if the server failed. That a name or record does not exist counts as an answer.
   * @returns the first answer. Rejects with the error of the first server that could be reached.
   */
  async ask<T>(question: (ares: AresResolver) => Promise<T>): Promise<T> {
    let left = this.#servers.toSorted((a, b) => Number(isAside(a)) - Number(isAside(b)))
    let failure: unknown = null
    for (const attempt of [0, 1]) {
      const silent: Server[] = []
      for (const server of left) {
        try {
          const response = await question(server.tries[attempt]!)
          server.silentUntilMs = 0
          return response
        } catch (thrown) {
          const code = codeOf(thrown)
          if (code === 'EBADNAME') throw thrown // no server would accept this name
          if (failure === null || codeOf(failure) === 'ECONNREFUSED') failure = thrown
          if (code !== 'ETIMEOUT') continue
          server.silentUntilMs = performance.now() + asideMs
          silent.push(server)
        }
      }
      left = silent
    }
    throw failure ?? Object.assign(new Error('no name servers'), { code: 'ECONNREFUSED' })
  }
}

const isAside = ({ silentUntilMs }: Server): boolean => silentUntilMs > performance.now()
const codeOf = (thrown: unknown): string | undefined => (thrown as { code?: string }).code
