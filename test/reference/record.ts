// Records the examples of docs/reference/api.md. Real responses have times and random ids, so the page is generated
// from this record. Renew it when a path is added or an example no longer fits its schema.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../tidy/source.ts'
import { exchangeExamples } from './example-requests.ts'
import { withExampleServer } from './example-server.ts'
import { examplesFile, type Exchange } from './exchange.ts'

export async function recordExamples(): Promise<void> {
  await withExampleServer(async (server) => {
    const byOperation = Map.groupBy(await exchangeExamples(server), ({ operation }) => operation)
    const examples = Array.from(byOperation.values(), exampleOf)

    let text = `[\n${examples.map((example) => JSON.stringify(example)).join(',\n')}\n]\n`
    for (const [actual, shown] of Object.entries(server.aliases)) text = text.replaceAll(actual, shown)
    writeFileSync(join(root, examplesFile), text)
  })
}

function exampleOf(exchanges: readonly Exchange[]): Exchange {
  const example = exchanges.find(({ status }) => status === 200) ?? exchanges[0]!
  // The page does not show downloaded files
  return example.mediaType === 'application/json' ? example : { ...example, response: '' }
}
