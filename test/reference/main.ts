// `npm run reference [-- PART…]` writes docs/reference/. parts.ts lists the parts.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { root } from '../tidy/source.ts'
import { parts } from './parts.ts'

const { positionals } = parseArgs({ allowPositionals: true })

for (const name of positionals.length > 0 ? positionals : Object.keys(parts)) {
  const generate = parts[name]
  if (generate === undefined) throw new Error(`unknown part ${name}: choose from ${Object.keys(parts).join(', ')}`)

  for (const [path, text] of Object.entries(await generate())) writeFileSync(join(root, path), text)
}
