// `npm run reference [-- PART…]` writes the generated pages of docs/reference/. parts.ts lists the parts.
// With --record, it first takes new examples for the API from a real server. That needs nats-server.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { root } from '../tidy/source.ts'
import { parts } from './parts.ts'

const { positionals, values } = parseArgs({ allowPositionals: true, options: { record: { type: 'boolean' } } })

if (values.record) await (await import('./record.ts')).recordExamples()

for (const name of positionals.length > 0 ? positionals : Object.keys(parts)) {
  const generate = parts[name]
  if (generate === undefined) throw new Error(`unknown part ${name}: choose from ${Object.keys(parts).join(', ')}`)

  for (const [path, text] of Object.entries(await generate())) writeFileSync(join(root, path), text)
}
