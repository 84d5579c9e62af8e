// Microsoft's emulator of Azure Blob Storage for tests, on a free port of loopback, with its data in memory.
// AZURITE=… names another program than the one on PATH.
import { freePort, missingPrograms, Process, until } from '../processes.ts'

const program = process.env['AZURITE'] ?? 'azurite-blob'

/** For `describe.skipIf(azuriteMissing)`: says so in the summary where it is not installed. */
export const azuriteMissing = missingPrograms(program)

/** The account that each emulator has, as Microsoft's documents give it. */
export const azuriteAccount = 'devstoreaccount1'
export const azuriteKey = 'Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=='

/** @returns `host:port`, and what ends it. */
export async function startAzurite(): Promise<{ endpoint: string; close: () => Promise<void> }> {
  const endpoint = `127.0.0.1:${await freePort()}`
  const place = ['--blobHost', '127.0.0.1', '--blobPort', endpoint.split(':')[1]!, '--inMemoryPersistence']
  const server = new Process(program, [...place, '--silent', '--disableTelemetry'])
  await until(
    'azurite answers',
    async () => {
      if (server.ended) throw new Error(server.log)
      return (await fetch(`http://${endpoint}/${azuriteAccount}?comp=list`).catch(() => null)) !== null
    },
    60_000,
  )
  return {
    endpoint,
    close: async () => void (await server.stop('SIGKILL')),
  }
}
