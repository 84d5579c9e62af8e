// Finds out behind which ports MySQL or MariaDB listens, because their greeting must be answered (mysql.ts).
//
// They can have any port, but a probe of another service must neither wait for a greeting nor occupy the service. So a
// first connection stays open for a moment after its probe has ended, and what it has seen is remembered.
import type { Socket } from 'node:net'
import { printAddress, type Address } from '../../../model/net/address.ts'
import { answerGreeting, type DatabaseRefusal } from './mysql.ts'

const usualMysqlPort = 3306
/** The server looks up the client's name before it greets, which takes 10 s if two name servers do not respond. */
const mysqlGreetingMsMax = 15_000
const unknownGreetingMsMax = 2_000
/** Another service is examined again after this many probes. By default, a host is blocked after 100. */
const probesPerExamination = 40
const portsMax = 100_000

type Service = Readonly<{ kind: 'mysql' }> | Readonly<{ kind: 'other'; probesLeft: number }>

export class PortGreetings {
  /** By address. */
  readonly #services = new Map<string, Service>()

  /**
   * Takes over the socket of a probe, and closes it. Never rejects.
   * @returns null if the probe has nothing to wait for.
   */
  finish(address: Address, socket: Socket): Promise<DatabaseRefusal | null> | null {
    const key = printAddress(address)
    const service = this.#services.get(key)
    if (service?.kind === 'other' && service.probesLeft > 0) {
      this.#services.set(key, { kind: 'other', probesLeft: service.probesLeft - 1 })
      socket.destroy()
      return null
    }

    const expectsMysql = service === undefined ? address.port === usualMysqlPort : service.kind === 'mysql'
    const refusal = this.#examine(key, socket, expectsMysql ? mysqlGreetingMsMax : unknownGreetingMsMax)
    return expectsMysql ? refusal : null
  }

  /** After a failed probe, another service may take the port. */
  forget(address: Address): void {
    this.#services.delete(printAddress(address))
  }

  async #examine(key: string, socket: Socket, timeoutMs: number): Promise<DatabaseRefusal | null> {
    const greeting = await answerGreeting(socket, timeoutMs)
    if (this.#services.size >= portsMax) this.#services.clear()
    // A database that stalls is still a database
    const isOther =
      greeting.kind === 'other' || (greeting.kind === 'silent' && this.#services.get(key)?.kind !== 'mysql')
    if (isOther) this.#services.set(key, { kind: 'other', probesLeft: probesPerExamination })
    if (greeting.kind !== 'mysql') return null

    this.#services.set(key, { kind: 'mysql' })
    return greeting.refusal
  }
}
